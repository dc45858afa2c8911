// Transport: sends frames to peers and receives theirs.
//
// A frame is a type and a payload of bytes. Frames of one lane between two peers arrive in the order in which they were
// sent. Otherwise the connection breaks, and both sides are told. The side that sends first opens the connection. The
// other side answers over the same connection (`reply`). So a request and its reply depend on one connection only.
//
// A new connection replaces the older one of the same opening node and lane. The acceptor closes the older connection,
// and its `on_link_closed` returns before the first frame of the new one is delivered. Otherwise a delayed frame could
// arrive after newer ones. Guest connections neither replace others nor are replaced.
//
// Implementations: `make_tcp_transport()` (dht/asio.h) and `testing::MemoryNetwork` (in memory, on virtual time).
// A program can pass its own transport, which must pass the checks in dht/testing/transport_checks.h.
//
// Thread rule: all methods may be called from any thread. The receiver is called from the transport's own threads: one
// call at a time and in order for each connection, but in parallel for different connections. The transport never calls
// the receiver inside a call of its own methods.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/entry.h>
#include <dht/function.h>
#include <dht/types.h>

namespace dht {

/// Each lane has its own connection, so that bulk data never delays control messages and clients' requests.
enum class Lane : std::uint8_t { control, request, replication };
inline constexpr std::size_t kLanes = 3;

/// Names the node at the other end of a connection. If `cluster` or `node` is set, the acceptor refuses the connection
/// if it is another node or in another cluster. So a frame never reaches another node that has taken over the address.
/// A *guest* connection sets neither: it only serves to ask which node answers, and to join or found a cluster.
struct Peer {
  Address address{};
  ClusterId cluster{};
  NodeId node{};

  bool is_guest() const noexcept { return !cluster && !node; }
  auto operator<=>(const Peer&) const = default;
};

/// The identity that a node tells its peers. It changes when the node joins or leaves a cluster.
struct LocalIdentity {
  NodeId node{};
  ClusterId cluster{};
  Address address{};  ///< the node's address for peers
};

/// Identifies a connection that a peer opened to this node. A transport never reuses a LinkId. Zero means "no
/// connection".
using LinkId = std::uint64_t;

/// What this node knows about a connection that a peer opened to it.
struct LinkInfo {
  LinkId link = 0;
  NodeId node{};        ///< the node that opened the connection
  ClusterId cluster{};  ///< the cluster that the opener wants to reach; zero for a guest
  Lane lane = Lane::control;
};

/// Identifies a connection that this node opened or is opening. A transport never reuses a ConnectionId. Zero means "no
/// connection".
using ConnectionId = std::uint64_t;

/// The result of `send`: an error, or the connection on which the frame is queued.
struct SendResult {
  std::error_code error{};
  ConnectionId connection = 0;
};

/// Bytes that never change. They stay valid as long as any copy of `owner` exists.
struct SharedBytes {
  std::shared_ptr<const void> owner{};
  std::string_view bytes{};
};

struct Frame {
  std::uint16_t type = 0;
  std::string_view payload{};  ///< valid during the call only
  /// Only for sending: more bytes to send after `payload`, or null. The transport shares these bytes and does not copy
  /// them. A receiver gets all bytes in `payload`.
  const SharedBytes* rest = nullptr;

  std::size_t size() const noexcept { return payload.size() + (rest == nullptr ? 0 : rest->bytes.size()); }
};

/// The smallest number of bytes for which `Frame::rest` is cheaper than a copy in `Frame::payload`.
inline constexpr std::size_t kLeastSharedBytes = 128 * 1024;

/// The largest payload of a frame, in bytes. It has room for the largest key together with the largest value.
inline constexpr std::size_t kMaxFramePayload = 80u * 1024 * 1024;
static_assert(kMaxFramePayload > kMaxKeyBytes + kMaxValueBytes);

class TransportReceiver {
 public:
  /// Called for each frame that comes over a connection that a peer opened.
  virtual void on_request(const LinkInfo& from, Frame frame) = 0;
  /// Called for each frame that `peer` sends back over a connection that this node opened.
  virtual void on_reply(const Peer& peer, Lane lane, Frame frame) = 0;
  /// Called when a connection that this node opened, or tried to open, has ended. This concerns exactly the frames for
  /// which `send` returned `connection`, if any. Each of them may have been delivered, or may still be in the network.
  /// None is sent again, and no reply comes. `reason`:
  /// - Errc::unreachable: no connection was made, or no dht node answered. No frame was delivered.
  /// - Errc::incompatible: the peer refused the connection because of its version, cluster or node. No frame was
  ///   delivered.
  /// - Errc::access_denied: the two nodes do not trust each other (dht/security.h). No frame was delivered.
  /// - std::errc::connection_refused: the machine has answered that nothing listens there. std::errc::protocol_error:
  ///   another program has answered. Both are optional, stand in place of Errc::unreachable, and are only for a guest
  ///   on the control lane. A node without a cluster takes them as proof that no table is there, so never report them
  ///   for silence.
  /// - Errc::outcome_unknown: all other cases, and whenever in doubt. After another reason the node takes a write as
  ///   not applied, so a wrong reason breaks linearizability.
  virtual void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) = 0;
  /// May be called just before `on_broken`, with the cause for people, such as "has refused the token".
  virtual void on_diagnosis(const Peer& /*peer*/, std::string_view /*cause*/) {}
  /// Called when a connection that a peer opened to this node has ended, unless the connection was refused.
  virtual void on_link_closed(const LinkInfo& link) = 0;
  /// A hint: the next calls deliver `frames`, in this order, if the connection does not end before. All of them came
  /// over one connection between members of `cluster`. The receiver can load the data for these frames into the
  /// processor's caches.
  virtual void expect(ClusterId /*cluster*/, Lane /*lane*/, std::span<const Frame> /*frames*/) noexcept {}

 protected:
  ~TransportReceiver() = default;
};

class Transport {
 public:
  virtual ~Transport() = default;

  /// Begins to deliver frames to `receiver`. The receiver must live until `stop()` returns or the transport is
  /// destroyed.
  virtual void start(const LocalIdentity& identity, TransportReceiver& receiver) = 0;
  /// Sets the identity for connections that are opened or accepted from now on. Existing connections stay open.
  virtual void set_identity(const LocalIdentity& identity) = 0;
  /// From now on no frame may reach a peer that speaks only older versions of the protocol: its connections are refused
  /// or closed. A transport without versions keeps the default. May be called before `start`.
  virtual void set_least_protocol(std::uint16_t /*version*/) {}
  /// The version of the protocol on the open connection to `peer`. Zero if there is none, or if the transport does not
  /// know. Zero counts as the oldest version that a node speaks. The default is enough, because the cluster's version
  /// decides which messages a node sends.
  virtual std::uint16_t protocol_of(const Peer& /*peer*/, Lane /*lane*/) { return 0; }

  /// Queues a copy of `frame` for `peer`, and opens a connection if there is none. A long frame does not delay other
  /// lanes. The result names the connection on which the frame is queued. If this connection breaks, `on_broken` gets
  /// the same ConnectionId. If the result has an error, the frame is certainly not sent:
  /// - unreachable: the last attempt to connect failed a short time ago. A later `send` tries again. A guest connection
  ///   never gets this error.
  /// - overloaded: the connection's queue is full. A frame of any allowed size fits into an empty queue.
  /// - too_large, stopped.
  virtual SendResult send(const Peer& peer, Lane lane, Frame frame) = 0;
  /// Queues a copy of `frame` on a connection that a peer opened. If this connection has ended, drops the frame and
  /// returns no error. If the frame does not fit (overloaded, too_large), closes the connection like `close_link`. This
  /// tells the peer that no reply will come. This is rare: while more than a quarter of a connection's queue is used,
  /// the transport delivers no requests from the connection, not even those that it has read already.
  virtual std::error_code reply(LinkId link, Frame frame) = 0;
  /// False if a reply of this size would leave too little of the connection's queue for other replies. Many reads may
  /// end at the same moment. A node then refuses some of them, so that the connection stays open.
  virtual bool has_room_for_reply(LinkId /*link*/, std::size_t /*bytes*/) { return true; }
  /// True if so many bytes are queued for `peer` that `send` may soon fail with Errc::overloaded. A node then refuses
  /// large writes, so that it does not lose a backup.
  virtual bool is_congested(const Peer& /*peer*/, Lane /*lane*/) { return false; }
  /// Sends the frames that are queued for `peer`, then closes the connections that this node opened to `peer`.
  /// `on_broken` follows.
  virtual void disconnect(const Peer& peer) = 0;
  /// Sends the frames that are queued on a connection that a peer opened, then closes the connection.
  virtual void close_link(LinkId link) = 0;

  /// Gets the numeric addresses of a host name, or an error.
  using ResolveHandler = Function<void(std::error_code, std::vector<Address>)>;
  /// Looks up all addresses of a host name. Calls `handler` once, either inside this call or on a thread of the
  /// transport, but never after `stop`. The default implementation gives `name` itself as the only address.
  virtual void resolve(const Address& name, ResolveHandler handler) { handler({}, {name}); }

  /// Closes all connections. When `stop` returns, the receiver is not running and is never called again. Do not call
  /// `stop` inside the receiver. A second `stop` does nothing.
  virtual void stop() = 0;
};

}  // namespace dht
