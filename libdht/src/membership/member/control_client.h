// ControlClient: sends control messages that need an answer, and passes each answer to its handler. Maps travel
// as differences where that is possible, but callers and handlers see only whole maps.
//
// Thread rule: one strand.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <system_error>

#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/transport.h>

#include "membership/context/address_book.h"
#include "membership/context/map_history.h"
#include "membership/member/peer_filter.h"
#include "wire/control.h"

namespace dht::cluster {

class ControlClient {
 public:
  /// Receives the answer, or an error: unreachable or incompatible (the call was certainly not delivered),
  /// outcome_unknown (the connection broke, or no answer came in time), overloaded, too_large, stopped. If the
  /// PeerFilter rejects the answer, the error is conflict, and only the answer to a `hello` is passed on with it.
  using Handler = Function<void(std::error_code, wire::Answer)>;

  /// `addresses` gets the peer when a call fails (except by `stop`). `history_for` returns this node's history of the
  /// peer's cluster. If this node has no such history, `history_for` returns the history of this node's own cluster.
  ControlClient(Scheduler& scheduler, Transport& transport, PeerFilter& filter, AddressBook& addresses,
                Function<MapHistory&(const Peer&)> history_for);
  ~ControlClient();

  /// Sends `call`. Calls `handler` exactly once, after this function has returned, unless this object is destroyed
  /// first. Without a handler, the answer is ignored.
  void call(const Peer& peer, wire::Call call, Duration timeout, Handler handler = nullptr);
  /// Like `call`, to the node `node` of `map`.
  void call(const ClusterMap& map, NodeId node, wire::Call sent, Duration timeout, Handler handler = nullptr) {
    call(addresses_.peer_of(map, node), std::move(sent), timeout, std::move(handler));
  }
  /// Like `call`, for `push_map` and `accept` to a member of this node's cluster. Sends only the last difference.
  /// If the peer cannot apply it, sends all differences from the peer's map. If that fails, too, sends the whole map.
  void send_map(const Peer& peer, wire::Call call, Duration timeout, Handler handler) {
    filter_.describe(call);
    send_map_from(std::nullopt, peer, std::move(call), timeout, std::move(handler));
  }
  void on_answer(std::string_view payload);
  void on_broken(ConnectionId connection, std::error_code reason);
  /// Ends every call with Errc::stopped.
  void stop();

 private:
  struct Pending {
    Peer peer{};
    wire::CallKind kind{};
    ConnectionId connection = 0;
    MapWithDigest known{};  ///< this node's map at the time of the call; the answer may have differences from it
    Handler handler{};
    std::unique_ptr<Scheduler::Timer> timer{};
  };
  void send_map_from(std::optional<std::uint64_t> base, const Peer& peer, wire::Call whole, Duration timeout,
                     Handler handler);
  void end(std::uint64_t id, std::error_code error, wire::Answer answer);

  Scheduler& scheduler_;
  Transport& transport_;
  PeerFilter& filter_;
  AddressBook& addresses_;
  Function<MapHistory&(const Peer&)> history_for_;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, Pending> pending_;
};

}  // namespace dht::cluster
