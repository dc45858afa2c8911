#include "net/accepted_connections.h"

#include <shared_mutex>
#include <utility>

namespace dht::net {

void AcceptedConnections::add(asio::ip::tcp::socket socket, AcceptedConnection::Prelude prelude) {
  std::shared_ptr<AcceptedConnection> connection;
  {
    std::lock_guard lock(mutex_);
    if (stopped_) return;
    const LinkId id = ++last_id_;
    connection = std::make_shared<AcceptedConnection>(context_, shared_from_this(), id, std::move(socket));
    entries_[id].connection = connection;
    if (!connection->is_trusted_by_address()) unauthenticated_.insert(id);
    if (unauthenticated_.size() > context_->options().max_unauthenticated) {
      entries_.at(unauthenticated_.extract(unauthenticated_.begin()).value()).connection->sever();
    }
  }
  connection->start(std::move(prelude));
}

std::shared_ptr<AcceptedConnection> AcceptedConnections::admit(const std::shared_ptr<AcceptedConnection>& connection) {
  on_peer_(connection->info().node);
  std::lock_guard lock(mutex_);
  if (stopped_) return nullptr;
  entries_.at(connection->id()).admitted = true;
  unauthenticated_.erase(connection->id());
  if (!connection->info().cluster) return nullptr;
  LinkId& newest = newest_[opener_of(connection->info())];
  const auto older = entries_.find(std::exchange(newest, connection->id()));
  return older == entries_.end() ? nullptr : older->second.connection;
}

std::shared_ptr<AcceptedConnection> AcceptedConnections::find(LinkId id) const {
  std::shared_lock lock(mutex_);
  const auto found = entries_.find(id);
  return found == entries_.end() || !found->second.admitted ? nullptr : found->second.connection;
}

void AcceptedConnections::erase(const LinkInfo& info) {
  std::lock_guard lock(mutex_);
  entries_.erase(info.link);
  unauthenticated_.erase(info.link);
  const auto newest = newest_.find(opener_of(info));
  if (newest != newest_.end() && newest->second == info.link) newest_.erase(newest);
}

void AcceptedConnections::stop() {
  std::unordered_map<LinkId, Entry> severed;
  {
    std::lock_guard lock(mutex_);
    stopped_ = true;
    severed.swap(entries_);
    newest_.clear();
  }
  for (auto& [id, entry] : severed)
    entry.connection->sever();
}

}  // namespace dht::net
