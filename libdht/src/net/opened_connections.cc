#include "net/opened_connections.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "base/backoff.h"
#include "wire/frame.h"

namespace dht::net {

OpenedConnections::OpenedConnections(std::shared_ptr<TransportContext> context, std::vector<asio::io_context*> loops)
    : context_(std::move(context)), loops_(std::move(loops)) {
  DHT_ASSERT(!loops_.empty());
}

std::size_t OpenedConnections::KeyHash::operator()(KeyView key) const noexcept {
  // The ids are already random. Hash the host only if the peer has no node id.
  std::uint64_t hash = key.peer.node.value ^ (key.peer.cluster.value * 0x9E3779B97F4A7C15u) ^ key.peer.address.port;
  if (!key.peer.node) hash ^= std::hash<std::string>{}(key.peer.address.host);
  return static_cast<std::size_t>(hash * kLanes + static_cast<std::size_t>(key.lane));
}

SendResult OpenedConnections::send(const Peer& peer, Lane lane, const Frame& frame) {
  DHT_ASSERT(frame.type < wire::kFirstTransportType);
  if (frame.size() > kMaxFramePayload) return {.error = Errc::too_large};
  for (;;) {
    std::error_code error;
    ConnectionPtr connection = find({peer, lane});
    if (!connection) connection = find_or_open({peer, lane}, error);
    if (!connection) return {.error = error};
    switch (connection->enqueue(frame, lane)) {
      case PeerConnection::Queued::yes:
        return {.connection = connection->target().id};
      case PeerConnection::Queued::overloaded:
        return {.error = Errc::overloaded};
      case PeerConnection::Queued::retired:
        break;  // this connection has ended: look for a new one
    }
  }
}

std::uint16_t OpenedConnections::protocol_of(const Peer& peer, Lane lane) const {
  const ConnectionPtr connection = find({peer, lane});
  return connection ? connection->protocol() : 0;
}

bool OpenedConnections::is_congested(const Peer& peer, Lane lane) const {
  const ConnectionPtr connection = find({peer, lane});
  return connection && !connection->has_room(context_->options().max_queue_bytes / 4);  // half of it is used
}

/// Takes only a shared lock, so that senders do not wait for each other.
OpenedConnections::ConnectionPtr OpenedConnections::find(KeyView key) const {
  std::shared_lock lock(mutex_);
  const auto found = slots_.find(key);
  return found == slots_.end() ? nullptr : found->second.connection;
}

OpenedConnections::ConnectionPtr OpenedConnections::find_or_open(const Key& key, std::error_code& error) {
  std::lock_guard lock(mutex_);
  if (stopped_ || !context_->gate().is_open()) {
    error = Errc::stopped;
    return nullptr;
  }
  Slot& slot = slots_[key];
  if (slot.connection) return slot.connection;
  // Guest connections need no pause after a failed attempt: they are rare, and the caller needs one now.
  if (!key.peer.is_guest() && Clock::now() < slot.not_before) {
    error = Errc::unreachable;
    return nullptr;
  }
  slot.connection = make_connection(key, slot);
  slot.connection->start();
  return slot.connection;
}

OpenedConnections::ConnectionPtr OpenedConnections::make_connection(const Key& key, const Slot& slot) {
  // Without a loop of their own, control connections use the first one, which usually runs the membership.
  asio::io_context* const control = context_->options().control_loop;
  asio::io_context& loop = key.lane != Lane::control ? *loops_[next_loop_++ % loops_.size()]
                           : control != nullptr      ? *control
                                                     : *loops_.front();
  const OpenedConnection::Target target{.id = ++last_id_,
                                        .peer = key.peer,
                                        .lane = key.lane,
                                        .was_failing = slot.failures != 0,
                                        .first = slot.all_failures};
  return std::make_shared<OpenedConnection>(
      context_, loop.get_executor(), target,
      [self = shared_from_this()](OpenedConnection& ended, std::error_code reason) { self->ended(ended, reason); });
}

void OpenedConnections::ended(OpenedConnection& connection, std::error_code reason) {
  const OpenedConnection::Target& target = connection.target();
  {
    std::lock_guard lock(mutex_);
    // Retire the connection before `on_broken`: after that call the connection must take no frame. Retire it under the
    // lock: a sender that gets `retired` looks up the slot again, and must then find an empty slot.
    connection.retire();
    const auto found = slots_.find({target.peer, target.lane});
    if (found == slots_.end()) return;  // `stop` has removed the slot
    DHT_ASSERT(found->second.connection.get() == &connection);
    set_backoff(found->second, connection);
    found->second.connection.reset();
    forget_idle_slots();
  }
  const ReceiverGate::ReceiverAccess pass(context_->gate());
  if (pass) pass.receiver().on_broken(target.peer, target.lane, target.id, reason);
}

void OpenedConnections::set_backoff(Slot& slot, const OpenedConnection& ended) {
  const TcpTransportOptions& options = context_->options();
  if (ended.opened_at()) {
    // Set a pause even after a successful handshake, because each new connection may break right after its handshake.
    slot.failures = 0;
    slot.not_before = *ended.opened_at() + options.backoff_min;
  } else {
    ++slot.failures;
    ++slot.all_failures;
    slot.not_before =
        Clock::now() + base::backoff_delay(slot.failures, options.backoff_min, options.backoff_max, jitter_());
  }
}

void OpenedConnections::end_backoff(NodeId node) {
  const auto now = Clock::now();
  std::lock_guard lock(mutex_);
  // Keep the count of failures, because the link may work in one direction only.
  for (auto& [key, slot] : slots_) {
    if (key.peer.node == node && slot.failures != 0) slot.not_before = std::min(slot.not_before, now);
  }
}

void OpenedConnections::forget_idle_slots() {
  const auto now = Clock::now();
  std::erase_if(slots_, [&](const auto& item) {
    const Slot& slot = item.second;
    return !slot.connection && slot.not_before + context_->options().backoff_max < now;
  });
}

void OpenedConnections::disconnect(const Peer& peer) {
  for (const Lane lane : {Lane::control, Lane::request, Lane::replication}) {
    if (const ConnectionPtr connection = find({peer, lane})) connection->close_after_flush();
  }
}

void OpenedConnections::stop() {
  decltype(slots_) severed;
  {
    std::lock_guard lock(mutex_);
    stopped_ = true;
    severed.swap(slots_);
  }
  for (auto& [key, slot] : severed) {
    if (slot.connection) slot.connection->sever();
  }
}

}  // namespace dht::net
