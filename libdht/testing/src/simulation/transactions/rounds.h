// Rounds: the keys of a TransactionClient, and their histories. A *round* has keys of its own. A new round begins when
// a history is long or has several unknown outcomes, so that each can be checked exactly.
//
// Thread rule: one object, one thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <dht/placement.h>

#include "../dice.h"
#include "../findings.h"
#include "../key_partitions.h"
#include "../trace.h"
#include "serial_history.h"

namespace dht::testing::simulation {

/// All keys of rounds begin like this. So do the reserved keys, which a listing of this prefix must leave out.
inline constexpr std::string_view kRoundPrefix = "\xFF";
/// The only key that gets a TTL.
inline constexpr std::size_t kExpiringKey = kSerialKeys - 1;

struct Round {
  /// What the last answer has told about an entry. It may be outdated.
  struct Hint {
    std::int64_t value = 0;
    Version version = 0;
  };

  std::array<std::string, kSerialKeys> keys{};  ///< none is a prefix of another key
  std::array<PartitionId, kSerialKeys> partitions{};
  Instant began{};
  Instant checked_until = Operation::kNever;
  SerialHistory history{};
  std::size_t unknown_outcomes = 0;
  std::array<std::optional<Hint>, kSerialKeys> hints{};

  bool spans_partitions(const SerialSteps& steps) const;
};

class Rounds {
 public:
  /// `name` becomes a part of each key.
  Rounds(std::string name, std::uint64_t seed) : name_(std::move(name)), first_tag_(Dice(seed).below(1000)) {}

  /// The round for the next operation. References to rounds stay valid.
  Round& current(const Placement& placement, Instant now);
  std::deque<Round>& all() noexcept { return rounds_; }

  /// The answers from `since` on are not checked in the rounds that have begun by `until`.
  void excuse(Instant since, Instant until);
  /// `Round::partitions` cannot tell, because the placement of a node that has left knows no partitions.
  bool uses(PartitionId partition, const KeyPartitions& partitions) const;

  /// Adds a finding for the first history that is not strictly serializable. Returns the number of undecided ones.
  std::size_t judge(Findings& findings) const;
  void write_to(const Trace& trace) const;
  std::size_t operations() const;
  /// Equal for equal histories.
  std::uint64_t fingerprint() const;

 private:
  void begin_round(const Placement& placement, Instant now);

  const std::string name_;
  const std::size_t first_tag_;
  std::deque<Round> rounds_;
};

}  // namespace dht::testing::simulation
