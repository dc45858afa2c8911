// Request: one operation of a client, from the call until its handler is called.
//
// Thread rule: one owner.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include <dht/scheduler.h>
#include <dht/table.h>
#include <dht/transport.h>

#include "request/kinds.h"

namespace dht::client {

struct Link;

/// Binds requests to the connection of the first of them. They fail with Errc::not_applied once it takes no more.
struct Affinity {
  Address server{};
  ConnectionId connection = 0;  ///< zero until the first request is sent
};

template <typename Kind>
struct HandlerOf {
  request::Handler<Kind> call;
};

struct Request {
  /// For a request that is not sent, and ends as soon as a server has accepted the client.
  using ReadyHandler = Function<void(std::error_code)>;

  wire::MessageType type{};
  std::string payload{};  ///< each attempt writes its own header into it
  std::string key{};      ///< selects the server; empty if any server will do
  std::chrono::milliseconds time{0};
  bool may_write = false;
  bool waits_for_change = false;
  request::ClientKinds::Variant<HandlerOf, ReadyHandler, HandlerOf<request::BrokerCall>> handler{};
  std::shared_ptr<Affinity> affinity{};  ///< only the dispatcher uses its members

  // The dispatcher sets these members.
  Instant deadline{};
  std::size_t counted_bytes = 0;
  Link* link = nullptr;  ///< null while the request is not in flight
  Instant sent_at{};
  ClusterId sent_in{};
  Instant resend_at{Duration::min()};  ///< the next attempt is not earlier
  std::uint16_t attempt = 0;
  std::uint8_t silence_timeouts = 0;  ///< how often a read was taken from a server that did not answer
  bool is_recalled = false;           ///< the server was asked to cancel this attempt
  wire::WriteAttempt named{};         ///< of a write that may have been applied, if a server can tell its outcome
  request::Inquiry inquiry = request::Inquiry::none;
  OperationId asks_about = 0;  ///< for the dispatcher's own question: the write in doubt, with its attempt in `named`

  /// True for a write that may have been applied.
  bool is_in_doubt() const noexcept { return may_write && (link != nullptr || named); }
  /// The error for a request that ends without a reply.
  std::error_code given_up(std::error_code certain) const { return is_in_doubt() ? Errc::outcome_unknown : certain; }
  void fail(std::error_code error);
  /// Calls the handler with the result in `reply`.
  void complete(Frame reply);
};

/// The request must be valid.
template <typename Kind>
Request make_request(const Kind& kind, std::chrono::milliseconds time, request::Handler<Kind> handler) {
  const request::Facts facts = kind.facts();
  const bool may_write = facts.effect == request::Effect::writes;
  const wire::WriteAttempt room{.term = may_write ? 1U : 0U};  // so that the real one needs no new payload
  return {.type = Kind::kTraits.type,
          .payload = request::encode_request({.attempt = room}, kind),
          .key = std::string(facts.key),
          .time = time,
          .may_write = may_write,
          .waits_for_change = facts.waits_for_change,
          .handler = HandlerOf<Kind>{std::move(handler)}};
}

}  // namespace dht::client
