#include "pop_round.h"

#include <algorithm>
#include <utility>

#include <fmt/ranges.h>

namespace sim::server {
namespace {

/// A few elements of this size make a tree.
constexpr std::string_view kElementPadding = "----------------";

bool is_null_reply(const Item& item) { return item.text.empty() || item.text == kAborted; }

}  // namespace

PopRound::PopRound(Parts parts) : QueueRound(std::move(parts)) {
  history_.is_sorted = dice_.percent(25);
  const bool has_one_slot = dice_.percent(25);
  for (std::size_t key = 0; key < PopHistory::kKeys; ++key)
    keys_.push_back(fmt::format("{{{}{}}}{}", name_, has_one_slot ? 0 : key, key));
  producers_ = {&add_client(Protocol::redis), &add_client(Protocol::redis)};
  consumers_.resize(dice_.between(1, 5));
  for (Consumer& consumer : consumers_)
    consumer.client = &add_client(Protocol::redis);
  if (dice_.percent(30)) push(*producers_.front(), {0, 1}, 16);
}

void PopRound::step() {
  if (dice_.percent(70)) {
    Consumer& consumer = consumers_[dice_.below(consumers_.size())];
    if (consumer.pop == nullptr) return pop(consumer);
  }
  Client& producer = *dice_.pick(producers_);
  if (producer.unanswered() > 0 || dice_.percent(50)) return;
  push(producer, dice_.percent(35) ? std::vector<std::size_t>{1, 0} : std::vector{dice_.below(2)}, 2);
  for (const Consumer& consumer : consumers_) {
    if (consumer.pop != nullptr && consumer.blocks) maybe_hang_up(*consumer.client);
  }
}

void PopRound::push(Client& client, const std::vector<std::size_t>& keys, std::size_t most_elements) {
  PopHistory::Push& push = history_.pushes.emplace_back(TimeSpan{now()});
  std::vector<Words> commands;
  for (const std::size_t key : keys) {
    Words& command = commands.emplace_back(Words{history_.is_sorted ? "ZADD"
                                                 : pops_first_      ? "RPUSH"
                                                                    : "LPUSH",
                                                 keys_[key]});
    for (std::size_t left = dice_.between(1, most_elements); left > 0; --left) {
      const int rank = static_cast<int>(++elements_ * (history_.is_sorted ? 37 : 1) % 997);
      if (history_.is_sorted) command.push_back(std::to_string(pops_first_ ? rank : -rank));
      command.push_back(fmt::format("{:03}{}{}", rank, name_, kElementPadding));
      push.elements.push_back({key, command.back()});
    }
  }
  const Form form = keys.size() == 1 && dice_.percent(80) ? Form::pipeline : kForms.at(dice_.between(1, 3));
  send_commands(client, form, commands, {keys_[keys.front()]}, [this, &client, &push](const Reply& items) {
    push.fate = client.fate_of(items.front());
    if (push.fate != Fate::unknown) push.time.end = now();
    note_progress();
  });
}

Words PopRound::draw_pop_command(Consumer& consumer) {
  Pop& pop = *consumer.pop;
  const std::string timeout = fmt::to_string(static_cast<double>(consumer.timeout.count()) / 1000);
  pop.is_move = !history_.is_sorted && dice_.percent(30);
  if (pop.is_move) {
    pop.keys = {dice_.below(2)};
    Words command{"LMOVE", keys_[pop.keys.front()], keys_[PopHistory::kTarget], pops_first_ ? "LEFT" : "RIGHT",
                  pops_first_ ? "RIGHT" : "LEFT"};
    if (dice_.percent(30)) {
      consumer.blocks = false;
      return command;
    }
    command.front() = "BLMOVE";
    command.push_back(timeout);
    return command;
  }
  pop.keys = dice_.pick<std::vector<std::size_t>>({{0}, {0}, {1}, {0, 1}, {0, 1}, {1, 0}, {2, 0}, {2, 1, 0}});
  Words command{history_.is_sorted ? (pops_first_ ? "BZPOPMIN" : "BZPOPMAX") : (pops_first_ ? "BLPOP" : "BRPOP")};
  for (const std::size_t key : pop.keys)
    command.push_back(keys_[key]);
  command.push_back(timeout);
  return command;
}

void PopRound::pop(Consumer& consumer) {
  Pop& pop = history_.pops.emplace_back("", TimeSpan{now()});
  consumer.pop = &pop;
  consumer.form = dice_.percent(80) ? Form::pipeline : kForms.at(dice_.between(1, 3));
  consumer.blocks = consumer.form == Form::pipeline;
  consumer.timeout = draw_timeout();
  const Words command = draw_pop_command(consumer);
  pop.text = fmt::to_string(fmt::join(command, " "));
  const auto on_reply = [this, &consumer](const Reply& reply) { take(consumer, reply); };
  if (consumer.blocks) {
    consumer.client->send({.name = pop.text, .bytes = redis_command(command), .blocks = true, .on_reply = on_reply});
  } else {
    send_commands(*consumer.client, consumer.form, {command}, {command[1]}, on_reply);
  }
  if (consumer.blocks || pop.is_move) maybe_hang_up(*consumer.client);
}

void PopRound::take(Consumer& consumer, const Reply& reply) {
  Pop& pop = *consumer.pop;
  const Item& first = reply.front();
  if (is_null_reply(first)) {
    pop.outcome = Pop::Outcome::empty;
    pop.time.end = now();
    if (consumer.blocks) seen_.reach("pop_timeout");
    if (consumer.blocks && (consumer.timeout == 0ms || now() - pop.time.begin < Duration(consumer.timeout) * 9 / 10))
      seen_.wrong("true empty replies", pop.text + " ends before its timeout");
  } else if (!first.is_error) {
    take_element(consumer, reply);
  } else if (consumer.client->fate_of(first) == Fate::refused) {
    if (consumer.blocks) seen_.wrong("lawful answers", pop.text + " does not go on waiting, but gets " + first.text);
  } else if (first.text == kDisconnected && consumer.blocks && !pop.is_move) {
    take_disconnection(consumer);
  } else {
    pop.may_have_taken = true;
  }
  consumer.pop = nullptr;
  note_progress();
}

void PopRound::take_element(const Consumer& consumer, const Reply& reply) {
  Pop& pop = *consumer.pop;
  pop.outcome = Pop::Outcome::found;
  pop.time.end = now();
  if (pop.is_move) {
    pop.element = {pop.keys.front(), reply.front().text};
  } else {
    const auto key = static_cast<std::size_t>(std::ranges::find(keys_, reply.front().text) - keys_.begin());
    pop.element = {key, reply.at(1).text};
  }
  if (!std::ranges::contains(pop.keys, pop.element.key))
    seen_.wrong("answered in order", pop.text + " gets " + describe(reply));
  if (history_.is_sorted && std::stoi(reply.at(2).text) != (pops_first_ ? 1 : -1) * std::stoi(pop.element.name))
    seen_.wrong("elements in order", pop.text + " gets another score: " + describe(reply));

  if (consumer.form != Form::pipeline) {
    seen_.reach(consumer.form == Form::multi ? "pop_in_multi" : "pop_in_script");
  } else if (pop.is_move) {
    seen_.reach(consumer.blocks ? "blocking_move" : "list_move");
  } else {
    seen_.reach(history_.is_sorted ? "sorted_set_pop" : "list_pop");
    if (pop.element.key != pop.keys.front()) seen_.reach("later_key_pop");
  }
}

/// The element is lost only if the reply was written already, or if the node crashes before it has given it back.
void PopRound::take_disconnection(const Consumer& consumer) {
  Pop& pop = *consumer.pop;
  const Client::Link link = consumer.client->link();
  pop.may_restore = true;
  pop.may_have_taken = link.has_unread_reply;
  after_requests_of(link, [this, &pop, place = link.place] {
    if (fleet_.has_crashed_since(place, pop.time.begin)) {
      pop.may_have_taken = true;
    } else {
      pop.time.end = now();
    }
  });
}

// At rest.

std::string PopRound::conclude() {
  if (is_checked_) return "";
  if (has_requests()) return obstacle_.empty() ? "a request of " + name_ + " does not end" : obstacle_;
  if (!std::ranges::all_of(contents_, [](const auto& elements) { return elements.has_value(); })) {
    read_keys();
    return obstacle_.empty() ? "the keys of " + name_ + " cannot be read" : obstacle_;
  }
  obstacle_ = find_idle_waiter();
  if (!obstacle_.empty()) {
    read_keys();
    return obstacle_;
  }
  if (std::ranges::any_of(consumers_, &Consumer::waits_for_ever)) {
    // The clients that have waited through the faults must still wake. With few elements each turn counts.
    push(*producers_.front(), {1, 0}, 1);
  } else if (!std::exchange(has_final_contents_, true)) {
    // The last reads may have run beside a pop, so they are repeated.
    disconnect();
  } else {
    check();
    is_checked_ = true;
    disconnect();
  }
  contents_ = {};
  return conclude();
}

/// Leaves out the pops that wait without a timeout.
bool PopRound::has_requests() const {
  const auto must_end = [](const Consumer& consumer) { return consumer.pop != nullptr && !consumer.waits_for_ever(); };
  return has_orphaned_requests() || std::ranges::any_of(consumers_, must_end) ||
         std::ranges::any_of(producers_, [](const Client* producer) { return producer->unanswered() > 0; });
}

void PopRound::read_keys() {
  contents_ = {};
  Client& client = *producers_.front();
  for (std::size_t key = 0; key < keys_.size(); ++key) {
    const Words command{history_.is_sorted ? "ZRANGE" : "LRANGE", keys_[key], "0", "-1"};
    send_commands(client, Form::pipeline, {command}, {}, [this, &client, key](const Reply& items) {
      if (client.fate_of(items.front()) != Fate::applied) return;
      Words& elements = contents_.at(key).emplace();
      for (const Item& item : items) {
        if (!item.text.empty()) elements.push_back(item.text);
      }
      if (!pops_first_) std::ranges::reverse(elements);
    });
  }
}

std::string PopRound::find_idle_waiter() const {
  for (const Consumer& consumer : consumers_) {
    if (consumer.pop == nullptr) continue;
    for (const std::size_t key : consumer.pop->keys) {
      if (!contents_.at(key).value().empty())
        return fmt::format("{} stays blocked, although {} has an element", consumer.pop->text, keys_[key]);
    }
  }
  return "";
}

void PopRound::check() {
  // The node has admitted that it could not give an element back, or does not know whether it has.
  const auto is_of_round = [this](const std::string& line) { return line.contains('{' + name_); };
  if (std::ranges::any_of(seen_.logged_losses, is_of_round)) {
    for (Pop& pop : history_.pops) {
      if (!pop.may_restore) continue;
      pop.may_have_taken = true;
      pop.time.end = kNever;
    }
  }
  Instant time = now();
  for (std::size_t key = 0; key < keys_.size(); ++key) {
    for (const std::string& element : contents_.at(key).value()) {
      time = time + 1ns;
      history_.pops.push_back({.text = "the last read of " + keys_[key],
                               .time = {time, time},
                               .keys = {key},
                               .outcome = Pop::Outcome::found,
                               .element = {key, element}});
    }
  }
  history_.check(seen_);
}

}  // namespace sim::server
