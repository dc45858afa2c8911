#include "redis/notifications/keyspace_notifier.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/assert.h"
#include "redis/notifications/keyspace_watch.h"
#include "redis/protocol/arguments.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

/// What a watch takes here and in the node, besides a stamp for each partition.
constexpr std::size_t kWatchOverheadBytes = 4096;
/// So that one command cannot use up the node's memory for watched prefixes.
constexpr std::size_t kMostWatches = 512;

/// The topic is stored here, and in the watch of each range.
std::size_t bytes_of_topic(const dht::pubsub::Topic& topic, std::size_t ranges) noexcept {
  return (1 + ranges) * topic.memory_bytes();
}

std::string watch_refusal_text(const dht::Status& status, const ClusterAdmin& admin) {
  if (status.message.empty()) return error_text(status.code, admin);
  return fmt::format("{} nothing was subscribed, because keyspace notifications need a watch. {}",
                     status.code == dht::Errc::invalid_argument ? "ERR" : "TRYAGAIN", status.message);
}

}  // namespace

bool KeyspaceNotifier::add(const dht::pubsub::Topic& topic, const std::shared_ptr<dht::pubsub::Inbox>& inbox,
                           access::Account& account) {
  const std::vector<KeyRange> ranges = key_ranges_of(topic, account.token().prefix);
  if (ranges.empty()) {
    require_ordinary_topic(topic);
    return false;
  }
  if (topic.name.size() > dht::pubsub::kMaxChannelBytes) throw CommandError(message_error_text(dht::Errc::too_large));
  const auto is_new = [this](const KeyRange& range) { return !watches_.contains(range); };
  if (std::cmp_greater(std::ssize(watches_) + std::ranges::count_if(ranges, is_new), kMostWatches)) {
    throw CommandError(
        fmt::format("ERR nothing was subscribed, because a connection gets the keyspace notifications of at most {} "
                    "keys or key prefixes. Use one pattern for many keys.",
                    kMostWatches));
  }
  inbox_ = inbox;
  topics_.emplace(topic, ranges);
  topic_bytes_ += bytes_of_topic(topic, ranges.size());
  for (const KeyRange& range : ranges) {
    const std::error_code error = watch_of(range, account).topics().add(inbox, {&topic, 1});
    DHT_ASSERT(!error);
  }
  return true;
}

/// For a topic without ranges. Throws CommandError if it is meant for notifications.
void KeyspaceNotifier::require_ordinary_topic(const dht::pubsub::Topic& topic) {
  if (!key_ranges_of(topic, {}).empty()) {
    host_.login().log_refusal(access::RefusalReason::prefix, "a subscription to keyspace notifications");
    throw CommandError(fmt::format("NOPERM nothing was subscribed: the keys of '{}' are outside the token's prefix.",
                                   excerpt_of(topic.name)));
  }
  if (!is_only_for_notifications(topic)) return;
  host_.log_refusal("a subscription to keyspace notifications that dhtd does not send; see pubsub.md");
  throw CommandError(fmt::format(
      "ERR nothing was subscribed, because dhtd sends no notification to '{}'. It has the channels __keyspace@N__:KEY "
      "and __keyevent@N__:EVENT, for the databases 0 to 15 and the events of its commands, which pubsub.md lists. "
      "No other event is sent, and a wildcard needs PSUBSCRIBE.",
      excerpt_of(topic.name)));
}

KeyspaceWatch& KeyspaceNotifier::watch_of(const KeyRange& range, access::Account& account) {
  std::shared_ptr<KeyspaceWatch>& watch = watches_[range];
  if (watch) return *watch;
  watch = std::make_shared<KeyspaceWatch>(host_, account, range, service_.deadline());
  watch_bytes_ = kWatchOverheadBytes + service_.admin.map()->partitions.size() * sizeof(dht::ChangeStamp);
  unsynced_.insert(range);
  return *watch;
}

void KeyspaceNotifier::confirm(ConfirmHandler handler) {
  if (unsynced_.empty()) return handler({});
  on_confirmed_ = std::move(handler);
  for (const KeyRange& range : unsynced_) {
    watches_.at(range)->start({.on_synced = [this, range] { on_synced(range); },
                               .on_end = [this, range](const dht::Status& status) { on_end(range, status); }});
  }
}

void KeyspaceNotifier::on_synced(const KeyRange& range) {
  unsynced_.erase(range);
  if (unsynced_.empty()) answer({});
}

void KeyspaceNotifier::on_end(const KeyRange& range, const dht::Status& status) {
  if (unsynced_.contains(range)) return answer(watch_refusal_text(status, service_.admin));
  if (status.code != dht::Errc::stopped) {
    host_.log_refusal("closed, because the watch for its keyspace notifications has ended: " +
                      (status.message.empty() ? status.code.message() : status.message));
  }
  dht::pubsub::Effects effects;
  inbox_->close(dht::Errc::message_gap, effects);
}

/// Only the first answer counts.
void KeyspaceNotifier::answer(std::string error) {
  if (ConfirmHandler handler = std::exchange(on_confirmed_, nullptr)) handler(std::move(error));
}

void KeyspaceNotifier::remove(const dht::pubsub::Topic& topic) {
  const auto removed = topics_.extract(topic);
  if (removed.empty()) return;
  topic_bytes_ -= bytes_of_topic(topic, removed.mapped().size());
  for (const KeyRange& range : removed.mapped()) {
    dht::pubsub::SubscriberTable& sharing = watches_.at(range)->topics();
    sharing.remove(*inbox_, {&topic, 1});
    if (!sharing.empty()) continue;
    watches_.erase(range);
    unsynced_.erase(range);
  }
  if (topics_.empty()) inbox_.reset();
}

void KeyspaceNotifier::clear() noexcept {
  inbox_.reset();
  topics_.clear();
  watches_.clear();
  unsynced_.clear();
  on_confirmed_ = nullptr;
  topic_bytes_ = 0;
}

}  // namespace dhtd::redis
