#include "trees.h"

#include <algorithm>
#include <array>
#include <utility>

#include "forms.h"

namespace sim::server {
namespace {

using dht::ValueType;
using dht::testing::simulation::kTreeKeys;
using dht::testing::simulation::TreeStep;

constexpr std::size_t kTreeClients = 3;
constexpr std::size_t kMostUnknownTreeOutcomes = 3;

/// The name of the command for a hash, a set and a sorted set.
const char* command_name(const TreeStep& step, std::array<const char*, 3> names) {
  return names.at(std::to_underlying(step.type) - 1U);
}

Words command_with_names(const TreeStep& step, const std::string& key) {
  const bool grows = step.kind == TreeStep::Kind::grow;
  Words words{grows ? command_name(step, {"HSET", "SADD", "ZADD"}) : command_name(step, {"HDEL", "SREM", "ZREM"}), key};
  for (const std::string& name : step.names) {
    if (grows && step.type == ValueType::sorted_set) words.push_back(std::to_string(step.number));
    words.push_back(name);
    if (grows && step.type == ValueType::hash) words.push_back(std::to_string(step.number));
  }
  return words;
}

Words command_of_tree_step(const TreeStep& step, const Words& keys) {
  using enum TreeStep::Kind;
  const std::string& key = keys.at(step.key);
  const std::string number = std::to_string(step.number);
  const bool has_scores = step.type == ValueType::sorted_set;
  switch (step.kind) {
    case read:
    case highest:
      if (has_scores) return {"ZRANGE", key, std::to_string(-step.number), "-1", "WITHSCORES"};
      return {step.type == ValueType::hash ? "HGETALL" : "SMEMBERS", key};
    case size:
      return {command_name(step, {"HLEN", "SCARD", "ZCARD"}), key};
    case find:
      return {command_name(step, {"HGET", "SISMEMBER", "ZSCORE"}), key, step.names.front()};
    case grow:
    case shrink:
      return command_with_names(step, key);
    case increment:
      if (has_scores) return {"ZINCRBY", key, number, step.names.front()};
      return {"HINCRBY", key, step.names.front(), number};
    case erase_scores:
      return {"ZREMRANGEBYSCORE", key, "-inf", number};
    case erase:
      return {"DEL", key};
    case expire:
      return {"PEXPIRE", key, number};
    case copy:
      return {"COPY", key, keys.at(static_cast<std::size_t>(step.number)), "REPLACE"};
    case replace:  // is not drawn for Redis
    case put_string:
      break;
  }
  return {"SET", key, std::string(dht::testing::simulation::kPlainString)};
}

/// `items` begins with the reply to the step. Only the last step has several items.
std::string answer_of_tree_step(const TreeStep& step, std::span<const Item> items) {
  const bool is_set = step.type == ValueType::set;
  if (step.kind == TreeStep::Kind::find && is_set) return items.front().text == "1" ? "0" : "";
  if (step.kind != TreeStep::Kind::read && step.kind != TreeStep::Kind::highest) return items.front().text;
  dht::testing::simulation::TreeElements elements;
  for (std::size_t i = 0; i < items.size() && !items[i].text.empty(); i += is_set ? 1 : 2)
    elements.emplace_back(items[i].text, is_set || i + 1 == items.size() ? "" : items[i + 1].text);
  return dht::testing::simulation::text_of(step.type, std::move(elements));
}

}  // namespace

Trees::Trees(Fleet& fleet, Observations& seen, std::uint64_t seed)
    : seen_(seen), dice_(seed), planned_(fleet.cluster().timeline()) {
  seen.coverage["collection_command"] = 0;
  seen.coverage["collection_script"] = 0;
  while (clients_.size() < kTreeClients)
    clients_.emplace_back(fleet, seen, Protocol::redis, dice_.roll(), std::nullopt);
}

void Trees::start() {
  planned_.after(dice_.any_scale(10ms, 400ms), [this] { start(); });
  if (is_idle()) send_batch();
}

void Trees::begin_round() {
  const bool has_long_names = dice_.percent(30);
  round_.emplace(Round{.draws{true, has_long_names, dice_.roll()}});
  ++rounds_;
  const bool has_one_slot = dice_.percent(40);
  for (std::size_t key = 0; key < kTreeKeys; ++key)
    round_->keys.push_back(fmt::format("{{tree{}-{}}}{}", rounds_, has_one_slot ? 0 : key % 2, key));
}

void Trees::send_batch() {
  if (!round_ || round_->order.unknown_outcomes() >= kMostUnknownTreeOutcomes) begin_round();
  const std::size_t count = dice_.between(1, kTreeClients);
  in_flight_ = count;
  for (std::size_t i = 0; i < count; ++i)
    send(clients_[i]);
}

void Trees::send(Client& client) {
  const TreeOperation operation = round_->draws.draw();
  std::vector<Words> commands;
  for (const TreeStep& step : operation.steps)
    commands.push_back(command_of_tree_step(step, round_->keys));
  // A pipeline is no transaction.
  const Form form = kForms.at(dice_.between(commands.size() == 1 ? 0 : 1, kForms.size() - 1));
  send_commands(client, form, commands, {round_->keys.at(operation.steps.front().key)},
                [this, &client, operation, form](const Reply& items) {
                  take(client, operation, items, form == Form::script || form == Form::script_in_multi);
                });
}

void Trees::take(Client& client, const TreeOperation& operation, const Reply& items, bool is_script) {
  const Fate fate = client.fate_of(items.front());
  if (std::ranges::any_of(items, [&](const Item& item) { return item.is_error != items.front().is_error; }))
    seen_.wrong("whole transactions", text_of(operation) + " gets " + describe(items));
  if (fate == Fate::applied) {
    std::vector<std::string> answers;
    for (std::size_t i = 0; i < operation.steps.size(); ++i)
      answers.push_back(answer_of_tree_step(operation.steps[i], std::span(items).subspan(i)));
    batch_.push_back({operation, dht::testing::simulation::join_answers(answers)});
    seen_.reach(is_script ? "collection_script" : "collection_command");
  } else if (fate == Fate::unknown) {
    batch_.push_back({operation});
  }
  if (--in_flight_ > 0) return;
  if (std::optional<std::string> reason = round_->order.observe(std::exchange(batch_, {})))
    seen_.wrong("exact collections", *std::move(reason));
}

void Trees::disconnect() { std::ranges::for_each(clients_, &Client::disconnect); }

}  // namespace sim::server
