#include "contest.h"

#include <algorithm>

#include "banks.h"

namespace sim::server {
namespace {

constexpr const char* kContestedKey = "{contested}";
constexpr std::size_t kPlainRunners = 2;
constexpr std::size_t kRunners = 6;
constexpr std::size_t kRepliesOfRunner = 4;
/// A runner makes at most two calls in a round trip. So this leaves dozens of round trips for one call, which needs
/// three attempts and the commits of the older ones.
constexpr std::size_t kMostOvertakes = 100 * kRunners;

}  // namespace

Contest::Contest(Fleet& fleet, Observations& seen, std::uint64_t seed)
    : fleet_(fleet), seen_(seen), dice_(seed), planned_(fleet.cluster().timeline()) {}

void Contest::start(bool has_subscriber) {
  if (has_subscriber) return subscribe();
  start_runners(/*has_only_scripts=*/false);
}

void Contest::subscribe() {
  is_subscribing_ = true;
  Client& client = clients_.emplace_back(fleet_, seen_, Protocol::redis, dice_.roll(), std::nullopt);
  client.take_messages([](const std::string& /*channel*/, const std::string& /*event*/) {});
  const auto on_reply = [this, &client](const Reply& reply) {
    is_subscribing_ = false;
    if (client.fate_of(reply.front()) == Fate::applied) start_runners(/*has_only_scripts=*/true);
  };
  client.send({.name = "PSUBSCRIBE",
               .bytes = redis_command({"PSUBSCRIBE", fmt::format("__keyspace@0__:{}*", kContestedKey)}),
               .deadlines = 2,
               .on_reply = on_reply});
}

/// `has_only_scripts`: all but the plain runners send scripts in one slot, so that these share their rounds.
void Contest::start_runners(bool has_only_scripts) {
  for (std::size_t i = 0; i < kRunners; ++i) {
    Client& client = clients_.emplace_back(fleet_, seen_, Protocol::redis, dice_.roll(), std::nullopt);
    Form form = Form::pipeline;
    if (i >= kPlainRunners) form = has_only_scripts ? Form::script : kForms[1 + dice_.below(kForms.size() - 1)];
    const std::string own_key =
        fmt::format("{}runner{}", has_only_scripts || dice_.percent(30) ? kContestedKey : "", i);
    const bool has_own_key = form != Form::pipeline && dice_.percent(70);
    call(runners_.emplace_back(client, form, form == Form::multi ? "INCRBYFLOAT" : "INCRBY",
                               has_own_key ? own_key : ""));
  }
}

void Contest::call(Runner& runner) {
  runner.has_stopped = std::ranges::all_of(runners_, [](const Runner& one) { return one.replies >= kRepliesOfRunner; });
  if (runner.has_stopped) return;
  Words keys{kContestedKey};
  if (!runner.own_key.empty()) keys.insert(keys.begin(), runner.own_key);
  std::vector<Words> commands;
  for (const std::string& key : keys)
    commands.push_back({runner.command, key, "1"});
  send_commands(runner.client, runner.form, commands, keys,
                [this, &runner, before = replies_](const Reply& items) { take(runner, items, before); });
}

void Contest::take(Runner& runner, const Reply& items, std::size_t replies_before) {
  const std::size_t overtakes = replies_ - replies_before;
  // The Admission takes a new connection for a heavy one, and paces it under write pressure. Its call must succeed.
  const bool is_paced = runner.replies == 0 && fleet_.has_lasting_pressure();
  if (items.back().is_error || (overtakes > kMostOvertakes && !is_paced)) {
    return seen_.stall("no starvation",
                       fmt::format("a call gets {} after {} calls of other clients", describe(items), overtakes));
  }
  ++replies_;
  ++runner.replies;
  const auto count = static_cast<std::size_t>(number_in(items.back().text));
  if (count <= replies_before || count >= replies_ + kRunners) {
    seen_.wrong("linearizable",
                fmt::format("the shared key counts {} between the replies {} and {}", count, replies_before, replies_));
  }
  const Duration latency = std::max<Duration>(fleet_.setting().network.latency_max, 1ms);
  planned_.after(dice_.between(latency / 2, latency), [this, &runner] { call(runner); });
}

bool Contest::is_over() const { return !is_subscribing_ && std::ranges::all_of(runners_, &Runner::has_stopped); }

void Contest::disconnect() { std::ranges::for_each(clients_, &Client::disconnect); }

}  // namespace sim::server
