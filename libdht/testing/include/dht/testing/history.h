// History: the operations on one key with their answers, as a test or a simulation recorded them.
// `check_linearizability` (dht/testing/linearizability.h) checks it.
//
// All times are the simulation's true time, not the time of a node's clock.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <dht/entry.h>
#include <dht/scheduler.h>

namespace dht::testing {

/// One operation on the key, by a client or by the cluster itself.
struct Operation {
  enum class Kind : std::uint8_t {
    get,
    put,
    erase,
    merge,  ///< by the cluster: a joining node brings `entry`, which replaces only an older entry
    loss,   ///< by the cluster: the entry, if there is one, is lost with the node that held it
  };
  enum class Outcome : std::uint8_t {
    done,                 ///< took effect once, between `invoked` and `returned`
    precondition_failed,  ///< the condition did not hold at a moment between `invoked` and `returned`
    not_applied,          ///< certainly had no effect
    unknown,              ///< took effect once, between `invoked` and `returned`, or never
    unchanged,  ///< of a waiting get: the entry had the version `changed_from` at a moment between `due` and `returned`
  };
  /// The value of `returned` if an operation of unknown outcome may still take effect at any time.
  static constexpr Instant kNever{Duration::max()};

  Kind kind = Kind::get;
  Outcome outcome = Outcome::unknown;
  std::string value{};                    ///< of a put
  Precondition precondition{};            ///< of a put or an erase; `expected` replaces its value
  std::string expected{};                 ///< the value that the precondition demands, if it is of the kind `value`
  Ttl ttl{};                              ///< of a put
  std::optional<Version> changed_from{};  ///< of a waiting get: the version that the client knows
  /// The earliest moment at which time alone may have its effect: the cluster ends the entry of a put with a time to
  /// live, or answers a waiting get with `unchanged`.
  Instant due{};
  Version version = 0;            ///< the entry's version after a put; zero if not known
  std::optional<bool> existed{};  ///< whether a completed put or erase found an entry; empty if not known
  /// The entry that a get saw or a merge brings. Version zero: not known. If a merge brings an entry with a time to
  /// live, this entry may end at any moment.
  std::optional<Entry> entry{};
  Instant invoked{};
  Instant returned = kNever;
  std::string by{};  ///< who made the operation, for people: "client 3 on node1"

  bool operator==(const Operation&) const = default;
};

/// The operations on one key, in any order. No two puts may have the same value. A merge may bring the value of a put
/// or of another merge.
using History = std::vector<Operation>;

/// The precondition of `operation`, with a copy of the value that it demands.
inline Precondition condition_of(const Operation& operation) {
  Precondition condition = Precondition::equals(operation.expected);
  condition.kind = operation.precondition.kind;
  condition.version = operation.precondition.version;
  return condition;
}

/// The outcome of an operation that a table answered with `error`.
Operation::Outcome outcome_of(Operation::Kind kind, std::error_code error) noexcept;

/// The operation and its answer in one line: `put "a" if absent -> done, version 7`.
std::string to_string(const Operation& operation);

/// Seconds since the start of the simulation, to the microsecond.
std::string in_seconds(Instant instant);

}  // namespace dht::testing
