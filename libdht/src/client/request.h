// Request: one operation of a client, from the call until its handler is called.
//
// Thread rule: one owner.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <variant>

#include <dht/scheduler.h>
#include <dht/table.h>
#include <dht/transport.h>

#include "wire/message_type.h"

namespace dht::client {

struct Link;

/// Binds requests to the connection of the first of them. They fail with Errc::not_applied once it takes no more.
struct Affinity {
  Address server{};
  ConnectionId connection = 0;  ///< zero until the first request is sent
};

struct Request {
  /// For a request that is not sent, and ends as soon as a server has accepted the client.
  using ReadyHandler = Function<void(std::error_code)>;
  using BodyHandler = Function<void(std::error_code, std::string_view)>;

  wire::MessageType type{};
  std::string payload{};  ///< each attempt writes its own header into it
  std::string key{};      ///< selects the server; empty if any server will do
  std::chrono::milliseconds time{0};
  bool may_write = false;
  bool waits_for_change = false;
  std::variant<ReadyHandler, GetHandler, WriteHandler, TransactionHandler, TablePageHandler, ChangePageHandler,
               BodyHandler>
      handler{};
  std::shared_ptr<Affinity> affinity{};  ///< only the dispatcher uses its members

  // The dispatcher sets these members.
  Instant deadline{};
  Link* link = nullptr;  ///< null while the request is not in flight
  Instant sent_at{};
  Instant resend_at{Duration::min()};  ///< the next attempt is not earlier
  std::uint16_t attempt = 0;
  std::uint8_t silence_timeouts = 0;  ///< how often a read was taken from a server that did not answer
  bool is_recalled = false;           ///< the server was asked to cancel this attempt

  /// The error for a request that ends without a reply.
  std::error_code given_up(std::error_code certain) const {
    return may_write && link != nullptr ? Errc::outcome_unknown : certain;
  }
  void fail(std::error_code error);
  /// Calls the handler with the result in `reply`.
  void complete(Frame reply);
};

// The arguments must be valid.
Request make_get(std::string_view key, const ReadOptions& options, GetHandler handler);
Request make_write(const WriteRequest& write, const WriteOptions& options, WriteHandler handler);
Request make_transaction(std::span<const TransactionStep> steps, const TransactionOptions& options,
                         TransactionHandler handler);
Request make_listing(TableCursor from, const ListOptions& options, TablePageHandler handler);
Request make_change_request(const ChangeQuery& query, ChangePageHandler handler);
Request make_body_request(wire::MessageType type, std::string_view body, std::chrono::milliseconds time,
                          Request::BodyHandler handler);

}  // namespace dht::client
