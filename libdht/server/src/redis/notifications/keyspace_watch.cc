#include "redis/notifications/keyspace_watch.h"

#include <string>
#include <utility>
#include <vector>

#include "wire/watch.h"

namespace dhtd::redis {

KeyspaceWatch::KeyspaceWatch(listener::SessionHost& host, access::Account& account, KeyRange range,
                             std::chrono::milliseconds deadline)
    : host_(host),
      range_(std::move(range)),
      state_({.prefix = range_.prefix, .with_values = false, .deadline = deadline}, account.table().time_source()),
      request_(account.table(access::Database(range_.database))) {}

void KeyspaceWatch::start(Handlers handlers) {
  handlers_ = std::move(handlers);
  read();
}

void KeyspaceWatch::read() {
  dht::ChangeQuery query = state_.query();
  if (query.cursor.empty()) query.cursor = dht::wire::encode(dht::wire::kCursorWithoutListing);
  auto take = [weak = weak_from_this()](std::error_code error, dht::ChangePage page) {
    if (const auto self = weak.lock()) self->on_page(error, std::move(page));
  };
  request_.send(query, listener::on_thread_of(host_, std::move(take)));
}

void KeyspaceWatch::on_page(std::error_code error, dht::ChangePage page) {
  using Kind = dht::WatchEvent::Kind;
  if (page.is_gone) {
    return handlers_.on_end(
        {dht::Errc::not_applied, "The watch has missed changes. watches.md lists the causes of such a reset."});
  }
  std::vector<dht::WatchEvent> events;
  if (const dht::Status status = state_.take(error, std::move(page), events)) return handlers_.on_end(status);
  const bool was_synced = is_synced_;
  dht::pubsub::Effects effects;
  for (dht::WatchEvent& event : events) {
    if (event.kind == Kind::synced) is_synced_ = true;
    // Also the changes before `synced`: some clients read their keys without waiting for the confirmation.
    if (event.kind == Kind::put || event.kind == Kind::erase) notify(std::move(event), effects);
  }
  read();
  if (is_synced_ && !was_synced) handlers_.on_synced();
}

void KeyspaceWatch::notify(dht::WatchEvent change, dht::pubsub::Effects& effects) {
  access::Database database(range_.database);
  if (!database.has_prefix() && access::Database::is_reserved(change.key)) {
    database = access::Database::of(change.key);
    // Only the range of the whole table covers other databases. No range covers the server's own entries.
    if (range_ != KeyRange{} || !database.has_prefix()) return;
    change.key.erase(0, database.prefix_bytes());
  }
  for_each_notification(database, change, [&](dht::pubsub::Message message) {
    message.is_authorized = true;
    topics_.deliver(std::make_shared<const dht::pubsub::Message>(std::move(message)), effects);
  });
}

}  // namespace dhtd::redis
