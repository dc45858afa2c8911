#include "pubsub/subscriber_table.h"

#include <stdexcept>
#include <utility>

#include <dht/error.h>

namespace dht::pubsub {

std::error_code SubscriberTable::add(const std::shared_ptr<Inbox>& inbox, std::span<const Topic> topics) try {
  for (const Topic& topic : topics) {
    if (topic.name.size() > kMaxChannelBytes) return Errc::too_large;
    Topics& known = topics_of(topic.kind);
    if (topic.kind == TopicKind::pattern && !known.contains(topic.name)) {
      base::GlobPattern matcher(topic.name);
      Subscribers& added = known[topic.name];
      added.anchor = patterns_.add(matcher, &added);
      added.pattern = std::make_shared<const std::string>(topic.name);
      added.matcher = std::move(matcher);
    }
    known[topic.name].inboxes.push_back(inbox);
  }
  return {};
} catch (const std::invalid_argument&) {
  return Errc::invalid_argument;
}

void SubscriberTable::remove(const Inbox& inbox, std::span<const Topic> topics) {
  for (const Topic& topic : topics) {
    Topics& known = topics_of(topic.kind);
    const auto found = known.find(topic.name);
    if (found == known.end()) continue;
    std::erase_if(found->second.inboxes, [&inbox](const auto& one) { return one.get() == &inbox; });
    if (!found->second.inboxes.empty()) continue;
    if (found->second.matcher) patterns_.remove(found->second.anchor, &found->second);
    known.erase(found);
  }
}

std::uint64_t SubscriberTable::deliver(const std::shared_ptr<const Message>& message, Effects& effects) {
  std::uint64_t count = 0;
  const auto deliver_to = [&](const Subscribers& subscribers) {
    for (const std::shared_ptr<Inbox>& inbox : subscribers.inboxes) {
      if (inbox->add({message, subscribers.pattern, subscribers.inboxes.size()}, effects)) ++count;
    }
  };
  const Topics& channels = topics_of(message->kind);
  if (const auto found = channels.find(message->channel); found != channels.end()) deliver_to(found->second);
  if (message->kind == TopicKind::shard_channel || topics_of(TopicKind::pattern).empty()) return count;
  std::vector<const Subscribers*> matching = patterns_.candidates_for(message->channel);
  std::erase_if(matching,
                [&](const Subscribers* one) { return !one->matcher || !one->matcher->matches(message->channel); });
  std::ranges::sort(matching, {}, [](const Subscribers* one) -> const std::string& { return *one->pattern; });
  for (const Subscribers* const subscribers : matching)
    deliver_to(*subscribers);
  return count;
}

void SubscriberTable::close_all(std::error_code reason, Effects& effects) {
  patterns_ = {};
  for (const Topics& topics : std::exchange(topics_, {})) {
    for (const auto& [name, subscribers] : topics) {
      for (const std::shared_ptr<Inbox>& inbox : subscribers.inboxes)
        inbox->close(reason, effects);
    }
  }
}

SubscriberCounts SubscriberTable::count(const TopicQuery& query) const {
  const Topics& topics = topics_.at(static_cast<std::size_t>(query.kind));
  SubscriberCounts counts;
  for (const std::string& name : query.names) {
    if (const auto found = topics.find(name); found != topics.end()) counts[name] = found->second.inboxes.size();
  }
  if (!query.wants_all) return counts;
  for (const auto& [name, subscribers] : topics)
    counts[name] = subscribers.inboxes.size();
  return counts;
}

bool SubscriberTable::empty() const noexcept {
  return std::ranges::all_of(topics_, [](const Topics& topics) { return topics.empty(); });
}

}  // namespace dht::pubsub
