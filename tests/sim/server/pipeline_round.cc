#include "pipeline_round.h"

#include <algorithm>
#include <utility>

#include "forms.h"

namespace sim::server {
namespace {

constexpr const char* kOrderedConnections = "ordered connections";
constexpr std::size_t kLongestOtherPipeline = 24;
constexpr std::size_t kLargePadding = 100'000;

/// The name omits the padding of values.
Request command_request(const Words& words) {
  Request request{.name = "", .bytes = redis_command(words)};
  for (const std::string& word : words)
    request.name += (request.name.empty() ? "" : " ") + word.substr(0, word.find(':'));
  return request;
}

Request script_request(const char* eval, const Words& keys, const Words& command) {
  Words words{eval, "return redis.call(unpack(ARGV))", std::to_string(keys.size())};
  words.append_range(keys);
  words.append_range(command);
  return {.name = fmt::format("{} of {}", eval, command_request(command).name),
          .bytes = redis_command(words),
          .has_script = true};
}

Request exec_request(const Words& command) {
  Request request = transaction_of({command});
  request.name = "EXEC of " + command_request(command).name;
  return request;
}

Request key_request(const Client& client, const std::string& method, const std::string& key, const std::string& value) {
  std::string target = method + " /kv/";
  for (const char letter : key)
    target += letter == '{' ? "%7B" : letter == '}' ? "%7D" : std::string(1, letter);
  return {.name = fmt::format("{} /kv/{}", method, key), .bytes = http_request(target, client.token(), value)};
}

}  // namespace

PipelineRound::PipelineRound(Observations& seen, const std::vector<Client*>& clients, Shape shape, Words locks,
                             std::uint64_t seed)
    : seen_(seen), shape_(std::move(shape)), locks_(std::move(locks)), dice_(seed) {
  for (Client* const client : clients) {
    const std::size_t length = pipelines_.empty() ? shape_.length : std::min(shape_.length, kLongestOtherPipeline);
    plan_writes(pipelines_.emplace_back(*client), length);
  }
  for (Pipeline& pipeline : pipelines_)
    plan_reads(pipeline);
}

void PipelineRound::plan_writes(Pipeline& pipeline, std::size_t length) {
  const std::size_t certain_write = dice_.below(length);
  for (std::size_t position = 0; position < length; ++position) {
    Step step{.writes = position == certain_write || dice_.percent(shape_.write_percent)};
    step.is_plain = dice_.percent(shape_.plain_percent);
    if (step.writes) step.keys.push_back(draw_written_key(pipeline));
    if (step.writes && step.keys.front()->type == Type::string && draws_second_key(step))
      step.keys.push_back(&keys_.emplace_back(fmt::format("{}-{}", shape_.name, keys_.size())));
    pipeline.steps.push_back(std::move(step));
  }
}

PipelineRound::Key* PipelineRound::draw_written_key(const Pipeline& pipeline) {
  if (!pipeline.steps.empty() && dice_.percent(25)) {
    const Step& earlier = dice_.pick(pipeline.steps);
    if (earlier.writes && earlier.keys.front()->type != Type::lock) return earlier.keys.front();
  }
  if (!locks_.empty() && dice_.percent(20)) {
    Key& lock = keys_.emplace_back(locks_.back(), Type::lock);
    locks_.pop_back();
    return &lock;
  }
  const std::string prefix = dice_.percent(15) ? '{' + shape_.name + '}' : shape_.name;
  const bool is_hash = pipeline.client.protocol() == Protocol::redis && dice_.percent(20);
  return &keys_.emplace_back(fmt::format("{}-{}", prefix, keys_.size()), is_hash ? Type::hash : Type::string);
}

void PipelineRound::plan_reads(Pipeline& pipeline) {
  for (std::size_t position = 0; position < pipeline.steps.size(); ++position) {
    Step& step = pipeline.steps[position];
    if (step.writes) continue;
    step.keys.push_back(draw_read_key(pipeline, position));
    if (draws_second_key(step)) step.keys.push_back(draw_read_key(pipeline, position));
    if (step.keys.front()->type == Type::hash || step.keys.back()->type == Type::hash) step.keys.resize(1);
  }
}

/// The search widens until it ends, at the latest with a write of the reader itself.
PipelineRound::Key* PipelineRound::draw_read_key(const Pipeline& reader, std::size_t position) {
  for (std::size_t distance = 2;; ++distance) {
    const std::vector<Step>& steps = (shape_.shares_keys ? dice_.pick(pipelines_) : reader).steps;
    const std::size_t last = std::min(position + distance, steps.size() - 1);
    const Step& step = steps[last - dice_.below(std::min(last, 2 * distance) + 1)];
    if (!step.writes) continue;
    Key* const key = dice_.pick(step.keys);
    if (key->type != Type::hash || reader.client.protocol() == Protocol::redis) return key;
  }
}

std::string PipelineRound::next_value(const Key& key) {
  const std::size_t padding = shape_.has_large_values ? dice_.below(kLargePadding) : 0;
  return fmt::format("{}:{}", key.writes.size() + 1, std::string(padding, 'x'));
}

Request PipelineRound::draw_write(const Client& client, const Step& step) {
  const Key& key = *step.keys.front();
  const Key& second = *step.keys.back();
  const std::string value = next_value(key);
  if (client.protocol() == Protocol::http) {
    if (key.type == Type::lock) return key_request(client, "DELETE", key.name, "");
    if (step.keys.size() == 1) return key_request(client, "PUT", key.name, value);
    std::string body;
    for (const Key* const one : step.keys)
      body += fmt::format(R"({{"op":"put","key":"{}","value":"{}"}})", one->name, next_value(*one)) + '\n';
    return {.name = fmt::format("a batch that puts {} and {}", key.name, second.name),
            .bytes = http_request("POST /batch?atomic", client.token(), body)};
  }
  Words command{"SET", key.name, value};
  if (dice_.percent(20)) command.insert(command.end(), {"EX", "86400"});
  if (key.type == Type::hash) command = {"HSET", key.name, "field", value};
  if (key.type == Type::lock) command = {"DEL", key.name};
  if (step.keys.size() > 1) command = {"MSET", key.name, value, second.name, next_value(second)};
  if (step.is_plain || dice_.percent(40)) return command_request(command);
  return dice_.percent(50) ? exec_request(command) : script_request("EVAL", {key.name, second.name}, command);
}

Request PipelineRound::draw_read(const Client& client, const Step& step) {
  const Key& key = *step.keys.front();
  const Key& second = *step.keys.back();
  if (client.protocol() == Protocol::http) {
    if (step.keys.size() == 1) return key_request(client, "GET", key.name, "");
    std::string body;
    for (const Key* const one : step.keys)
      body += fmt::format(R"({{"op":"get","key":"{}"}})", one->name) + '\n';
    return {.name = fmt::format("a batch that gets {} and {}", key.name, second.name),
            .bytes = http_request("POST /batch?atomic", client.token(), body)};
  }
  const bool is_hash = key.type == Type::hash;
  Words command = is_hash ? Words{"HGET", key.name, "field"} : Words{"GET", key.name};
  if (step.is_plain) return command_request(command);
  if (dice_.percent(50)) command = {dice_.pick<std::string>({"EXISTS", "TTL", is_hash ? "HGETALL" : "MGET"}), key.name};
  if (step.keys.size() > 1) command = {"MGET", key.name, second.name};
  if (dice_.percent(60)) return command_request(command);
  if (dice_.percent(50)) return exec_request(command);
  return script_request(dice_.percent(50) ? "EVAL" : "EVAL_RO", {key.name, second.name}, command);
}

bool PipelineRound::send(std::size_t count) {
  bool has_more = false;
  for (Pipeline& pipeline : pipelines_) {
    const std::size_t end = std::min(pipeline.sent + count, pipeline.steps.size());
    for (; pipeline.sent < end; ++pipeline.sent)
      send_step(pipeline.client, pipeline.steps[pipeline.sent]);
    has_more = has_more || end < pipeline.steps.size();
  }
  return has_more;
}

void PipelineRound::read_all(Client& reader) {
  for (Key& key : keys_)
    send_step(reader, {.is_plain = true, .keys = {&key}});
}

void PipelineRound::send_step(Client& client, const Step& step) {
  Request request = step.writes ? draw_write(client, step) : draw_read(client, step);
  const bool is_eval = request.has_script && !request.name.starts_with("EVAL_RO");
  const OrderHistory::Index index = history_.add(client, request.name, step.writes, is_eval);
  if (step.writes) {
    for (Key* const key : step.keys)
      key->writes.push_back(index);
  }
  request.on_reply = [this, &client, index, step](const Reply& reply) {
    --unanswered_;
    const Fate fate = client.fate_of(reply.front());
    history_.note_reply(index, fate);
    if (fate == Fate::applied && !step.writes) note_sights(index, step, reply);
  };
  ++unanswered_;
  client.send(std::move(request));
}

/// Only a value has a colon. Any other reply is empty, or that of EXISTS or TTL.
void PipelineRound::note_sights(OrderHistory::Index read, const Step& step, const Reply& reply) {
  for (std::size_t i = 0; i < step.keys.size(); ++i) {
    const std::string& text = reply.at(reply.size() - step.keys.size() + i).text;
    const bool is_absent = text.empty() || text == "0" || text == "-2";
    sights_.push_back({read, step.keys[i], !is_absent, text.contains(':') ? std::stoul(text) : 0});
  }
}

void PipelineRound::add_constraints(const Sight& sight) {
  const std::vector<OrderHistory::Index>& writes = sight.key->writes;
  std::size_t last_seen = sight.value;  // counts from 1
  if (sight.key->type == Type::lock) {
    last_seen = sight.exists ? 0 : 1;
  } else if (sight.exists && sight.value == 0) {
    if (writes.size() == 1 || history_.fate_of(writes[0]) == Fate::applied) history_.note_seen(sight.read, writes[0]);
    return;
  }
  if (last_seen > writes.size())
    return seen_.wrong("answered in order", "nobody has written the value of " + sight.key->name);
  if (last_seen > 0) {
    history_.note_seen(sight.read, writes[last_seen - 1]);
    // That write may have taken effect after the later ones.
    if (history_.fate_of(writes[last_seen - 1]) != Fate::applied) return;
  }
  for (std::size_t later = last_seen; later < writes.size(); ++later)
    history_.note_missed(sight.read, writes[later]);
}

void PipelineRound::judge() {
  for (const Sight& sight : sights_)
    add_constraints(sight);
  seen_.findings.add("applied once", history_.find_seen_refusal());
  seen_.findings.add(kOrderedConnections, history_.find_cycle());
}

Words PipelineRound::settled_strings() const {
  const auto is_applied = [this](OrderHistory::Index write) { return history_.fate_of(write) == Fate::applied; };
  Words names;
  for (const Key& key : keys_) {
    if (key.type == Type::string && std::ranges::all_of(key.writes, is_applied)) names.push_back(key.name);
  }
  return names;
}

}  // namespace sim::server
