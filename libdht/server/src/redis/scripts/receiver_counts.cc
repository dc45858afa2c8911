#include "redis/scripts/receiver_counts.h"

#include <algorithm>
#include <chrono>
#include <stdexcept>
#include <utility>

#include "base/glob_pattern.h"

namespace dhtd::redis {
namespace {

using dht::pubsub::SubscriberCounts;
using dht::pubsub::TopicKind;
using dht::pubsub::TopicQuery;

/// A script may compute other channels in each attempt, for example from the time.
constexpr unsigned kMostCountingRounds = 3;
/// Short, because the other scripts of the hash slot wait, too.
constexpr std::chrono::milliseconds kCountingDeadline{250};

/// The pattern may come from another member.
bool pattern_covers(const std::string& pattern, const std::string& channel) try {
  // Compiling is slow, and the literal start rules out most patterns.
  return channel.starts_with(std::string_view(pattern).substr(0, pattern.find_first_of("*?[\\"))) &&
         dht::base::GlobPattern(pattern).matches(channel);
} catch (const std::invalid_argument&) {
  return false;
}

}  // namespace

std::uint64_t ReceiverCounts::count(const dht::pubsub::Message& message) {
  const dht::base::Lock lock(mutex_);
  SubscriberCounts& channels = counts_.at(static_cast<std::size_t>(message.kind));
  if (rounds_ < kMostCountingRounds && channels.try_emplace(message.channel).second) {
    auto query = std::ranges::find(unasked_, message.kind, &TopicQuery::kind);
    if (query == unasked_.end()) query = unasked_.insert(query, TopicQuery{.kind = message.kind});
    query->names.push_back(message.channel);
  }
  const auto known = channels.find(message.channel);
  std::uint64_t receivers = known != channels.end() ? known->second : 0;
  if (message.kind == TopicKind::shard_channel) return receivers;
  for (const auto& [pattern, subscribers] : counts_.at(static_cast<std::size_t>(TopicKind::pattern))) {
    if (pattern_covers(pattern, message.channel)) receivers += subscribers;
  }
  return receivers;
}

bool ReceiverCounts::ask_members(const std::shared_ptr<dht::pubsub::Broker>& broker) {
  std::vector<TopicQuery> queries;
  {
    const dht::base::Lock lock(mutex_);
    if (unasked_.empty()) return false;
    queries.swap(unasked_);
    if (rounds_++ == 0) queries.push_back({.kind = TopicKind::pattern, .wants_all = true});
    missing_answers_ += queries.size();
  }
  for (const TopicQuery& query : queries)
    ask(broker, query);
  return true;
}

/// A timeout comes with the counts of the members that have answered. After other errors this node's subscribers count.
void ReceiverCounts::ask(const std::shared_ptr<dht::pubsub::Broker>& broker, const TopicQuery& query) {
  broker->count(
      query, kCountingDeadline,
      [self = shared_from_this(), broker, own = query](std::error_code error, const SubscriberCounts& counts) mutable {
        if (!error || !counts.empty() || own.only_own) return self->take(own.kind, counts);
        own.only_own = true;
        self->ask(broker, own);
      });
}

void ReceiverCounts::take(TopicKind kind, const SubscriberCounts& counts) {
  dht::Function<void()> then;
  {
    const dht::base::Lock lock(mutex_);
    for (const auto& [name, subscribers] : counts)
      counts_.at(static_cast<std::size_t>(kind))[name] = subscribers;
    if (--missing_answers_ == 0) then = std::exchange(then_, nullptr);
  }
  if (then) then();
}

bool ReceiverCounts::is_waiting() const {
  const dht::base::Lock lock(mutex_);
  return missing_answers_ > 0;
}

void ReceiverCounts::when_answered(dht::Function<void()> then) {
  {
    const dht::base::Lock lock(mutex_);
    if (missing_answers_ > 0) {
      then_ = std::move(then);
      return;
    }
  }
  then();
}

}  // namespace dhtd::redis
