// The commands on sets. A command that reads several sets and also writes always needs one transaction.

#include <algorithm>
#include <array>
#include <functional>
#include <iterator>
#include <string>

#include "base/name_index.h"
#include "model/edit.h"
#include "model/key_events.h"
#include "redis/command_table.h"
#include "redis/commands/support/collections.h"
#include "redis/commands/support/whole_collections.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

void write_members(ReplyWriter& out, const Collection& set) {
  out.set(set.size());
  const auto write = [&out](const auto& members) {
    for (const Element& member : members)
      out.bulk(member.name);
  };
  is_integer_set(set) ? write(elements_of(set)) : write(set);
}

// One set.

Translation sadd(const KeyCall& call) { return edit_collection(call, EditKind::add_members); }
Translation srem(const KeyCall& call) { return edit_collection(call, EditKind::erase_members); }
Translation scard(const KeyCall& call) { return count_elements(call, ValueType::set); }
Translation sismember(const KeyCall& call) { return has_element(call, ValueType::set); }
Translation smembers(const KeyCall& call) { return read_collection(call.key(), ValueType::set, write_members); }
Translation srandmember(const KeyCall& call) { return pick_elements(call, ValueType::set); }
Translation sscan(const KeyCall& call) { return scan_elements(call, ValueType::set); }

Translation smismember(const KeyCall& call) {
  return read_named(call, ValueType::set,
                    [names = OwnedArguments(call.arguments.subspan(2))](ReplyWriter& out, const Collection& set) {
                      out.array(names.get().size());
                      for (const auto& found : find_each(set, names.get()))
                        out.integer(found ? 1 : 0);
                    });
}

Translation spop(const KeyCall& call) {
  constexpr const char* kBadCount = "ERR value is out of range, must be positive";
  if (call.size() > 3) throw CommandError(kSyntaxError);
  const bool has_count = call.size() == 3;
  if (has_count && to_integer(call[2], kBadCount) < 0) throw CommandError(kBadCount);
  const std::string seed = new_random_seed(call);
  return edit_value(call.key(), EditKind::pop_members, std::array<std::string_view, 2>{has_count ? call[2] : "1", seed},
                    reply_with_collection(ValueType::set, [has_count](ReplyWriter& out, const Collection& popped) {
                      if (has_count) return write_members(out, popped);
                      popped.size() == 0 ? out.null() : out.bulk((*popped.begin()).name);
                    }));
}

// Several sets.

using Names = std::vector<std::string_view>;

/// A larger result keeps the order of the sets.
constexpr std::size_t kMostSortedNames = 4096;

dht::base::NameIndex index_of(std::span<const Collection> sets) {
  std::size_t members = 0;
  for (const Collection& set : sets)
    members += set.size();
  dht::base::NameIndex index(members);
  for (const Collection& set : sets) {
    for (const Element& member : set)
      index.add(member.name);
  }
  return index;
}

/// The members of the first set that all others have, or that none of them has.
Names filter_first(std::span<const Collection> sets, SetOperation operation) {
  const dht::base::NameIndex index = index_of(sets.first(1));
  // For an intersection: in how many sets in a row the member is. For a difference: one if any has it.
  std::vector<std::uint32_t> marks(index.names().size());
  const bool intersects = operation == SetOperation::intersection;
  for (std::uint32_t other = 1; other < sets.size() && !marks.empty(); ++other) {
    for (const Element& member : sets[other]) {
      const std::optional<std::size_t> found = index.find(member.name);
      if (found && marks[*found] == (intersects ? other - 1 : 0)) ++marks[*found];
    }
  }
  Names names;
  for (std::size_t i = 0; i < marks.size(); ++i) {
    if (marks[i] == (intersects ? sets.size() - 1 : 0)) names.push_back(index.names()[i]);
  }
  return names;
}

Names combine(SetOperation operation, const Operands& operands) {
  std::vector<Collection> sets(std::from_range, operands.all());
  if (operation == SetOperation::intersection)
    std::swap(sets.front(), *std::ranges::min_element(sets, {}, &Collection::size));
  Names names = operation == SetOperation::union_of_all ? index_of(sets).names() : filter_first(sets, operation);
  if (names.size() <= kMostSortedNames) std::ranges::sort(names);
  return names;
}

/// Empty if there are no names.
std::string set_of(const Names& names) {
  dht::base::CollectionWriter set(ValueType::set);
  for (const std::string_view name : names)
    set.add(name);
  return std::move(set).finish().value_or("");
}

template <SetOperation kOperation>
Translation list_combined(const KeyCall& call) {
  return reply_with_operands(call.arguments.subspan(1), ValueType::set, [](ReplyWriter& out, const Operands& sets) {
    const Names names = combine(kOperation, sets);
    if (names.size() <= kMostSortedNames) {  // perhaps integers, which Redis sorts as numbers
      const std::string set = set_of(names);
      return write_members(out, Collection::in(set).value_or(Collection(ValueType::set)));
    }
    out.set(names.size());
    for (const std::string_view name : names)
      out.bulk(name);
  });
}

std::string_view events_of_store(SetOperation operation) noexcept {
  using dht::base::event_list;
  using enum dht::base::KeyEvent;
  if (operation == SetOperation::intersection) return event_list<sinterstore>();
  return operation == SetOperation::union_of_all ? event_list<sunionstore>() : event_list<sdiffstore>();
}

template <SetOperation kOperation>
Translation store_combined(const KeyCall& call) {
  Translation translation = read_operands(call.arguments.subspan(2));
  translation.decide = [destination = Destination(call, events_of_store(kOperation))](StepResults reads) {
    const Operands sets(reads, ValueType::set);
    const Names names = combine(kOperation, sets);
    return destination.store(set_of(names), names.size());
  };
  return translation;
}

Translation sintercard(const KeyCall& call) {
  const Arguments keys = counted_keys(call, "ERR Number of keys can't be greater than number of args");
  std::size_t limit = SIZE_MAX;
  for (std::size_t i = 2 + keys.size(); i < call.size(); i += 2) {
    if (!is_word(call[i], "limit") || i + 1 == call.size()) throw CommandError(kSyntaxError);
    limit = to_count_limit(call[i + 1]);
  }
  return reply_with_operands(keys, ValueType::set, [limit](ReplyWriter& out, const Operands& sets) {
    out.integer(std::min(combine(SetOperation::intersection, sets).size(), limit));
  });
}

/// `found` has the searches for the member in the source and in the target.
Translation move_member(Arguments words, StepResults found) {
  if (!found[0].existed) return integer_reply(0);
  for (const dht::StepResult& search : found) {
    if (search.error) throw CommandError(error_text(search.error));
  }
  if (!found[0].value) return integer_reply(0);
  if (words[0] == words[1]) return integer_reply(1);
  const std::string addition = dht::base::encode_edit(EditKind::add_members, words.last(1));
  Translation translation{.reply = integer_reply(1).reply,
                          .value = std::make_unique<const std::string>(
                              addition + dht::base::encode_edit(EditKind::erase_members, words.last(1)))};
  const std::string_view edits = *translation.value;
  translation.steps = {{.action = Step::Action::edit, .key = words[1], .value = edits.substr(0, addition.size())},
                       {.action = Step::Action::edit, .key = words[0], .value = edits.substr(addition.size())}};
  return translation;
}

Translation smove(const KeyCall& call) {
  Translation translation = edit_value(call[1], EditKind::find_members, call.arguments.last(1), nullptr);
  translation.steps.emplace_back(translation.steps.front()).key = call[2];
  translation.decide = std::bind_front(move_member, call.arguments.subspan(1));
  return translation;
}

constexpr Command kSetCommands[] = {
    {"sadd", -3, Access::writes, kOneKey, sadd},
    {"scard", 2, Access::reads, kOneKey, scard},
    {"sdiff", -2, Access::reads, kOnlyKeys, list_combined<SetOperation::difference>},
    {"sdiffstore", -3, Access::writes, kOnlyKeys, store_combined<SetOperation::difference>},
    {"sinter", -2, Access::reads, kOnlyKeys, list_combined<SetOperation::intersection>},
    {"sintercard", -3, Access::reads, {.count_at = 1}, sintercard},
    {"sinterstore", -3, Access::writes, kOnlyKeys, store_combined<SetOperation::intersection>},
    {"sismember", 3, Access::reads, kOneKey, sismember},
    {"smembers", 2, Access::reads, kOneKey, smembers},
    {"smismember", -3, Access::reads, kOneKey, smismember},
    {"smove", 4, Access::writes, {1, 2, 1}, smove},
    {"spop", -2, Access::writes, kOneKey, spop},
    {"srandmember", -2, Access::reads, kOneKey, srandmember},
    {"srem", -3, Access::writes, kOneKey, srem},
    {"sscan", -3, Access::reads, kOneKey, sscan},
    {"sunion", -2, Access::reads, kOnlyKeys, list_combined<SetOperation::union_of_all>},
    {"sunionstore", -3, Access::writes, kOnlyKeys, store_combined<SetOperation::union_of_all>},
};

}  // namespace

std::span<const Command> set_commands() { return kSetCommands; }

}  // namespace dhtd::redis
