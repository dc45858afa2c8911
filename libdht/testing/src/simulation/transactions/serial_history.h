// SerialHistory: the operations on a few keys with their answers, for `check_strict_serializability`. A plain get or
// write is an operation of one step. All values are integers, and all keys are absent at first.
//
// Thread rule: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <dht/testing/history.h>
#include <dht/transaction.h>

namespace dht::testing::simulation {

inline constexpr std::size_t kSerialKeys = 5;

/// What an answer tells about one step. An empty field, or the version zero, tells nothing.
struct StepSight {
  std::optional<bool> existed{};        ///< before the step
  std::optional<std::int64_t> value{};  ///< before the step
  Version version = 0;                  ///< after the step
  std::optional<bool> has_ttl{};        ///< after the step
  std::optional<bool> is_done{};
};

struct SerialStep {
  std::size_t key = 0;                                             ///< below kSerialKeys
  TransactionStep::Action action = TransactionStep::Action::read;  ///< read, put, erase or add
  std::int64_t number = 0;                                         ///< the value of a put, or the amount of an add
  Precondition::Kind condition = Precondition::Kind::none;
  std::int64_t expected_value = 0;
  Version expected_version = 0;  ///< an operation that returned earlier must have seen this version
  bool skips = false;
  bool has_ttl = false;  ///< of a put: the entry may expire at any later moment
  StepSight sight{};

  bool writes() const noexcept { return action != TransactionStep::Action::read; }
};
using SerialSteps = std::vector<SerialStep>;

struct SerialOperation {
  SerialSteps steps{};
  Operation::Outcome outcome = Operation::Outcome::unknown;
  std::size_t failed_step = 0;  ///< with `precondition_failed`; earlier steps may fail, too
  Instant invoked{};
  Instant returned = Operation::kNever;  ///< ignored if the outcome is unknown
  std::string by{};                      ///< for people
};
using SerialHistory = std::vector<SerialOperation>;

bool has_write(const SerialSteps& steps);
/// The letter by which messages name the key.
constexpr char letter_of(std::size_t key) noexcept { return static_cast<char>('a' + key); }
/// The operation and its answer in one line.
std::string describe(const SerialOperation& operation);

/// The history as it was known just before `end`: the operations that were in flight have unknown outcomes.
SerialHistory prefix_before(const SerialHistory& history, Instant end);

}  // namespace dht::testing::simulation
