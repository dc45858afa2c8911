// The commands of pub/sub. The sharded forms only have channels of their own: every node takes every channel.

#include <string>
#include <utility>
#include <vector>

#include "redis/command_table.h"
#include "redis/notifications/keyspace_channels.h"
#include "redis/protocol/error_texts.h"
#include "redis/topology/sentinel_port.h"

namespace dhtd::redis {
namespace {

using dht::pubsub::SubscriberCounts;

// Subscribing.

constexpr const char* kNoKeysAtSentinel =
    "ERR nothing was subscribed, because this port is only a Sentinel, and has no keyspace notifications. Subscribe at "
    "the master, or at --port of any node.";

SlotUse runs_alone(const CommandCall& /*call*/) { return SlotUse::several(); }

void refuse_inside_multi(const CommandCall& call) {
  if (!call.client.queued) return;
  call.client.queued = QueuedCommands{.has_error = true};
  throw CommandError("ERR Command not allowed inside a transaction");
}

template <TopicKind kKind>
bool subscribe(const CommandCall& call, Replier& replier) {
  refuse_inside_multi(call);
  const Arguments names = call.arguments.subspan(1);
  const bool is_sentinel = call.client.view == View::sentinel;
  std::size_t bytes = call.subscriber.held_bytes();
  for (const std::string_view name : names) {
    const Topic topic{kKind, std::string(name)};
    bytes += topic.memory_bytes();
    if (is_sentinel && may_get_notifications(topic)) throw CommandError(kNoKeysAtSentinel);
    if (!is_sentinel) call.service.unsupported.note_subscription(name);
  }
  if (!call.host.memory().try_keep(bytes)) throw CommandError(error_text(dht::Errc::overloaded));
  auto broker =
      is_sentinel ? call.service.sentinel_port->channels().broker(call.account.revocation()) : call.account.broker();
  call.subscriber.subscribe(call.command.name, kKind, names, std::move(broker), call.account, call.service.deadline(),
                            std::move(replier));
  return true;
}

template <TopicKind kKind>
bool unsubscribe(const CommandCall& call, Replier& replier) {
  refuse_inside_multi(call);
  call.subscriber.unsubscribe(call.command.name, kKind, call.arguments.subspan(1), std::move(replier));
  return true;
}

// Publishing.

SlotUse follows_writes(const CommandCall& /*call*/) { return SlotUse::after_all(); }

template <TopicKind kKind>
void publish(const CommandCall& call, ReplyHandler handler) {
  call.account.broker()->publish(
      {kKind, std::string(call[1]), std::string(call[2])}, call.service.deadline(),
      [handler = std::move(handler)](std::error_code error, std::uint64_t receivers) mutable {
        std::string reply;
        ReplyWriter out(reply, RespVersion::two);
        error ? out.error(message_error_text(error)) : out.integer(receivers);
        handler(std::move(reply));
      });
}

// Counting.

/// Calls `write` with a ReplyWriter and the counts. A cluster client asks every node, and adds the answers up.
template <typename Write>
void count_subscribers(const CommandCall& call, dht::pubsub::TopicQuery query, ReplyHandler handler, Write write) {
  query.only_own = call.client.view == View::cluster || (!query.wants_all && query.names.empty());
  call.account.broker()->count(
      std::move(query), call.service.deadline(),
      [write = std::move(write), handler = std::move(handler)](std::error_code error, SubscriberCounts counts) mutable {
        if (error) return handler(error_reply(message_error_text(error)));
        std::string reply;
        ReplyWriter out(reply, RespVersion::two);
        write(out, counts);
        handler(std::move(reply));
      });
}

template <TopicKind kKind>
void list_channels(const CommandCall& call, ReplyHandler handler) try {
  if (call.size() > 3) throw wrong_number_of_arguments(call.command.name);
  auto write = [pattern = to_pattern(call.size() == 3 ? call[2] : "*")](ReplyWriter& out, SubscriberCounts& counts) {
    std::erase_if(counts, [&pattern](const auto& item) { return !pattern.matches(item.first); });
    out.array(counts.size());
    for (const auto& [channel, count] : counts)
      out.bulk(channel);
  };
  count_subscribers(call, {kKind, true}, std::exchange(handler, nullptr), std::move(write));
} catch (const CommandError& error) {
  handler(error_reply(error.what()));
}

template <TopicKind kKind>
void count_by_channel(const CommandCall& call, ReplyHandler handler) {
  const std::vector<std::string> names(call.arguments.begin() + 2, call.arguments.end());
  count_subscribers(call, {kKind, false, names}, std::move(handler),
                    [names](ReplyWriter& out, SubscriberCounts& counts) {
                      out.array(2 * names.size());
                      for (const std::string& name : names)
                        out.bulk(name).integer(counts[name]);
                    });
}

void count_patterns(const CommandCall& call, ReplyHandler handler) {
  count_subscribers(call, {TopicKind::pattern, true}, std::move(handler),
                    [](ReplyWriter& out, const SubscriberCounts& counts) { out.integer(counts.size()); });
}

constexpr Command subscription_command(std::string_view name, int arity, bool (*run)(const CommandCall&, Replier&),
                                       KeyPositions keys = {}) {
  return {.name = name,
          .arity = arity,
          .keys = keys,
          .run = run,
          .slots = runs_alone,
          .is_never_queued = true,
          .is_for_subscribers = true};
}

constexpr Command broker_command(std::string_view name, int arity,
                                 void (*call_broker)(const CommandCall&, ReplyHandler),
                                 access::Role role = access::Role::read, KeyPositions keys = {}) {
  return {.name = name,
          .arity = arity,
          .keys = keys,
          .call_broker = call_broker,
          .slots = follows_writes,
          .least_role = role};
}

constexpr Command kPubSubCommands[] = {
    subscription_command("psubscribe", -2, subscribe<TopicKind::pattern>),
    subscription_command("punsubscribe", -1, unsubscribe<TopicKind::pattern>),
    subscription_command("ssubscribe", -2, subscribe<TopicKind::shard_channel>, kOnlyKeys),
    subscription_command("subscribe", -2, subscribe<TopicKind::channel>),
    subscription_command("sunsubscribe", -1, unsubscribe<TopicKind::shard_channel>, kOnlyKeys),
    subscription_command("unsubscribe", -1, unsubscribe<TopicKind::channel>),
    broker_command("publish", 3, publish<TopicKind::channel>, access::Role::write),
    broker_command("spublish", 3, publish<TopicKind::shard_channel>, access::Role::write, kOneKey),
    {.name = "pubsub", .arity = -2},
    broker_command("pubsub|channels", -2, list_channels<TopicKind::channel>),
    broker_command("pubsub|numpat", 2, count_patterns),
    broker_command("pubsub|numsub", -2, count_by_channel<TopicKind::channel>),
    broker_command("pubsub|shardchannels", -2, list_channels<TopicKind::shard_channel>),
    broker_command("pubsub|shardnumsub", -2, count_by_channel<TopicKind::shard_channel>),
};

}  // namespace

std::span<const Command> pubsub_commands() { return kPubSubCommands; }

}  // namespace dhtd::redis
