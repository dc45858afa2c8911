#include "notifications.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "forms.h"

namespace sim::server {
namespace {

constexpr std::string_view kKeyspaceChannel = "__keyspace@0__:";
constexpr const char* kOwnNotifications = "own notifications";

int count_of(const std::map<std::string, int>& counts, const std::string& event) {
  return counts.contains(event) ? counts.at(event) : 0;
}

}  // namespace

Notifications::Notifications(Fleet& fleet, Observations& seen, std::uint64_t seed)
    : fleet_(fleet), seen_(seen), dice_(seed) {
  seen.coverage.insert({{"notified", 0}, {"notified_after_crash", 0}});
}

void Notifications::subscribe(Client& client) {
  const auto is_own = [&client](const Subscription& one) { return one.client == &client && one.is_open(); };
  if (client.unanswered() > 0 || std::ranges::any_of(subscriptions_, is_own)) return;
  client.take_messages([this, is_own](const std::string& channel, const std::string& event) {
    const auto own = std::ranges::find_if(subscriptions_, is_own);
    if (own == subscriptions_.end()) return seen_.wrong(kOwnNotifications, "no subscription has asked for " + channel);
    hear(*own, channel.substr(kKeyspaceChannel.size()), event);
  });
  const auto on_reply = [this, &client](const Reply& reply) {
    if (client.fate_of(reply.front()) != Fate::applied) return;
    subscriptions_.push_back({&client, client.generation(), fleet_.crashes()});
  };
  client.send({.name = "PSUBSCRIBE",
               .bytes = redis_command({"PSUBSCRIBE", fmt::format("{}heard*", kKeyspaceChannel)}),
               .deadlines = 2,
               .on_reply = on_reply});
}

/// Each value is a positive integer, so no command fails for its type, or replies 0 after a change.
Notifications::Change Notifications::draw_change(const std::string& key, const std::string& other) {
  return dice_.pick<Change>({{{"SET", key, "1"}, {{key, "set"}}},
                             {{"SET", key, "1", "EX", "86400"}, {{key, "set"}, {key, "expire"}}},
                             {{"MSET", key, "1", other, "1"}, {{key, "set"}, {other, "set"}}},
                             {{"INCR", key}, {{key, "incrby"}}},
                             {{"INCRBYFLOAT", key, "1"}, {{key, "incrbyfloat"}}},
                             {{"EXPIRE", key, "86400"}, {{key, "expire"}}},
                             {{"PERSIST", key}, {{key, "persist"}}},
                             {{"DEL", key}, {{key, "del"}}},
                             {{"RENAME", key, other}, {{key, "rename_from"}, {other, "rename_to"}}}});
}

void Notifications::begin_race(const std::vector<Client*>& clients) {
  const std::string stem =
      dice_.percent(50) ? fmt::format("heard{{{}}}", keys_.size()) : fmt::format("heard{}", keys_.size());
  const Words keys{stem + "a", stem + "b"};
  for (const std::string& name : keys) {
    Key& key = keys_[name];
    for (const Subscription& subscription : subscriptions_) {
      if (subscription.is_open()) key.heard.try_emplace(&subscription);
    }
  }
  const auto unanswered = std::make_shared<std::size_t>(clients.size());
  const auto end_race = [this, unanswered, keys, last = clients.front()] {
    if (--*unanswered > 0) return;
    for (const std::string& key : keys)
      send(*last, {{{"APPEND", key, "1"}, {{key, "append"}}}}, {key}, draw_form(), [] {});
  };
  // The first script has a round of its own, so only the later ones are merged.
  const bool has_only_scripts = dice_.percent(40);
  for (Client* const client : clients) {
    std::vector<Change> changes(1 + dice_.below(4));
    for (Change& change : changes) {
      const std::size_t first = dice_.below(2);
      change = draw_change(keys[first], keys[1 - first]);
    }
    send(*client, changes, dice_.percent(70) ? keys : Words{keys.front()},
         has_only_scripts ? Form::script : draw_form(), end_race);
  }
}

void Notifications::send(Client& client, const std::vector<Change>& changes, const Words& keys, Form form,
                         std::function<void()> then) {
  std::vector<Words> commands;
  for (const Change& change : changes) {
    commands.push_back(change.command);
    for (const auto& [key, event] : change.events)
      ++keys_.at(key).unrefused[event];
  }
  const auto on_reply = [this, &client, changes, then = std::move(then)](const Reply& items) {
    for (std::size_t i = 0; i < changes.size(); ++i) {
      const Fate fate = fate_of_change(client, items[i]);
      for (const auto& [key, event] : changes[i].events) {
        if (fate == Fate::applied) ++keys_.at(key).acknowledged[event];
        if (fate == Fate::refused) --keys_.at(key).unrefused[event];
      }
    }
    then();
  };
  send_commands(client, form, commands, keys, on_reply);
}

void Notifications::hear(const Subscription& subscription, const std::string& name, const std::string& event) {
  fleet_.trace().line("a subscriber hears {} of {}", event, name);
  Key& key = keys_.at(name);
  if (!key.heard.contains(&subscription)) return;
  Heard& heard = key.heard.at(&subscription);
  ++heard.counts[event];
  const bool removes = event == "del" || event == "rename_from";
  if (!heard.exists && (removes || event == "expire" || event == "persist"))
    seen_.wrong(kOwnNotifications, fmt::format("{} has the event {} while it is absent", name, event));
  heard.exists = !removes;
  std::string fault = surplus_in(name, heard.counts, key.unrefused);
  if (fault.empty() && event == "append") {
    fault = lack_in(name, heard.counts, key.acknowledged);
    seen_.reach(fleet_.crashes() > subscription.crashes_before ? "notified_after_crash" : "notified");
  }
  if (!fault.empty()) seen_.wrong(kOwnNotifications, fault);
}

std::string Notifications::lack_in(const std::string& key, const Counts& heard, const Counts& least) {
  for (const auto& [event, count] : least) {
    if (count_of(heard, event) < count)
      return fmt::format("an event is missing: {} has {} of {} events {}", key, count_of(heard, event), count, event);
  }
  return "";
}

std::string Notifications::surplus_in(const std::string& key, const Counts& heard, const Counts& most) {
  for (const auto& [event, count] : heard) {
    if (count > count_of(most, event))
      return fmt::format("an event has no cause: {} has {} events {}, not {}", key, count, event,
                         count_of(most, event));
  }
  return "";
}

std::string Notifications::missing() const {
  for (const auto& [name, key] : keys_) {
    for (const Subscription& subscription : subscriptions_) {
      if (!subscription.is_open() || !key.heard.contains(&subscription)) continue;
      const std::string lack = lack_in(name, key.heard.at(&subscription).counts, key.acknowledged);
      if (!lack.empty()) return lack;
    }
  }
  return "";
}

/// A refusal may have arrived after the event.
void Notifications::check_end() {
  for (const auto& [name, key] : keys_) {
    for (const Subscription& subscription : subscriptions_) {
      if (!key.heard.contains(&subscription)) continue;
      const std::string surplus = surplus_in(name, key.heard.at(&subscription).counts, key.unrefused);
      if (!surplus.empty()) seen_.wrong(kOwnNotifications, surplus);
    }
  }
}

}  // namespace sim::server
