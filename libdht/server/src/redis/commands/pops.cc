// The pops that block, that take several keys, or that move an element.

#include <chrono>
#include <cmath>
#include <cstdint>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "base/float_text.h"
#include "redis/blocking/pop.h"
#include "redis/command_table.h"
#include "redis/commands/support/scores.h"
#include "redis/commands/support/sequences.h"

namespace dhtd::redis {
namespace {

using dht::base::ListEdit;

/// Nullopt for zero, which means no limit.
std::optional<std::chrono::milliseconds> to_pop_timeout(std::string_view word) {
  const std::optional<long double> seconds = dht::base::parse_float(word);
  if (!seconds) throw CommandError("ERR timeout is not a float or out of range");
  const long double ms = std::ceil(*seconds * 1000);
  if (ms < 0) throw CommandError("ERR timeout is negative");
  if (ms >= 0x1p63L) throw CommandError("ERR timeout is out of range");
  return ms == 0 ? std::nullopt : std::optional(std::chrono::milliseconds(static_cast<std::int64_t>(ms)));
}

/// Returns true for the second word.
bool to_choice(std::string_view word, std::string_view first, std::string_view second) {
  if (!is_word(word, first) && !is_word(word, second)) throw CommandError(kSyntaxError);
  return is_word(word, second);
}

/// The words of LMPOP and ZMPOP after the end.
std::int64_t to_pop_count(Arguments words) {
  constexpr const char* kBadCount = "ERR count should be greater than 0";
  const bool has_count = words.size() >= 2 && is_word(words[0], "count");
  const std::int64_t count = has_count ? to_integer(words[1], kBadCount) : 1;
  if (count <= 0) throw CommandError(kBadCount);
  if (words.size() != (has_count ? 2U : 0U)) throw CommandError(kSyntaxError);
  return count;
}

// Lists.

void write_only_element(ReplyWriter& out, std::string_view /*key*/, const dht::StepResult& popped) {
  AnswerReader answer(popped);
  answer.next();
  write_answer(out, answer);
}

Pop list_pop(Arguments keys, bool is_at_tail, std::int64_t count) {
  const auto restoration = [is_at_tail](const dht::StepResult& popped) {
    std::vector<std::string_view> elements;
    AnswerReader answer(popped);
    for (answer.next(); !answer.empty();)
      elements.push_back(answer.next().text);
    std::string edit = make_edit(ListEdit::restore, is_at_tail);
    for (const std::string_view element : elements | std::views::reverse)
      dht::base::append_word(edit, element);
    return edit;
  };
  return {.keys = keys, .edit = make_edit(ListEdit::pop, is_at_tail, count), .restoration = restoration};
}

template <bool kIsAtTail>
Pop parse_bpop(const KeyCall& call) {
  Pop pop = list_pop(key_arguments(call.command, call.arguments), kIsAtTail, 1);
  pop.timeout = to_pop_timeout(call.arguments.back());
  pop.reply = [](ReplyWriter& out, std::string_view key, const dht::StepResult& popped) {
    write_only_element(out.array(2).bulk(key), key, popped);
  };
  return pop;
}

Pop parse_move(const KeyCall& call, bool pops_tail, bool pushes_tail) {
  Pop move{.keys = call.arguments.subspan(1, 2), .reply = write_only_element};
  if (call.command.block != nullptr) move.timeout = to_pop_timeout(call.arguments.back());
  if (call[1] == call[2]) {
    move.edit = make_edit(ListEdit::rotate, pops_tail, pushes_tail);
  } else {
    move.edit = make_edit(ListEdit::pop, pops_tail, 1);
    move.target = {std::string(call[2]), pushes_tail};
  }
  return move;
}

Pop parse_rpoplpush(const KeyCall& call) { return parse_move(call, true, false); }

Pop parse_lmove(const KeyCall& call) {
  return parse_move(call, to_choice(call[3], "left", "right"), to_choice(call[4], "left", "right"));
}

// Sorted sets.

Collection popped_members(const dht::StepResult& popped) noexcept {
  return collection_in(popped, ValueType::sorted_set).value_or(Collection(ValueType::sorted_set));
}

Pop sorted_set_pop(Arguments keys, bool is_highest, std::int64_t count) {
  const auto restoration = [](const dht::StepResult& popped) {
    using dht::base::ScoreOptions;
    std::string edit =
        make_edit(SortedSetEdit::put, std::string(1, ScoreOptions::only_absent | ScoreOptions::restores));
    for (const Element& member : popped_members(popped)) {
      dht::base::append_word(edit, member.value);
      dht::base::append_word(edit, member.name);
    }
    return edit;
  };
  return {.type = ValueType::sorted_set,
          .keys = keys,
          .edit = pop_members_edit(is_highest, count),
          .restoration = restoration};
}

template <bool kIsHighest>
Pop parse_bzpop(const KeyCall& call) {
  Pop pop = sorted_set_pop(key_arguments(call.command, call.arguments), kIsHighest, 1);
  pop.timeout = to_pop_timeout(call.arguments.back());
  pop.reply = [](ReplyWriter& out, std::string_view key, const dht::StepResult& popped) {
    const Element member = *popped_members(popped).begin();
    write_score(out.array(3).bulk(key).bulk(member.name),
                member.bytes.empty() ? std::nullopt : std::optional(member.value));
  };
  return pop;
}

// LMPOP, ZMPOP and their blocking forms.

template <ValueType kType>
Pop parse_mpop(const KeyCall& call) {
  const auto timeout = call.command.block != nullptr ? to_pop_timeout(call[1]) : std::nullopt;
  const Arguments keys = counted_keys(call, kSyntaxError);
  const Arguments rest = call.arguments.subspan(call.command.keys.count_at + 1 + keys.size());
  if (rest.empty()) throw CommandError(kSyntaxError);
  const bool is_list = kType == ValueType::list;
  const bool is_last = is_list ? to_choice(rest[0], "left", "right") : to_choice(rest[0], "min", "max");
  Pop pop = (is_list ? list_pop : sorted_set_pop)(keys, is_last, to_pop_count(rest.subspan(1)));
  pop.timeout = timeout;
  pop.reply = [is_last](ReplyWriter& out, std::string_view key, const dht::StepResult& popped) {
    out.array(2).bulk(key);
    if (kType == ValueType::list) return write_answer(out, AnswerReader(popped));
    MembersReply{.is_reversed = is_last, .with_scores = true, .pairs = MembersReply::Pairs::always}(
        out, popped_members(popped));
  };
  return pop;
}

// The forms of a command.

using PopParser = Pop (*)(const KeyCall&);

template <PopParser kParse>
Pop checked_pop(const KeyCall& call) {
  Pop pop = kParse(call);
  if (pop.type == ValueType::list) require_sequences(call);
  return pop;
}

template <PopParser kParse>
Translation pop_at_once(const KeyCall& call) {
  return translate_pop(checked_pop<kParse>(call));
}

template <PopParser kParse>
bool move_at_once(const CommandCall& call, Replier& replier) {
  return run_move(call, checked_pop<kParse>(call), replier);
}

template <PopParser kParse>
std::unique_ptr<BlockingCommand> pop_or_block(const KeyCall& call) {
  return make_blocking_pop(call, kParse(call));
}

template <PopParser kParse>
constexpr Command blocking_pop(std::string_view name, int arity, KeyPositions keys) {
  return {.name = name,
          .arity = arity,
          .access = Access::writes,
          .keys = keys,
          .translate = pop_at_once<kParse>,
          .block = pop_or_block<kParse>};
}

constexpr KeyPositions kKeysBeforeTimeout{1, -2, 1};
constexpr KeyPositions kKeysOfMove{1, 2, 1};

template <PopParser kParse>
constexpr Command list_move(std::string_view name, int arity) {
  return {.name = name,
          .arity = arity,
          .access = Access::writes,
          .keys = kKeysOfMove,
          .translate = pop_at_once<kParse>,
          .run = move_at_once<kParse>};
}

constexpr Command kPopCommands[] = {
    blocking_pop<parse_lmove>("blmove", 6, kKeysOfMove),
    blocking_pop<parse_mpop<ValueType::list>>("blmpop", -5, {.count_at = 2}),
    blocking_pop<parse_bpop<false>>("blpop", -3, kKeysBeforeTimeout),
    blocking_pop<parse_bpop<true>>("brpop", -3, kKeysBeforeTimeout),
    blocking_pop<parse_rpoplpush>("brpoplpush", 4, kKeysOfMove),
    blocking_pop<parse_mpop<ValueType::sorted_set>>("bzmpop", -5, {.count_at = 2}),
    blocking_pop<parse_bzpop<true>>("bzpopmax", -3, kKeysBeforeTimeout),
    blocking_pop<parse_bzpop<false>>("bzpopmin", -3, kKeysBeforeTimeout),
    list_move<parse_lmove>("lmove", 5),
    {"lmpop", -4, Access::writes, {.count_at = 1}, pop_at_once<parse_mpop<ValueType::list>>},
    list_move<parse_rpoplpush>("rpoplpush", 3),
    {"zmpop", -4, Access::writes, {.count_at = 1}, pop_at_once<parse_mpop<ValueType::sorted_set>>},
};

}  // namespace

std::span<const Command> pop_commands() { return kPopCommands; }

}  // namespace dhtd::redis
