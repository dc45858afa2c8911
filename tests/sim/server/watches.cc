#include "watches.h"

#include <utility>

#include "forms.h"

namespace sim::server {

Watches::Watches(Fleet& fleet, Observations& seen, std::uint64_t seed)
    : fleet_(fleet), seen_(seen), dice_(seed), planned_(fleet.cluster().timeline()) {
  seen.coverage.insert({{"watch_broken", 0}, {"watch_kept", 0}, {"watch_kept_after_crash", 0}});
}

void Watches::begin_race(const std::vector<Client*>& watchers, const std::vector<Client*>& rivals) {
  race_ = {.key = fmt::format("{{watched{}}}", ++races_), .clients = watchers, .rivals = rivals};
  if (dice_.percent(75)) return watch();
  race_.exists = true;
  unanswered_ = 1;
  send_commands(*rivals.front(), Form::pipeline, {{"SET", race_.key, "1"}}, {}, [this](const Reply& reply) {
    const bool is_set = race_.rivals.front()->fate_of(reply.front()) == Fate::applied;
    end_request(is_set ? &Watches::watch : nullptr);
  });
}

void Watches::end_request(void (Watches::*next_stage)()) {
  --unanswered_;
  if (unanswered_ == 0 && next_stage != nullptr) (this->*next_stage)();
}

void Watches::watch() {
  unanswered_ = race_.clients.size();
  race_.crashes_before = fleet_.crashes();
  for (Client* const client : race_.clients) {
    // UNWATCH ends what a failed WATCH of an earlier race has left.
    client->send({.name = "WATCH " + race_.key,
                  .bytes = redis_command({"UNWATCH"}) + redis_command({"WATCH", race_.key}),
                  .preamble = {"OK"},
                  .on_reply = [this, client](const Reply& reply) {
                    if (client->fate_of(reply.front()) == Fate::applied)
                      race_.watchers.push_back({client, client->generation()});
                    end_request(&Watches::disturb);
                  }});
  }
}

/// Each list leaves the key as it was, unless a pipeline fails in the middle.
std::vector<Words> Watches::draw_change() {
  const std::string& key = race_.key;
  if (race_.exists) return {{"DEL", key}, {"SET", key, "1"}};
  return dice_.pick<std::vector<Words>>({{{"SET", key, "1"}, {"DEL", key}},
                                         {{"INCR", key}, {"DEL", key}},
                                         {{"INCRBYFLOAT", key, "1"}, {"DEL", key}},
                                         {{"SET", key, "1"}, {"RENAME", key, key + "moved"}}});
}

/// A write that leaves the key alone, and then erases in its partition.
std::vector<Words> Watches::draw_other_work() {
  std::vector<Words> commands{race_.exists ? Words{"SETNX", race_.key, "2"} : Words{"DEL", race_.key}};
  for (std::size_t left = 1 + dice_.below(12); left > 0; --left) {
    const std::string neighbour = race_.key + std::to_string(dice_.below(1000));
    commands.push_back({"SET", neighbour, "1"});
    commands.push_back({"DEL", neighbour});
  }
  return commands;
}

void Watches::disturb() {
  unanswered_ = race_.rivals.size();
  for (Client* const rival : race_.rivals) {
    const bool changes = dice_.percent(30);
    const auto on_reply = [this, rival, changes](const Reply& items) {
      for (const Item& item : items) {
        const Fate fate = fate_of_change(*rival, item);
        race_.has_changed |= changes && fate == Fate::applied;
        race_.may_have_changed |= changes && fate != Fate::refused;
      }
      end_request(&Watches::wait);
    };
    const std::vector<Words> commands = changes ? draw_change() : draw_other_work();
    send_commands(*rival, kForms[dice_.below(kForms.size())], commands, {race_.key}, on_reply);
  }
}

/// Some waits are long enough for a failover.
void Watches::wait() {
  unanswered_ = 1;
  const Duration longest = 3 * *fleet_.setting().node.lease;
  planned_.after(dice_.percent(25) ? dice_.between(0s, longest) : 0s, [this] { end_request(&Watches::execute); });
}

void Watches::execute() {
  unanswered_ = race_.watchers.size();
  for (const Watcher& watcher : race_.watchers) {
    const std::string target = dice_.percent(50) ? race_.key + "copy" : fmt::format("copy{}", races_);
    const Words command{dice_.percent(70) ? "INCRBY" : "INCRBYFLOAT", target, "1"};
    const auto on_reply = [this, watcher](const Reply& reply) {
      if (watcher.client->generation() == watcher.generation) judge(*watcher.client, reply.front());
      end_request(nullptr);
    };
    send_commands(*watcher.client, dice_.percent(70) ? Form::multi : Form::script_in_multi, {command}, {target},
                  on_reply);
  }
}

void Watches::judge(Client& client, const Item& reply) {
  if (reply.text == kAborted) {
    if (!race_.may_have_changed) seen_.wrong("exact WATCH", "EXEC answers null without a change of " + race_.key);
    return seen_.reach("watch_broken");
  }
  if (client.fate_of(reply) != Fate::applied) return;
  if (race_.has_changed) seen_.wrong("exact WATCH", "EXEC misses a change of " + race_.key);
  seen_.reach(fleet_.crashes() > race_.crashes_before ? "watch_kept_after_crash" : "watch_kept");
}

}  // namespace sim::server
