#include "workload.h"

#include <algorithm>
#include <utility>

#include <dht/partitioner.h>

#include "forms.h"

namespace sim::server {

struct Workload::Kind {
  std::string_view name;
  Protocol protocol;
  void (Workload::*send)(const Call&);
  Script script = Script::none;
};

namespace {

constexpr std::size_t kLongestPipeline = 8;

Words incrby(const Addition& addition) { return {"INCRBY", addition.key, std::to_string(addition.amount)}; }

Words joined(Words first, const Words& rest) {
  first.append_range(rest);
  return first;
}

std::string add_line(const Addition& addition) {
  return fmt::format(R"({{"op":"add","key":"{}","add":{}}})", addition.key, addition.amount) + '\n';
}

Request request_of(std::string bytes) { return {.name = "", .bytes = std::move(bytes)}; }

bool is_own_error(const Item& item) { return item.is_error && item.text.find("half-way") != std::string::npos; }

/// Lua that makes the server stop a script.
constexpr const char* kStoppingCall = "for j = 0, 1024 do redis.call('publish', 'far', '') end ";

bool is_stop(const Item& item) { return item.text.starts_with("ERR the script was stopped"); }

}  // namespace

std::span<const Workload::Kind> Workload::kinds() {
  static constexpr Kind kKinds[] = {
      {"http_transfer", Protocol::http, &Workload::http_transfer},
      {"http_read", Protocol::http, &Workload::http_read},
      {"http_batch", Protocol::http, &Workload::http_batch},
      {"http_put", Protocol::http, &Workload::http_put},
      {"incrby", Protocol::redis, &Workload::increments},
      {"read", Protocol::redis, &Workload::redis_read},
      {"script_read", Protocol::redis, &Workload::redis_read, Script::goes_on},
      {"watch", Protocol::redis, &Workload::watch},
      {"script", Protocol::redis, &Workload::script, Script::goes_on},
      {"script_slow", Protocol::redis, &Workload::script, Script::is_slow},
      {"script_hidden_keys", Protocol::redis, &Workload::script, Script::has_hidden_keys},
      {"script_error", Protocol::redis, &Workload::script, Script::raises_error},
      {"script_stopped", Protocol::redis, &Workload::script, Script::is_stopped},
      {"multi", Protocol::redis, &Workload::multi},
      {"multi_two_slots", Protocol::redis, &Workload::multi_in_two_slots},
      {"multi_script", Protocol::redis, &Workload::multi, Script::goes_on},
      {"multi_script_slow", Protocol::redis, &Workload::multi, Script::is_slow},
      {"multi_script_hidden_keys", Protocol::redis, &Workload::multi, Script::has_hidden_keys},
      {"multi_script_error", Protocol::redis, &Workload::multi, Script::raises_error},
      {"multi_script_stopped", Protocol::redis, &Workload::multi, Script::is_stopped},
      {"mset_two_slots", Protocol::redis, &Workload::mset_in_two_slots},
      {"rename_in_slot", Protocol::redis, &Workload::rename_in_slot},
      {"rename_across_slots", Protocol::redis, &Workload::rename_across_slots},
      {"renewal", Protocol::redis, &Workload::renewal, Script::goes_on},
      {"renewal_refused", Protocol::redis, &Workload::renewal, Script::is_stopped},
  };
  return kKinds;
}

/// Half of the runs have only some kinds, so that these meet the faults and each other more often.
Workload::Workload(Fleet& fleet, Observations& seen, const Options& options, std::uint64_t seed)
    : fleet_(fleet),
      seen_(seen),
      has_long_reads_(options.has_long_reads),
      dice_(seed),
      banks_(seen, 2 + dice_.below(4), !fleet.runs_by_slot(), ~seed),
      renames_(seen, dice_.roll()),
      renewals_(seen, options.has_busy_locks, dice_.roll()),
      planned_(fleet.cluster().timeline()) {
  const unsigned share = dice_.percent(50) ? 100 : 25;
  for (const Kind& kind : kinds()) {
    seen.coverage[std::string(kind.name)] = 0;
    if (dice_.percent(share)) drawn_kinds_.push_back(&kind);
  }
}

void Workload::start() {
  for (std::size_t i = 0; i < fleet_.setting().clients + 2; ++i) {
    const Protocol protocol = i % 4 == 0 ? Protocol::http : Protocol::redis;
    Client& client = clients_.emplace_back(fleet_, seen_, protocol, dice_.roll(), std::nullopt);
    if (protocol == Protocol::redis) redis_clients_.push_back(&client);
    act(client);
  }
}

void Workload::act(Client& client) {
  planned_.after(dice_.any_scale(2ms, 600ms), [this, &client] { act(client); });
  if (dice_.percent(disconnect_percent_)) return client.disconnect();
  std::vector<const Kind*> own = drawn_kinds_;
  std::erase_if(own, [&](const Kind* kind) { return kind->protocol != client.protocol(); });
  for (bool goes_on = !own.empty(); goes_on && client.unanswered() < kLongestPipeline; goes_on = dice_.percent(40)) {
    const Kind& kind = *dice_.pick(own);
    (this->*kind.send)({kind, client, dice_.below(banks_.size())});
  }
}

void Workload::try_each_kind(std::size_t place, const std::function<void()>& wait) {
  Client& http = clients_.emplace_back(fleet_, seen_, Protocol::http, dice_.roll(), place);
  Client& redis = clients_.emplace_back(fleet_, seen_, Protocol::redis, dice_.roll(), place);
  redis_clients_ = {&redis};
  for (const Kind& kind : kinds()) {
    (this->*kind.send)({kind, kind.protocol == Protocol::http ? http : redis, dice_.below(banks_.size())});
    wait();
  }
}

void Workload::disconnect() { std::ranges::for_each(clients_, &Client::disconnect); }

bool Workload::is_idle() const {
  return std::ranges::all_of(clients_, [](const Client& client) { return client.unanswered() == 0; });
}

void Workload::check_end() {
  const Words keys = joined(joined(banks_.all_keys(), renames_.all_keys()), renewals_.all_keys());
  dht::Table& table = fleet_.cluster().table(fleet_.running().front());
  Entries entries;
  std::size_t missing = keys.size();
  for (const std::string& key : keys) {
    table.get(key, {.deadline = 1min}, [&](std::error_code error, std::optional<dht::Entry> entry) {
      --missing;
      if (error) seen_.stall("progress", "the last read of " + key + " fails: " + error.message());
      if (entry) entries.emplace(key, *std::move(entry));
    });
  }
  fleet_.cluster().run_until([&] { return missing == 0; });
  if (!seen_.findings.empty()) return;
  banks_.check_end(entries);
  renames_.check_end(entries);
  renewals_.check_end(entries);
}

/// The script applies the additions, and returns their results.
Words Workload::eval(Script script, std::span<const Addition> additions) {
  std::string text =
      "local sums = {} for i = 1, #ARGV, 2 do sums[#sums + 1] = redis.call('incrby', ARGV[i], ARGV[i + 1]) ";
  if (script == Script::is_slow) text += "for j = 1, 5000 do end ";
  if (script == Script::is_stopped) text += dice_.percent(10) ? "while true do end " : kStoppingCall;
  text += "end ";
  if (script == Script::raises_error) text += "error('half-way') redis.call('incr', KEYS[1]) ";
  const std::size_t declared = script == Script::has_hidden_keys ? 1 : additions.size();
  Words words{"EVAL", text + "return sums", std::to_string(declared)};
  for (const Addition& addition : additions.first(declared))
    words.push_back(addition.key);
  for (const Addition& addition : additions)
    words.insert(words.end(), {addition.key, std::to_string(addition.amount)});
  return words;
}

void Workload::send_transfers(const Call& call, Request request, const std::vector<Transfer*>& transfers) {
  request.name = transfers.front()->name;
  request.has_script = call.kind.script != Script::none;
  request.on_reply = [this, call, transfers](const Reply& reply) { settle(call, transfers, reply); };
  call.client.send(std::move(request));
}

/// The transfers of a request share their fate. The first item tells it, because a failed EXEC repeats its error.
void Workload::settle(const Call& call, const std::vector<Transfer*>& transfers, const Reply& reply) {
  const Script script = call.kind.script;
  const bool has_raised = script == Script::raises_error && is_own_error(reply.back());
  const bool was_stopped = script == Script::is_stopped && is_stop(reply.front());
  const Fate fate = has_raised ? Fate::applied : was_stopped ? Fate::refused : call.client.fate_of(reply.front());
  for (Transfer* const transfer : transfers)
    transfer->fate = script == Script::is_stopped ? Fate::refused : fate;
  if (fate == Fate::applied || was_stopped) seen_.reach(call.kind.name);
  if (has_raised) return;
  const auto report = [&](std::string_view property) {
    seen_.wrong(property, transfers.front()->name + " gets " + describe(reply));
  };
  if (std::ranges::any_of(reply, [&](const Item& item) { return item.is_error != reply.front().is_error; }))
    return report("whole transactions");
  if (fate != Fate::applied) return;
  const std::size_t each = transfers.front()->additions.size();
  if (reply.size() != transfers.size() * each) return report("answered in order");
  for (std::size_t i = 0; i < transfers.size(); ++i)
    banks_.check_reply(*transfers[i], std::span(reply).subspan(i * each, each), call.client);
}

/// The request reads `Banks::keys_of` atomically, and `padding` other keys after the first one. Its own `on_reply` is
/// called after the checks.
void Workload::send_read(const Call& call, Request request, std::size_t padding) {
  request.name = fmt::format("{} of bank {}", call.kind.name, call.bank);
  request.has_script = call.kind.script != Script::none;
  request.on_reply = [this, call, padding, before = banks_.serial_of(call.bank), then = request.on_reply](Reply reply) {
    const bool has_values = call.client.fate_of(reply.front()) == Fate::applied;
    if (reply.size() > padding)
      reply.erase(reply.begin() + 1, reply.begin() + 1 + static_cast<std::ptrdiff_t>(padding));
    if (has_values) banks_.check_read(call.bank, before, reply, call.client);
    if (then) return then(reply);
    if (has_values) seen_.reach(padding > 0 ? "long_read" : call.kind.name);
  };
  call.client.send(std::move(request));
}

/// Absent keys of its slot separate the first account from the others, so a read in parts can see half a transfer.
void Workload::send_long_read(const Call& call) {
  Words keys = banks_.keys_of(call.bank);
  const std::string absent = (dht::has_hash_tag(keys.front()) ? keys.front() : '{' + keys.front() + '}') + "-absent";
  keys.insert(keys.begin() + 1, dht::kMaxTransactionSteps, absent);
  send_read(call, request_of(redis_command(joined({"MGET"}, keys))), dht::kMaxTransactionSteps);
}

void Workload::http_transfer(const Call& call) {
  Transfer& transfer = banks_.new_transfer(call.kind.name, call.bank);
  std::string body;
  for (const Addition& addition : transfer.additions)
    body += add_line(addition);
  send_transfers(call, request_of(http_request("POST /batch?atomic", call.client.token(), body)), {&transfer});
}

void Workload::http_read(const Call& call) {
  std::string body;
  for (const std::string& key : banks_.keys_of(call.bank))
    body += fmt::format(R"({{"op":"get","key":"{}"}})", key) + '\n';
  send_read(call, request_of(http_request("POST /batch?atomic", call.client.token(), body)));
}

/// Each line has its own fate. The server combines puts of one slot, whose condition fails if they are repeated.
void Workload::http_batch(const Call& call) {
  const bool puts = dice_.percent(50);
  std::vector<Transfer*> writes(2 + dice_.below(5));
  std::string body;
  for (Transfer*& write : writes) {
    write = &banks_.new_plain_write(call.kind.name, puts ? call.bank : dice_.below(banks_.size()));
    const auto& [key, amount] = write->receipt();
    body += puts ? fmt::format(R"({{"op":"put","key":"{}","value":"{}","if_absent":true}})", key, amount) + '\n'
                 : add_line(write->receipt());
  }
  const auto on_reply = [this, call, writes, puts](const Reply& reply) {
    for (std::size_t i = 0; i < writes.size(); ++i) {
      const Item& line = reply.size() == 1 && reply[0].is_error ? reply[0] : reply.at(i);
      if (puts) {
        writes[i]->fate = call.client.fate_of(line);
      } else {
        settle(call, {writes[i]}, {line});
      }
    }
  };
  call.client.send({.name = writes.front()->name,
                    .bytes = http_request("POST /batch", call.client.token(), body),
                    .on_reply = on_reply});
}

/// The value is padded, so that the Admission does not count the write as light.
void Workload::http_put(const Call& call) {
  Transfer& write = banks_.new_plain_write(call.kind.name, call.bank);
  const std::string value = std::to_string(write.receipt().amount) + std::string(dice_.below(20'000), ' ');
  call.client.send({.name = write.name,
                    .bytes = http_request("PUT /kv/" + write.receipt().key, call.client.token(), value),
                    .on_reply = [this, call, &write](const Reply& reply) {
                      write.fate = call.client.fate_of(reply.front());
                      if (write.fate == Fate::applied) seen_.reach(call.kind.name);
                    }});
}

/// The server combines neighbours of one slot.
void Workload::increments(const Call& call) {
  for (std::size_t left = 1 + dice_.below(4); left > 0; --left) {
    Transfer& write = banks_.new_plain_write(call.kind.name, call.bank);
    send_transfers(call, request_of(redis_command(incrby(write.receipt()))), {&write});
  }
}

void Workload::redis_read(const Call& call) {
  const Words keys = banks_.keys_of(call.bank);
  if (call.kind.script != Script::none) {
    const Words command{dice_.percent(50) ? "EVAL" : "EVAL_RO", "return redis.call('mget', unpack(KEYS))", "4"};
    return send_read(call, request_of(redis_command(joined(command, keys))));
  }
  if (has_long_reads_ && dice_.percent(50)) return send_long_read(call);
  std::vector<Words> gets;
  for (const std::string& key : keys)
    gets.push_back({"GET", key});
  send_read(call, dice_.percent(50) ? transaction_of(gets) : request_of(redis_command(joined({"MGET"}, keys))));
}

/// The debit is a command or script of its own, so a transaction that loses its last script changes the sum.
void Workload::multi(const Call& call) {
  Transfer& transfer = banks_.new_transfer(call.kind.name, call.bank);
  const std::span<const Addition> additions = transfer.additions;
  std::vector<Words> commands;
  if (call.kind.script == Script::none) {
    std::ranges::transform(additions, std::back_inserter(commands), incrby);
  } else {
    commands.push_back(dice_.percent(70) ? incrby(additions[0]) : eval(Script::goes_on, additions.first(1)));
    commands.push_back(eval(call.kind.script, additions.subspan(1)));
  }
  send_transfers(call, transaction_of(commands), {&transfer});
}

void Workload::multi_in_two_slots(const Call& call) {
  const std::vector transfers{&banks_.new_transfer(call.kind.name, call.bank),
                              &banks_.new_transfer(call.kind.name, (call.bank + 1) % banks_.size())};
  std::vector<Words> commands;
  for (const Transfer* const transfer : transfers)
    std::ranges::transform(transfer->additions, std::back_inserter(commands), incrby);
  send_transfers(call, transaction_of(commands), transfers);
}

/// Each MSET gives both keys one value, so each MGET must find them equal.
void Workload::mset_in_two_slots(const Call& call) {
  Words keys{"pair-1", "pair-2"};
  if (dice_.percent(50)) std::swap(keys[0], keys[1]);
  const std::string value = std::to_string(dice_.roll());
  call.client.send({.name = "MSET of " + value, .bytes = redis_command({"MSET", keys[0], value, keys[1], value})});
  const auto on_reply = [this, call](const Reply& values) {
    if (call.client.fate_of(values.front()) != Fate::applied) return;
    if (!fleet_.runs_by_slot() && values.front().text != values.back().text)
      seen_.wrong("whole transactions", "an MGET of the pair gets " + describe(values));
    seen_.reach(call.kind.name);
  };
  call.client.send({.name = "MGET of the pair", .bytes = redis_command(joined({"MGET"}, keys)), .on_reply = on_reply});
}

/// The client computes the debit from what it has read. Like some libraries it ignores the reply to WATCH.
void Workload::watch(const Call& call) {
  Transfer& transfer = banks_.new_transfer(call.kind.name, call.bank);
  const Words keys = banks_.keys_of(call.bank);
  Request read =
      request_of(redis_command({"WATCH", transfer.additions[0].key}) + redis_command(joined({"MGET"}, keys)));
  read.preamble = {""};
  read.holds_connection = true;
  read.on_reply = [this, call, &transfer, keys](const Reply& values) {
    if (values[0].text == kDisconnected) return;
    if (values[0].is_error) return call.client.continue_with({"UNWATCH", redis_command({"UNWATCH"})});
    const auto& [key, amount] = transfer.additions[0];
    const Item& balance = values.at(static_cast<std::size_t>(std::ranges::find(keys, key) - keys.begin()));
    std::vector<Words> commands;
    std::ranges::transform(transfer.additions, std::back_inserter(commands), incrby);
    commands[0] = {"SET", key, std::to_string(number_in(balance.text) + amount)};
    Request write = transaction_of(commands);
    write.name = transfer.name;
    write.on_reply = [this, call, &transfer](const Reply& reply) {
      if (reply[0].text != kAborted || seen_.is_healed) return settle(call, {&transfer}, reply);
      transfer.fate = Fate::refused;
    };
    call.client.continue_with(std::move(write));
  };
  send_read(call, std::move(read));
}

void Workload::script(const Call& call) {
  Transfer& transfer = banks_.new_transfer(call.kind.name, call.bank);
  Words words = eval(call.kind.script, transfer.additions);
  if (call.kind.script == Script::has_hidden_keys && dice_.percent(50)) {
    words[2] = "0";  // only here, because a script without KEYS splits a MULTI
    words.erase(words.begin() + 3);
  }
  send_transfers(call, request_of(redis_command(words)), {&transfer});
}

void Workload::rename(const Call& call, bool is_in_one_slot) {
  renames_.begin_race(call.kind.name, is_in_one_slot,
                      {&call.client, dice_.pick(redis_clients_), dice_.pick(redis_clients_)});
}

void Workload::renewal(const Call& call) {
  const std::string refused_end = std::string("redis.call('del', KEYS[1]) ") + kStoppingCall;
  renewals_.begin_race(call.kind.name, call.kind.script == Script::is_stopped ? refused_end : "", call.client,
                       *dice_.pick(redis_clients_));
}

}  // namespace sim::server
