// The commands on one list. Those that may block or move an element are in pops.cc.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "redis/command_table.h"
#include "redis/commands/support/sequences.h"

namespace dhtd::redis {
namespace {

using dht::base::ListEdit;

template <ListEdit kKind, bool kIsAtTail>
Translation push_to_list(const KeyCall& call) {
  std::string edit = make_edit(kKind, kIsAtTail);
  edit.reserve(bytes_of(call.arguments) + 2 * call.size());
  for (const std::string_view element : call.arguments.subspan(2))
    dht::base::append_word(edit, element);
  return edit_sequence(call, std::move(edit));
}

/// Answers the first element of the answered list, or null.
void reply_first_of_list(ReplyWriter& out, StepResults results) {
  if (reply_if_failed(out, results[0])) return;
  AnswerReader answer(results[0]);
  answer.next();
  write_answer(out, answer);
}

std::int64_t to_non_negative(std::string_view word, const char* error) {
  const std::int64_t number = to_integer(word, error);
  if (number < 0) throw CommandError(error);
  return number;
}

template <bool kIsAtTail>
Translation pop_from_list(const KeyCall& call) {
  if (call.size() > 3) throw wrong_number_of_arguments(call.command.name);
  if (call.size() == 2) return edit_sequence(call, make_edit(ListEdit::pop, kIsAtTail, 1), reply_first_of_list);
  const std::int64_t count = to_non_negative(call[2], "ERR value is out of range, must be positive");
  return edit_sequence(call, make_edit(ListEdit::pop, kIsAtTail, count), [](ReplyWriter& out, StepResults results) {
    if (results[0].existed) return reply_answer(out, results);
    out.null_array();
  });
}

Translation llen(const KeyCall& call) { return count_elements(call, ValueType::list); }

/// Redis looks at the index only if the list exists.
Translation refuse_index(const KeyCall& call, void (*if_absent)(ReplyWriter&)) {
  return read_excerpt(call, ValueType::list, {}, [if_absent](ReplyWriter& out, const Excerpt& summary) {
    if (summary.size == 0) return if_absent(out);
    out.error(kNotAnInteger);
  });
}

Translation lindex(const KeyCall& call) {
  if (const auto index = dht::base::parse_integer(call[2])) return edit_sequence(call, make_edit(ListEdit::at, *index));
  return refuse_index(call, [](ReplyWriter& out) { out.null(); });
}

Translation lset(const KeyCall& call) {
  if (const auto index = dht::base::parse_integer(call[2]))
    return edit_sequence(call, make_edit(ListEdit::set, *index, call[3]));
  return refuse_index(call, [](ReplyWriter& out) { out.error("ERR no such key"); });
}

template <ListEdit kKind>
Translation edit_index_range(const KeyCall& call) {
  const std::int64_t first = to_integer(call[2]);
  return edit_sequence(call, make_edit(kKind, first, to_integer(call[3])));
}

Translation lrem(const KeyCall& call) {
  return edit_sequence(call, make_edit(ListEdit::erase, to_integer(call[2]), call[3]));
}

Translation linsert(const KeyCall& call) {
  const bool is_after = is_word(call[2], "after");
  if (!is_after && !is_word(call[2], "before")) throw CommandError(kSyntaxError);
  return edit_sequence(call, make_edit(ListEdit::insert, is_after, call[3], call[4]));
}

std::int64_t to_match_rank(std::string_view word) {
  const std::int64_t rank = to_integer(word);
  if (rank == INT64_MIN)
    throw CommandError("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
  if (rank != 0) return rank;
  throw CommandError(
      "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start "
      "from the end of the list");
}

Translation lpos(const KeyCall& call) {
  std::int64_t rank = 1;
  std::optional<std::int64_t> count;
  std::int64_t comparisons = 0;
  for (std::size_t i = 3; i < call.size(); i += 2) {
    const bool has_value = i + 1 < call.size();
    if (has_value && is_word(call[i], "rank")) {
      rank = to_match_rank(call[i + 1]);
    } else if (has_value && is_word(call[i], "count")) {
      count = to_non_negative(call[i + 1], "ERR COUNT can't be negative");
    } else if (has_value && is_word(call[i], "maxlen")) {
      comparisons = to_non_negative(call[i + 1], "ERR MAXLEN can't be negative");
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return edit_sequence(call, make_edit(ListEdit::find, call[2], rank, count.value_or(1), comparisons),
                       count ? reply_answer : reply_first_of_list);
}

constexpr Command kListCommands[] = {
    {"lindex", 3, Access::reads, kOneKey, lindex},
    {"linsert", 5, Access::writes, kOneKey, linsert},
    {"llen", 2, Access::reads, kOneKey, llen},
    {"lpop", -2, Access::writes, kOneKey, pop_from_list<false>},
    {"lpos", -3, Access::reads, kOneKey, lpos},
    {"lpush", -3, Access::writes, kOneKey, push_to_list<ListEdit::push, false>},
    {"lpushx", -3, Access::writes, kOneKey, push_to_list<ListEdit::push_if_present, false>},
    {"lrange", 4, Access::reads, kOneKey, edit_index_range<ListEdit::range>},
    {"lrem", 4, Access::writes, kOneKey, lrem},
    {"lset", 4, Access::writes, kOneKey, lset},
    {"ltrim", 4, Access::writes, kOneKey, edit_index_range<ListEdit::trim>},
    {"rpop", -2, Access::writes, kOneKey, pop_from_list<true>},
    {"rpush", -3, Access::writes, kOneKey, push_to_list<ListEdit::push, true>},
    {"rpushx", -3, Access::writes, kOneKey, push_to_list<ListEdit::push_if_present, true>},
};

}  // namespace

std::span<const Command> list_commands() { return kListCommands; }

}  // namespace dhtd::redis
