#include "renewals.h"

#include <utility>

namespace sim::server {
namespace {

Request lock_request(const std::string& key, const std::string& holder) {
  return {.name = "SET " + key + ' ' + holder, .bytes = redis_command({"SET", key, holder, "EX", "86400"})};
}

std::string renewal_script(const std::string& refused_end) {
  return std::string(
             "local held = {} for i, key in ipairs(KEYS) do held[i] = 0 if redis.call('get', key) == 'owner' then "
             "redis.call('expire', '{' .. key .. '}:reader', 864000) held[i] = redis.call('expire', key, 864000) "
             "end end ") +
         (refused_end.empty() ? "return held" : refused_end);
}

}  // namespace

void Renewals::begin_race(std::string_view kind, std::string refused_end, Client& owner, Client& rival) {
  Race& race = races_.emplace_back(Race{kind, std::move(refused_end)});
  // Keys that differ only in their last character are in different slots.
  for (std::size_t left = 2 + dice_.below(2); left > 0; --left)
    race.locks.push_back({fmt::format("lock{}-{}", races_.size(), left)});
  for (const Lock& lock : race.locks) {
    for (const std::string& key : {lock.key, lock.reader_key()}) {
      Request request = lock_request(key, "owner");
      request.on_reply = [this, &race, &owner, &rival](const Reply& reply) {
        if (owner.fate_of(reply[0]) == Fate::applied && --race.missing_keys == 0) renew(race, owner, rival);
      };
      ++race.missing_keys;
      owner.send(std::move(request));
    }
  }
}

void Renewals::renew(Race& race, Client& owner, Client& rival) {
  Words words{"EVAL", renewal_script(race.refused_end), std::to_string(race.locks.size())};
  for (const Lock& lock : race.locks)
    words.push_back(lock.key);
  owner.send({.name = fmt::format("{} of {}", race.kind, race.locks.front().key),
              .bytes = redis_command(words),
              .has_script = true,
              .on_reply = [this, &race, &owner](const Reply& reply) { settle(race, owner, reply); }});
  if (has_busy_locks_) return take_in_turn(race, 0, rival);
  for (const Lock& lock : race.locks) {
    if (dice_.percent(50)) rival.send(lock_request(lock.key, "rival"));
  }
}

void Renewals::take_in_turn(const Race& race, std::size_t lock, Client& rival) {
  Request request = lock_request(race.locks[lock].key, "rival");
  request.on_reply = [this, &race, lock, &rival](const Reply& reply) {
    const std::size_t next = dice_.percent(60) ? lock : lock + 1;
    if (rival.fate_of(reply[0]) == Fate::applied && next < race.locks.size()) take_in_turn(race, next, rival);
  };
  rival.send(std::move(request));
}

void Renewals::settle(Race& race, Client& owner, const Reply& reply) {
  const bool was_stopped = reply[0].text.starts_with("ERR the script was stopped");
  if (!race.refused_end.empty() && was_stopped) return seen_.reach(race.kind);
  race.fate = owner.fate_of(reply[0]);
  if (race.fate != Fate::applied) return;
  if (reply.size() != race.locks.size())
    return seen_.wrong("answered in order", fmt::format("{} gets {}", race.kind, describe(reply)));
  for (std::size_t i = 0; i < reply.size(); ++i)
    race.locks[i].is_reported_held = reply[i].text == "1";
  seen_.reach(race.kind);
}

Words Renewals::all_keys() const {
  Words keys;
  for (const Race& race : races_) {
    for (const Lock& lock : race.locks)
      keys.insert(keys.end(), {lock.key, lock.reader_key()});
  }
  return keys;
}

std::string_view Renewals::broken_promise(Fate fate, const Lock& lock, const Entries& entries) {
  for (const std::string& key : {lock.key, lock.reader_key()}) {
    if (!entries.contains(key) || !entries.at(key).ttl) return "a key or its expiry is lost";
  }
  const bool is_held = value_in(entries, lock.key) == "owner";
  const bool is_renewed = *entries.at(lock.key).ttl > 48h;
  const bool is_reader_renewed = *entries.at(lock.reader_key()).ttl > 48h;
  if (!is_held && is_renewed) return "the lock of another owner was renewed";
  if (is_held && is_renewed != is_reader_renewed) return "half of a slot was renewed";
  if (fate == Fate::refused && is_reader_renewed) return "a refused script has renewed a lock";
  if (fate != Fate::applied) return "";
  if (is_held && !is_renewed) return "a held lock was not renewed";
  return lock.is_reported_held == is_reader_renewed ? "" : "the reply differs from the effect";
}

void Renewals::check_end(const Entries& entries) {
  for (const Race& race : races_) {
    if (race.missing_keys > 0) continue;
    const Fate fate = race.refused_end.empty() ? race.fate : Fate::refused;
    for (const Lock& lock : race.locks) {
      const std::string_view reason = broken_promise(fate, lock, entries);
      if (!reason.empty()) seen_.wrong("safe renewals", fmt::format("{}: {} ({})", reason, lock.key, name_of(fate)));
    }
  }
}

}  // namespace sim::server
