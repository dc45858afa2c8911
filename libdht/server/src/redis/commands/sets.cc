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

enum class SetOperation : std::uint8_t { intersection, union_of_all, difference };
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

/// Throws CommandError if a value is no set, or if the sets are too large.
Names combine(SetOperation operation, StepResults reads) {
  // The event loop that combines them also serves other clients.
  constexpr std::size_t kMostMembers = 500'000;
  std::size_t members = 0;
  std::vector<Collection> sets;
  for (const dht::StepResult& read : reads) {
    const std::optional<Collection> set = collection_in(read, ValueType::set);
    if (!set) throw CommandError(kWrongType);
    members += set->size();
    if (members > kMostMembers) throw CommandError(limit_text("the sets of one command have at most 500,000 members"));
    sets.push_back(*set);
  }
  if (operation == SetOperation::intersection)
    std::swap(sets.front(), *std::ranges::min_element(sets, {}, &Collection::size));
  Names names = operation == SetOperation::union_of_all ? index_of(sets).names() : filter_first(sets, operation);
  if (names.size() <= kMostSortedNames) std::ranges::sort(names);
  return names;
}

/// Nullopt if there are no names.
std::optional<std::string> set_of(const Names& names) {
  dht::base::CollectionWriter set(ValueType::set);
  for (const std::string_view name : names)
    set.add(name);
  return std::move(set).finish();
}

std::vector<Step> read_each(Arguments keys) {
  std::vector<Step> steps;
  for (const std::string_view key : keys)
    steps.push_back(borrowed::read(key));
  return steps;
}

/// Calls `reply` with the ReplyWriter and the combined names.
template <typename Reply>
Translation read_combined(Arguments keys, SetOperation operation, Reply reply) {
  return {read_each(keys), [operation, reply](ReplyWriter& out, StepResults reads) {
            try {
              reply(out, combine(operation, reads));
            } catch (const CommandError& error) {
              out.error(error.what());
            }
          }};
}

template <SetOperation kOperation>
Translation list_combined(const KeyCall& call) {
  return read_combined(call.arguments.subspan(1), kOperation, [](ReplyWriter& out, const Names& names) {
    if (names.size() <= kMostSortedNames) {  // perhaps integers, which Redis sorts as numbers
      const std::string set = set_of(names).value_or("");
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
  return {.steps = read_each(call.arguments.subspan(2)),
          .decide = [key = call.key(), limit = call.service.limits.max_value_bytes,
                     has_trees = call.service.has_trees()](StepResults reads) {
            const Names names = combine(kOperation, reads);
            std::optional<std::string> set = set_of(names);
            if (!set) return Translation{{borrowed::erase(key)}, integer_reply(0).reply};
            if (set->size() > limit && !has_trees) throw RefusedEntry(kCollectionTooLarge);
            Translation translation =
                load_collection(key, *std::move(set), limit, integer_reply(std::ssize(names)).reply);
            translation.steps.front().events = events_of_store(kOperation);
            return translation;
          }};
}

Translation sintercard(const KeyCall& call) {
  constexpr const char* kBadKeyCount = "ERR numkeys should be greater than 0";
  constexpr const char* kBadLimit = "ERR LIMIT can't be negative";
  if (to_integer(call[1], kBadKeyCount) <= 0) throw CommandError(kBadKeyCount);
  const Arguments keys = key_arguments(call.command, call.arguments);
  if (keys.empty()) throw CommandError("ERR Number of keys can't be greater than number of args");
  std::int64_t limit = 0;
  for (std::size_t i = 2 + keys.size(); i < call.size(); i += 2) {
    if (!is_word(call[i], "limit") || i + 1 == call.size()) throw CommandError(kSyntaxError);
    limit = to_integer(call[i + 1], kBadLimit);
    if (limit < 0) throw CommandError(kBadLimit);
  }
  return read_combined(keys, SetOperation::intersection, [limit](ReplyWriter& out, const Names& names) {
    out.integer(std::min<std::int64_t>(std::ssize(names), limit == 0 ? INT64_MAX : limit));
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
