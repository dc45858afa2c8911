// FaultyStorage: wraps another storage and injects the faults that a test orders. Calls fail, the whole storage fails,
// or calls are held back until the test releases them.
//
// Calls without an ordered fault go to the wrapped storage as they are. While a write is held back, later writes and
// syncs of the same partition wait behind it, as the contract of Storage demands. If the wrapped storage fails by
// itself, the handler of `on_failure` is not called.
//
// Thread rule: one thread only, that of the scheduler, whatever the wrapped storage allows.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/scheduler.h>
#include <dht/storage_decorator.h>

namespace dht::testing {

class FaultyStorage final : public StorageDecorator {
 public:
  /// The kinds of calls for which faults can be ordered. `get` includes `get_version`.
  enum class Call : std::uint8_t { get, scan, apply, drop, sync };
  static constexpr std::size_t kCalls = 5;

  FaultyStorage(Scheduler& scheduler, std::unique_ptr<Storage> below);
  /// All partitions must be closed before.
  ~FaultyStorage() override;

  /// The `nth` call of this kind from now on returns `error` and changes nothing. Later calls still work.
  void fail_inline(Call kind, std::error_code error, std::size_t nth = 1);
  /// The same, but the error comes later. If the call is a write or a sync, the whole storage fails.
  void fail_later(Call kind, std::error_code error, std::size_t nth = 1);
  /// Like `fail_later`, but the wrapped storage (`below`) carries out the call and has the changes.
  void fail_after_writing(Call kind, std::error_code error, std::size_t nth = 1);
  /// Makes the whole storage fail. Calls that are held back fail later, and new calls fail at once.
  void fail_all(std::error_code error, std::string sentence);
  bool has_failed() const noexcept { return static_cast<bool>(failed_); }

  /// Holds back all calls of this kind until `release`.
  void hold(Call kind);
  /// Makes the calls that were held back, in their order.
  void release(Call kind);
  /// The number of calls of all kinds that are held back.
  std::size_t held() const;
  /// The number of calls of this kind so far.
  std::size_t calls(Call kind) const { return kinds_[index_of(kind)].calls; }

  Storage& below() noexcept { return inner(); }

  using Storage::open;
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& partition, const PartitionOptions& options) override;
  void on_failure(Function<void(std::string)> handler) override;

 private:
  class Lane;
  class Partition;

  enum class How : std::uint8_t { at_once, later, after_writing };
  struct Fault {
    How how = How::at_once;
    std::error_code error{};
    std::size_t at = 0;  ///< the number of the call that fails
  };
  struct Kind {
    std::size_t calls = 0;
    bool is_held = false;
    std::vector<Fault> faults{};
  };

  static constexpr std::size_t index_of(Call kind) noexcept { return static_cast<std::size_t>(kind); }
  void order(Call kind, How how, std::error_code error, std::size_t nth);
  /// Counts a call. Removes and returns the fault that was ordered for it.
  std::optional<Fault> next(Call kind);

  Scheduler& scheduler_;
  std::array<Kind, kCalls> kinds_{};
  std::error_code failed_{};
  std::string sentence_{};
  Function<void(std::string)> handler_;
  std::unique_ptr<Scheduler::Timer> telling_;
  std::set<Lane*> lanes_;
};

}  // namespace dht::testing
