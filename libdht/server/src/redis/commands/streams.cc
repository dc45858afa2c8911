// The commands on the entries of a stream. Its groups and the reads that may block have their own files.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "redis/command_table.h"
#include "redis/commands/support/sequences.h"

namespace dhtd::redis {
namespace {

using dht::base::NewId;
using dht::base::StreamTrim;

/// The options of XADD and XTRIM.
class TrimOptions {
 public:
  /// Returns the number of words that belong to an option, or zero.
  std::size_t take(Arguments words) {
    if (words.size() < 2) return 0;
    if (is_word(words[0], "limit")) {
      limit_ = to_integer(words[1]);
      if (limit_ < 0) throw CommandError("ERR The LIMIT argument must be >= 0.");
      return 2;
    }
    const bool is_by_length = is_word(words[0], "maxlen");
    if (!is_by_length && !is_word(words[0], "minid")) return 0;
    if (std::exchange(has_threshold_, true))
      throw CommandError("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    const std::size_t at = words.size() > 2 && (words[1] == "~" || words[1] == "=") ? 2 : 1;
    trim_.is_approximate = at == 2 && words[1] == "~";
    if (is_by_length) {
      const std::int64_t length = to_integer(words[at]);
      if (length < 0) throw CommandError("ERR The MAXLEN argument must be >= 0.");
      trim_.most_entries = static_cast<std::uint64_t>(length);
    } else {
      trim_.least_id = to_stream_id(words[at]);
    }
    return at + 1;
  }

  StreamTrim finish(bool needs_threshold) const {
    constexpr std::int64_t kUsualLimit = 10'000;
    if (limit_.value_or(0) != 0 && !has_threshold_)
      throw CommandError("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    if (needs_threshold && !has_threshold_)
      throw CommandError("ERR syntax error, XTRIM must be called with a trimming strategy");
    if (limit_ && !trim_.is_approximate)
      throw CommandError("ERR syntax error, LIMIT cannot be used without the special ~ option");
    StreamTrim trim = trim_;
    if (limit_ != 0) trim.most_erased = static_cast<std::uint64_t>(limit_.value_or(kUsualLimit));
    return trim;
  }

 private:
  StreamTrim trim_;
  std::optional<std::int64_t> limit_;
  bool has_threshold_ = false;
};

std::pair<NewId, StreamId> to_new_id(const KeyCall& call, std::string_view word) {
  if (word == "*") return {NewId::not_before, {static_cast<std::uint64_t>(call.service.wall_ms())}};
  if (word.ends_with("-*") && word.find('-') + 2 == word.size())
    return {NewId::in_millisecond, to_stream_id(word.substr(0, word.size() - 2))};
  return {NewId::exact, to_stream_id(word)};
}

Translation xadd(const KeyCall& call) {
  TrimOptions options;
  bool needs_stream = false;
  Arguments rest = call.arguments.subspan(2);
  while (!rest.empty()) {
    const bool is_flag = is_word(rest.front(), "nomkstream");
    const std::size_t taken = is_flag ? 1 : options.take(rest);
    if (taken == 0) break;
    needs_stream |= is_flag;
    rest = rest.subspan(taken);
  }
  const auto [rule, id] = to_new_id(call, rest.empty() ? "*" : rest.front());
  const StreamTrim trim = options.finish(false);
  if (rest.size() < 3 || rest.size() % 2 == 0) throw wrong_number_of_arguments(call.command.name);
  if (rule == NewId::exact && id == StreamId())
    throw CommandError("ERR The ID specified in XADD must be greater than 0-0");
  std::string fields;
  for (const std::string_view word : rest.subspan(1))
    dht::base::append_item(fields, word);
  return edit_sequence(call, make_edit(StreamEdit::add, needs_stream, std::to_underlying(rule), id, trim, fields));
}

Translation xtrim(const KeyCall& call) {
  TrimOptions options;
  for (Arguments rest = call.arguments.subspan(2); !rest.empty();) {
    const std::size_t taken = options.take(rest);
    if (taken == 0) throw CommandError(kSyntaxError);
    rest = rest.subspan(taken);
  }
  return edit_sequence(call, make_edit(StreamEdit::trim, options.finish(true)));
}

Translation xdel(const KeyCall& call) {
  std::string edit = make_edit(StreamEdit::erase);
  for (const std::string_view word : call.arguments.subspan(2))
    append_word(edit, to_stream_id(word));
  return edit_sequence(call, std::move(edit));
}

Translation xlen(const KeyCall& call) { return count_elements(call, ValueType::stream); }

template <bool kIsReversed>
Translation xrange(const KeyCall& call) {
  const StreamId first = to_first_stream_id(call[kIsReversed ? 3 : 2]);
  const StreamId last = to_last_stream_id(call[kIsReversed ? 2 : 3]);
  std::int64_t count = INT64_MAX;
  for (std::size_t i = 4; i < call.size(); i += 2) {
    if (!is_word(call[i], "count") || i + 1 == call.size()) throw CommandError(kSyntaxError);
    count = std::max<std::int64_t>(to_integer(call[i + 1]), 0);
  }
  return edit_sequence(call, make_edit(StreamEdit::range, first, last, count, kIsReversed));
}

Translation xsetid(const KeyCall& call) {
  const StreamId id = to_stream_id(call[2]);
  std::int64_t added = -1;
  StreamId deleted;
  for (std::size_t i = 3; i < call.size(); i += 2) {
    const bool has_value = i + 1 < call.size();
    if (has_value && is_word(call[i], "entriesadded")) {
      added = to_integer(call[i + 1]);
      if (added < 0) throw CommandError("ERR entries_added must be positive");
    } else if (has_value && is_word(call[i], "maxdeletedid")) {
      deleted = to_stream_id(call[i + 1]);
      if (id < deleted)
        throw CommandError("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return edit_sequence(call, make_edit(StreamEdit::set_id, id, added, deleted));
}

constexpr Command kStreamCommands[] = {
    {"xadd", -5, Access::writes, kOneKey, xadd},
    {"xdel", -3, Access::writes, kOneKey, xdel},
    {"xlen", 2, Access::reads, kOneKey, xlen},
    {"xrange", -4, Access::reads, kOneKey, xrange<false>},
    {"xrevrange", -4, Access::reads, kOneKey, xrange<true>},
    {"xsetid", -3, Access::writes, kOneKey, xsetid},
    {"xtrim", -4, Access::writes, kOneKey, xtrim},
};

}  // namespace

std::span<const Command> stream_commands() { return kStreamCommands; }

}  // namespace dhtd::redis
