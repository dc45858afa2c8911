#include "renames.h"

#include <algorithm>
#include <utility>

namespace sim::server {
namespace {

constexpr const char* kFirstValue = "first";
constexpr const char* kSecondValue = "second";

}  // namespace

void Renames::set(Client& client, const std::string& key, const std::string& value, std::function<void(Fate)> then) {
  client.send({.name = "SET " + key + ' ' + value,
               .bytes = redis_command({"SET", key, value, "EX", "86400"}),
               .on_reply = [&client, then = std::move(then)](const Reply& reply) { then(client.fate_of(reply[0])); }});
}

void Renames::begin_race(std::string_view kind, bool is_in_one_slot, std::array<Client*, 3> clients) {
  std::string stem = fmt::format("race{}", races_.size());
  if (is_in_one_slot) stem = '{' + stem + '}';
  Race& race =
      races_.emplace_back(Race{kind, stem + "source", {Rename{stem + "left", "former"}, Rename{stem + "right"}}});
  const auto begin = [this, &race, clients](Fate of_source) {
    race.has_begun = of_source == Fate::applied;
    if (!race.has_begun) return;
    send(race, race.renames[0], *clients[0]);
    send(race, race.renames[1], *clients[1]);
    if (dice_.percent(50)) set(*clients[2], race.source, kSecondValue, [&race](Fate fate) { race.overwrite = fate; });
  };
  set(*clients[0], race.renames[0].target, race.renames[0].former, [this, &race, clients, begin](Fate of_target) {
    if (of_target == Fate::applied) set(*clients[0], race.source, kFirstValue, begin);
  });
}

void Renames::send(const Race& race, Rename& rename, Client& client) {
  const std::string command = rename.former.empty() && dice_.percent(50) ? "RENAMENX" : "RENAME";
  const auto on_reply = [this, &race, &rename, &client, command](const Reply& reply) {
    rename.found_no_source = reply[0].text == "ERR no such key";
    rename.fate = rename.found_no_source ? Fate::refused : client.fate_of(reply[0]);
    if (rename.fate != Fate::applied) return;
    if (describe(reply) != (command == "RENAME" ? "[OK]" : "[1]"))
      seen_.wrong("answered in order", command + " to " + rename.target + " gets " + describe(reply));
    seen_.reach(race.kind);
  };
  client.send({.name = command + " to " + rename.target,
               .bytes = redis_command({command, race.source, rename.target}),
               .on_reply = on_reply});
}

Words Renames::all_keys() const {
  Words keys;
  for (const Race& race : races_)
    keys.insert(keys.end(), {race.source, race.renames[0].target, race.renames[1].target});
  return keys;
}

std::string_view Renames::broken_promise(const Race& race, const Entries& entries) {
  const std::string source = value_in(entries, race.source);
  std::multiset<std::string> values{source};
  for (const Rename& rename : race.renames) {
    const std::string target = value_in(entries, rename.target);
    const bool has_moved = target == kFirstValue || target == kSecondValue;
    if (has_moved ? rename.fate == Fate::refused : target != rename.former) return "a failed rename changed its target";
    if (!has_moved && rename.fate == Fate::applied) return "an acknowledged rename is lost";
    if (rename.found_no_source && source == kFirstValue) return "a rename missed its source";
    if (!target.empty() && !entries.at(rename.target).ttl) return "an expiry is lost";
    values.insert(target);
  }
  if (values.count(kFirstValue) > 1 || values.count(kSecondValue) > 1) return "a value is under two keys";
  if (values.contains(kSecondValue)) return race.overwrite == Fate::refused ? "a refused write was applied" : "";
  if (race.overwrite == Fate::applied) return "a write to the source is lost";
  return values.contains(kFirstValue) ? "" : "the value is under no key";
}

void Renames::check_end(const Entries& entries) {
  for (const Race& race : races_) {
    std::string reason(race.has_begun ? broken_promise(race, entries) : "");
    if (reason.empty()) continue;
    reason += fmt::format(": {} is \"{}\"", race.source, value_in(entries, race.source));
    for (const Rename& rename : race.renames)
      reason += fmt::format(", {} ({}) \"{}\"", rename.target, name_of(rename.fate), value_in(entries, rename.target));
    seen_.wrong("safe renames", reason);
  }
}

}  // namespace sim::server
