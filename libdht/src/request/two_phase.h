// Prepare, Finish and Push: the requests between the home of a transaction and its participants. See kind.h, and
// libdht/doc/internals/transactions.md.
#pragma once

#include <cstdint>
#include <utility>
#include <variant>

#include "request/transact.h"
#include "wire/transaction.h"

namespace dht::request {

/// Runs the steps of one partition, and stores their changes as an intent. The result is the participant's vote.
struct Prepare : Transact {
  static constexpr Traits kTraits{MessageType::prepare, MessageType::transact_reply, Traits::Origin::client,
                                  Traits::Target::fixed_partition};
  /// The memory of the whole transaction is counted already, and may be all that is allowed.
  static constexpr bool kIsPartOfRequest = true;

  wire::TransactionRef transaction{};

  /// Even a prepare that only reads stores an intent.
  Facts facts() const {
    Facts of_steps = Transact::facts();
    of_steps.effect = Effect::writes;
    return of_steps;
  }
  void put(auto& out) const {
    Transact::put(out);
    wire::put(out, transaction);
  }
  static Prepare read(FixedReader& in) { return {Transact::read(in), wire::get_transaction(in)}; }

  auto run(auto& primary, Duration /*wait*/, TransactionHandler& handler) { return primary.prepare(*this, handler); }
};

/// Applies or releases an intent. It frees keys and memory, so no limit counts it.
struct Finish {
  static constexpr Traits kTraits{MessageType::finish, MessageType::done_reply, Traits::Origin::watch,
                                  Traits::Target::fixed_partition};
  using Result = std::monostate;

  wire::TransactionId id = 0;
  bool applies = false;

  static Facts facts() { return {Effect::idempotent}; }
  void put(auto& out) const {
    out.put(id);
    out.put(static_cast<std::uint8_t>(applies));
  }
  static Finish read(FixedReader& in) { return {in.get<wire::TransactionId>(), in.get<std::uint8_t>() != 0}; }
  static void put_result(auto& /*out*/, Result /*none*/) {}
  static Result read_result(FixedReader& /*in*/) { return {}; }

  void run(auto& primary, Duration /*wait*/, auto& handler) { primary.finish(*this, std::move(handler)); }
};

/// Asks the home for the state of a transaction. The home aborts an open one if an older transaction waits for it, or
/// if it has blocked a request for too long.
struct Push {
  static constexpr Traits kTraits{MessageType::push, MessageType::body_reply, Traits::Origin::watch,
                                  Traits::Target::fixed_partition};
  enum class Result : std::uint8_t { open, committed, aborted };

  wire::TransactionId id = 0;
  bool wounds = false;          ///< an older transaction waits for the intent
  std::uint32_t waited_ms = 0;  ///< since the first request has had to wait for the intent

  static Facts facts() { return {Effect::idempotent}; }
  void put(auto& out) const {
    out.put(id);
    out.put(static_cast<std::uint8_t>(wounds));
    out.put(waited_ms);
  }
  static Push read(FixedReader& in) {
    return {in.get<wire::TransactionId>(), in.get<std::uint8_t>() != 0, in.get<std::uint32_t>()};
  }
  static void put_result(auto& out, Result state) { out.put(state); }
  static Result read_result(FixedReader& in) { return in.get_enum(Result::aborted); }

  void run(auto& primary, Duration /*wait*/, auto& handler) { primary.push(*this, std::move(handler)); }
};

}  // namespace dht::request
