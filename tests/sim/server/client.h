// Client: pipelines requests over one connection, in pieces of random size. It checks that each request gets one reply
// in time. After the end of a connection it connects to any running server, and repeats no request.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "fleet.h"
#include "messages.h"

namespace sim::server {

class Connection;

/// What a reply promises about a write.
enum class Fate : std::uint8_t { applied, refused, unknown };
const char* name_of(Fate fate) noexcept;

struct Request {
  std::string name;
  std::string bytes;
  std::deque<std::string> preamble{};  ///< the expected replies before the last one; an empty text allows any
  bool has_script = false;
  bool holds_connection = false;  ///< no other request follows before `on_reply` has returned
  unsigned deadlines = 1;         ///< how often the manual lets it wait
  bool blocks = false;            ///< it has no deadline
  std::function<void(const Reply&)> on_reply{};
};

class Client {
 public:
  using MessageHandler = std::function<void(const std::string& channel, const std::string& payload)>;
  /// The present connection.
  struct Link {
    std::size_t place = 0;
    std::weak_ptr<Connection> connection{};  ///< expires when the server has ended its requests
    bool has_unread_reply = false;           ///< the client hangs up after the server has written something
    bool was_serving = false;                ///< when the server wrote its last bytes
  };

  /// With `home` it connects only to that place.
  Client(Fleet& fleet, Observations& seen, Protocol protocol, std::uint64_t seed, std::optional<std::size_t> home);

  void send(Request request);
  /// Sends the next request of a held connection. Call this in `on_reply`, unless the reply is kDisconnected.
  void continue_with(Request request);
  void disconnect();
  /// Makes this a subscriber of patterns. A serving node may close its connection.
  void take_messages(MessageHandler handler) { on_message_ = std::move(handler); }
  /// All clients with the same `choice` use one access token, and connect to the same node.
  void join_others(std::size_t choice);

  /// Call this in `on_reply`.
  Link link() const;
  Protocol protocol() const noexcept { return protocol_; }
  const char* token() const noexcept { return token_; }
  std::size_t unanswered() const noexcept { return waiting_.size() + sent_.size(); }
  /// Counts the connections.
  unsigned generation() const noexcept { return generation_; }
  /// Reports an error that no fault explains.
  Fate fate_of(const Item& item);

 private:
  bool has_blocking_request() const;
  void connect();
  void send_waiting();
  void write_piece();
  void receive(const std::string& bytes);
  void take(const Reply& reply);
  void answer_first(const Reply& reply);
  void on_closed();
  void watch_deadline();

  Fleet& fleet_;
  Observations& seen_;
  const Protocol protocol_;
  const std::optional<std::size_t> home_;
  Dice dice_;
  const char* token_ = kTokens[dice_.below(kTokens.size())];
  dht::testing::Timeline& timeline_;
  PlannedTasks planned_;  ///< for the present connection
  std::optional<std::size_t> choice_;
  std::optional<std::size_t> place_;
  std::weak_ptr<Connection> connection_;
  unsigned generation_ = 0;
  bool is_hanging_up_ = false;  ///< inside `disconnect`
  bool was_serving_ = false;
  std::size_t pieces_on_the_way_ = 0;  ///< from the server
  std::deque<Request> waiting_;
  std::deque<Request> sent_;
  Instant first_since_;  ///< since then the first of `sent_` has no request before it
  std::string output_;
  std::string input_;
  MessageHandler on_message_;
};

}  // namespace sim::server
