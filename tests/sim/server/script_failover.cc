#include "script_failover.h"

#include <algorithm>

#include <dht/partitioner.h>

#include "banks.h"
#include "forms.h"

namespace sim::server {
namespace {

constexpr std::size_t kCallers = 4;
constexpr const char* kCountsTwice =
    "redis.call('incr', KEYS[1]) return {redis.call('incr', KEYS[2]), string.rep('x', ARGV[1])}";

}  // namespace

ScriptFailover::ScriptFailover(Fleet& fleet, Observations& seen, std::uint64_t seed)
    : fleet_(fleet),
      seen_(seen),
      dice_(seed),
      key_(fmt::format("{{failover{}}}", dice_.below(1000))),
      planned_(fleet.cluster().timeline()) {
  seen.coverage["script_failover"] = 0;
}

void ScriptFailover::start() {
  std::vector<std::size_t> others = fleet_.running();
  const dht::ClusterMapPtr map = fleet_.cluster().node(others.front()).map();
  const dht::PartitionRecord& partition =
      map->partitions[dht::HashSlotPartitioner().partition_of(key_, map->settings.partitions)];
  if (map->voters.size() < 3 || partition.backups.empty()) return;
  const auto is_primary = [&](std::size_t place) { return fleet_.cluster().node(place).id() == partition.primary; };
  const std::size_t primary = *std::ranges::find_if(others, is_primary);
  std::erase(others, primary);
  is_calling_ = true;
  for (std::size_t i = 0; i < kCallers; ++i) {
    const std::size_t home = dice_.pick(others);
    Client& client = clients_.emplace_back(fleet_, seen_, Protocol::redis, dice_.roll(), home);
    Client& probe = clients_.emplace_back(fleet_, seen_, Protocol::redis, dice_.roll(), home);
    call(callers_.emplace_back(client, probe, fmt::format("{}caller{}", dice_.percent(70) ? key_ : "", i)));
  }
  const Duration latest = 20ms + *fleet_.setting().node.lease / 10;
  planned_.after(dice_.between(latest / 4, latest), [this, primary] { crash(primary); });
}

void ScriptFailover::call(Caller& caller) {
  const std::size_t padding = dice_.percent(30) ? 3000 : 1;
  const auto on_reply = [this, &caller, padding](const Reply& reply) {
    caller.last_fate = caller.client.fate_of(reply.front());
    if (caller.last_fate != Fate::applied) {
      caller.failure = reply.front();
      return judge(caller);
    }
    ++caller.acknowledged;
    if (number_in(reply.front().text) != caller.acknowledged || reply.back().text != std::string(padding, 'x')) {
      seen_.wrong("applied once",
                  fmt::format("script {} on {} gets the count {} and {} of {} bytes", caller.acknowledged,
                              caller.counter, reply.front().text, reply.back().text.size(), padding));
    }
    if (is_calling_) call(caller);
  };
  caller.sent_at = now();
  caller.client.send(
      {.name = "a script on " + caller.counter,
       .bytes = redis_command({"EVAL", kCountsTwice, "2", key_, caller.counter, std::to_string(padding)}),
       .has_script = true,
       .on_reply = on_reply});
}

/// A probe writes in the partitions of the script, from the same node. The last quarter of the deadline is for the
/// question about the outcome, and for another run.
void ScriptFailover::crash(std::size_t primary) {
  is_calling_ = false;
  const Duration deadline = fleet_.deadline(Protocol::redis);
  if (!fleet_.crash_for(primary, deadline)) return;
  for (Caller& caller : callers_) {
    const std::string beside_counter = caller.counter.starts_with(key_) ? key_ : '{' + caller.counter + '}';
    const auto on_reply = [this, &caller, deadline](const Reply& items) {
      const auto is_applied = [&caller](const Item& item) { return caller.probe.fate_of(item) == Fate::applied; };
      caller.is_failover_in_time = std::ranges::all_of(items, is_applied) && now() < caller.sent_at + deadline * 3 / 4;
      if (caller.is_failover_in_time) seen_.reach("script_failover");
      judge(caller);
    };
    send_commands(caller.probe, Form::pipeline, {{"INCR", key_ + "probe"}, {"INCR", beside_counter + "probe"}}, {},
                  on_reply);
  }
}

void ScriptFailover::judge(const Caller& caller) {
  if (caller.last_fate == Fate::applied || !(caller.is_failover_in_time || is_calling_)) return;
  seen_.wrong("true replies", fmt::format("a script on {} gets {}", caller.counter, describe({caller.failure})));
}

bool ScriptFailover::is_idle() const {
  return !is_calling_ && std::ranges::all_of(clients_, [](const Client& client) { return client.unanswered() == 0; });
}

void ScriptFailover::check_counters() {
  for (const Caller& caller : callers_) {
    send_commands(caller.client, Form::pipeline, {{"GET", caller.counter}}, {}, [this, &caller](const Reply& reply) {
      if (caller.client.fate_of(reply.front()) != Fate::applied) return;
      const std::int64_t surplus = number_in(reply.front().text) - caller.acknowledged;
      if (surplus == 0 || (surplus == 1 && caller.last_fate == Fate::unknown)) return;
      seen_.wrong("applied once", fmt::format("{} ends as {} after {} acknowledged scripts", caller.counter,
                                              reply.front().text, caller.acknowledged));
    });
  }
}

void ScriptFailover::disconnect() { std::ranges::for_each(clients_, &Client::disconnect); }

}  // namespace sim::server
