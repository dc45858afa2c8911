// Fault: the faults that a simulation may inject, with their names.
//
// Thread rule: plain values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace dht::testing {

enum class Fault : std::uint8_t {
  delay,
  lost_connection,
  one_way_cut,
  two_way_cut,
  slow_storage,
  drift,
  wall_clock,
  pause,
  process_crash,
  machine_crash,
  restart,
  join,
  leave,
  forget,
  late_grant,
  duel,
  disk,
  power_cut,
  orderly_restart,
  lost_disk,
  old_directory,
  doubled_directory,
  new_address,
  forced_recovery,
  zone_outage,
  lost_zone,
  slow_disk,
  hanging_disk,
  small_frames,
  long_cut,
  set_copies,
  unsynced,
  transaction_crash,
};
inline constexpr std::size_t kFaults = 33;

struct FaultDescription {
  Fault fault;
  std::string_view name;
  std::string_view what;  ///< what happens, in one line
};

/// All faults, in the order of the enumeration.
std::span<const FaultDescription, kFaults> fault_descriptions() noexcept;
std::string_view to_string(Fault fault) noexcept;
std::optional<Fault> find_fault(std::string_view name) noexcept;

class FaultSet {
 public:
  constexpr FaultSet() = default;
  static constexpr FaultSet all() noexcept {
    FaultSet set;
    set.bits_ = (std::uint64_t{1} << kFaults) - 1;
    return set;
  }

  constexpr bool contains(Fault fault) const noexcept { return (bits_ & bit(fault)) != 0; }
  constexpr void insert(Fault fault) noexcept { bits_ |= bit(fault); }
  constexpr void erase(Fault fault) noexcept { bits_ &= ~bit(fault); }
  constexpr bool empty() const noexcept { return bits_ == 0; }
  bool operator==(const FaultSet&) const = default;

 private:
  static constexpr std::uint64_t bit(Fault fault) noexcept { return std::uint64_t{1} << static_cast<unsigned>(fault); }

  std::uint64_t bits_ = 0;
};

/// How often each fault was injected.
class FaultCounts {
 public:
  std::uint64_t& operator[](Fault fault) noexcept { return counts_[static_cast<std::size_t>(fault)]; }
  std::uint64_t operator[](Fault fault) const noexcept { return counts_[static_cast<std::size_t>(fault)]; }
  FaultCounts& operator+=(const FaultCounts& other) noexcept {
    for (std::size_t i = 0; i < kFaults; ++i)
      counts_[i] += other.counts_[i];
    return *this;
  }

 private:
  std::array<std::uint64_t, kFaults> counts_{};
};

/// The one fault of a liveness run. It lasts for tens of leases.
enum class FrozenFault : std::uint8_t {
  none,
  link_cut,
  one_way_link_cut,
  member_cut,
  small_frames_link,
  small_frames_member,
  silent_machine,
  hanging_name,
  paused_leader,
  hanging_disk,
  slow_disk,
  busy_disk,
  all_disks_slow,
  dead_loop,
};
inline constexpr std::size_t kFrozenFaults = 14;

struct FrozenFaultDescription {
  FrozenFault fault;
  std::string_view name;
  std::string_view what;  ///< what happens, in one line
};

/// All frozen faults, in the order of the enumeration.
std::span<const FrozenFaultDescription, kFrozenFaults> frozen_fault_descriptions() noexcept;
std::string_view to_string(FrozenFault fault) noexcept;
std::optional<FrozenFault> find_frozen_fault(std::string_view name) noexcept;

}  // namespace dht::testing
