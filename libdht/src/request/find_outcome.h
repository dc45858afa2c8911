// FindOutcome: asks the primary of a key whether an attempt to write was applied. See kind.h, and
// libdht/doc/internals/outcomes.md.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "request/kind.h"

namespace dht::request {

struct Outcome {
  /// `absent`: the primary has no record, and the attempt cannot be applied from now on.
  enum class State : std::uint8_t { unknown, applied, absent };

  State state = State::unknown;
  Duration complete_for{};  ///< with `absent`: the primary has the records of all changes of this time
  std::string result{};     ///< with `applied`: the bytes of the reply after its header

  /// `age` is the time from the sending of the attempt until the arrival of this answer. The margin covers clocks of
  /// different rates.
  bool proves_absence(Duration age) const noexcept { return state == State::absent && age < complete_for / 10 * 9; }
  /// With `applied`: the reply that the attempt would have got.
  std::string reply() const { return wire::encode(wire::ReplyHeader{}) + result; }
};

/// How far the sender of an attempt has come with its question.
enum class Inquiry : std::uint8_t { none, open, closed };

struct FindOutcome {
  /// The write in doubt counts for the limits, so its question need not.
  static constexpr Traits kTraits{MessageType::outcome, MessageType::outcome_reply, Traits::Origin::watch,
                                  Traits::Target::fixed_partition};
  using Result = Outcome;

  std::string_view key{};
  wire::WriteAttempt about{};

  Facts facts() const { return {Effect::idempotent, Label::outcome, key}; }
  void for_each_view(auto visit) { visit(key); }

  void put(auto& out) const {
    out.put_bytes(key);
    wire::put(out, about);
  }
  static FindOutcome read(FixedReader& in) {
    const FindOutcome question{wire::get_key(in), wire::get_attempt(in)};
    if (question.about.id == 0) in.fail();
    return question;
  }

  static void put_result(auto& out, const Result& outcome) {
    out.put(outcome.state);
    out.put(static_cast<std::int64_t>(outcome.complete_for.count()));
    out.put_bytes(outcome.result);
  }
  static Result read_result(FixedReader& in) {
    return {in.get_enum(Outcome::State::absent), Duration(in.get<std::int64_t>()), std::string(in.get_bytes())};
  }

  void run(auto& primary, Duration /*wait*/, auto& handler) { primary.find_outcome(about, std::move(handler)); }
};

}  // namespace dht::request

namespace dht::detail {

/// A node, as it relays the question of a dht::Client, or asks for its server. May be called from any thread.
class OutcomeFinder {
 public:
  /// An attempt for a wire::CallerRecord in the partition of `key`. It is empty if nobody could tell its outcome.
  virtual wire::WriteAttempt new_attempt(std::string_view key) = 0;
  virtual OperationId find_outcome(const request::FindOutcome& question, std::chrono::milliseconds deadline,
                                   request::Handler<request::FindOutcome> handler) = 0;

 protected:
  ~OutcomeFinder() = default;
};

}  // namespace dht::detail
