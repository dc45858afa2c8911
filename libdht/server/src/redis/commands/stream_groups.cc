// The commands on the consumer groups of a stream, except XREADGROUP, and XINFO.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "redis/command_table.h"
#include "redis/commands/support/sequences.h"

namespace dhtd::redis {
namespace {

Translation edit_group(const KeyCall& call, std::string edit, MissingTexts missing) {
  return edit_sequence(call, std::move(edit), [missing = std::move(missing)](ReplyWriter& out, StepResults results) {
    if (!reply_if_failed(out, results[0])) write_answer(out, AnswerReader(results[0]), missing);
  });
}

/// For a command whose arguments begin with the key and the group.
MissingTexts missing_key_or_group(const KeyCall& call) {
  const std::string text =
      fmt::format("NOGROUP No such key '{}' or consumer group '{}'", excerpt_of(call[1]), excerpt_of(call[2]));
  return {text, text};
}

/// The same for a subcommand.
std::string missing_group_text(const KeyCall& call) {
  return fmt::format("NOGROUP No such consumer group '{}' for key name '{}'", excerpt_of(call[3]), excerpt_of(call[2]));
}

CommandError bad_subcommand_syntax(const KeyCall& call) {
  return CommandError(fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.", call[1],
                                  call.command.parent_name() == "xinfo" ? "XINFO" : "XGROUP"));
}

// XGROUP.

Translation run_xgroup(const KeyCall& call, StreamEdit kind, const auto&... words) {
  return edit_group(
      call, make_edit(kind, to_stream_name(call[3]), words...),
      {"ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the "
       "MKSTREAM option to create an empty stream automatically.",
       missing_group_text(call)});
}

template <StreamEdit kKind>
Translation xgroup_position(const KeyCall& call) {
  constexpr bool kCreates = kKind == StreamEdit::create_group;
  bool may_create_stream = false;
  std::int64_t entries_read = -1;
  for (std::size_t i = 5; i < call.size(); ++i) {
    if (kCreates && is_word(call[i], "mkstream")) {
      may_create_stream = true;
    } else if (is_word(call[i], "entriesread") && i + 1 < call.size()) {
      entries_read = to_integer(call[++i]);
      if (entries_read < -1) throw CommandError("ERR value for ENTRIESREAD must be positive or -1");
    } else {
      throw bad_subcommand_syntax(call);
    }
  }
  std::optional<StreamId> id;
  if (call[4] != "$") id = kCreates ? to_stream_id(call[4]) : to_stream_bound(call[4]);
  return kCreates ? run_xgroup(call, kKind, id, entries_read, may_create_stream)
                  : run_xgroup(call, kKind, id, entries_read);
}

Translation xgroup_destroy(const KeyCall& call) { return run_xgroup(call, StreamEdit::erase_group); }

Translation xgroup_createconsumer(const KeyCall& call) {
  return run_xgroup(call, StreamEdit::create_consumer, to_stream_name(call[4]), call.service.wall_ms());
}

Translation xgroup_delconsumer(const KeyCall& call) { return run_xgroup(call, StreamEdit::erase_consumer, call[4]); }

// Pending entries.

std::int64_t to_idle_time(std::string_view word, const char* error = kNotAnInteger) {
  return std::max<std::int64_t>(to_integer(word, error), 0);
}

Translation xack(const KeyCall& call) {
  std::string edit = make_edit(StreamEdit::acknowledge, call[2]);
  for (const std::string_view word : call.arguments.subspan(3))
    append_word(edit, to_stream_id(word));
  return edit_sequence(call, std::move(edit));
}

Translation xpending(const KeyCall& call) {
  if (call.size() == 3)
    return edit_group(call, make_edit(StreamEdit::pending_summary, call[2]), missing_key_or_group(call));
  if (call.size() < 6 || call.size() > 9) throw CommandError(kSyntaxError);
  const bool has_idle_time = is_word(call[3], "idle");
  const std::int64_t idle_ms = has_idle_time ? to_idle_time(call[4]) : 0;
  const Arguments rest = call.arguments.subspan(has_idle_time ? 5 : 3);
  if (rest.size() < 3) throw CommandError(kSyntaxError);
  const std::int64_t count = std::max<std::int64_t>(to_integer(rest[2]), 0);
  const StreamId first = to_first_stream_id(rest[0]);
  std::string edit = make_edit(StreamEdit::pending, call[2], call.service.wall_ms(), idle_ms, first,
                               to_last_stream_id(rest[1]), count);
  if (rest.size() > 3) dht::base::append_word(edit, rest[3]);
  return edit_group(call, std::move(edit), missing_key_or_group(call));
}

struct ClaimOptions {
  std::int64_t delivered_ms = 0;
  std::int64_t deliveries = -1;
  bool is_forced = false;
  bool answers_only_ids = false;
  StreamId last_delivered{};
};

ClaimOptions parse_claim_options(Arguments words, std::int64_t now_ms) {
  ClaimOptions options{now_ms};
  for (std::size_t i = 0; i < words.size(); ++i) {
    const bool has_value = i + 1 < words.size();
    if (is_word(words[i], "force")) {
      options.is_forced = true;
    } else if (is_word(words[i], "justid")) {
      options.answers_only_ids = true;
    } else if (has_value && is_word(words[i], "idle")) {
      options.delivered_ms = now_ms - to_idle_time(words[++i], "ERR Invalid IDLE option argument for XCLAIM");
    } else if (has_value && is_word(words[i], "time")) {
      options.delivered_ms = to_integer(words[++i], "ERR Invalid TIME option argument for XCLAIM");
    } else if (has_value && is_word(words[i], "retrycount")) {
      options.deliveries = to_integer(words[++i], "ERR Invalid RETRYCOUNT option argument for XCLAIM");
    } else if (has_value && is_word(words[i], "lastid")) {
      options.last_delivered = to_stream_id(words[++i]);
    } else {
      throw CommandError(fmt::format("ERR Unrecognized XCLAIM option '{}'", excerpt_of(words[i])));
    }
  }
  if (options.delivered_ms < 0 || options.delivered_ms > now_ms) options.delivered_ms = now_ms;
  return options;
}

Translation xclaim(const KeyCall& call) {
  const std::int64_t now_ms = call.service.wall_ms();
  const std::int64_t idle_ms = to_idle_time(call[4], "ERR Invalid min-idle-time argument for XCLAIM");
  std::string ids;
  Arguments rest = call.arguments.subspan(5);
  for (; !rest.empty() && parse_stream_id(rest.front()); rest = rest.subspan(1))
    append_word(ids, to_stream_id(rest.front()));
  const ClaimOptions options = parse_claim_options(rest, now_ms);
  const std::string edit =
      make_edit(StreamEdit::claim, call[2], to_stream_name(call[3]), now_ms, idle_ms, options.delivered_ms,
                options.deliveries, options.is_forced, options.answers_only_ids, options.last_delivered);
  return edit_group(call, edit + ids, missing_key_or_group(call));
}

Translation xautoclaim(const KeyCall& call) {
  constexpr const char* kBadCount = "ERR COUNT must be > 0";
  constexpr std::int64_t kLargestCount = INT64_MAX / 16;
  const std::int64_t idle_ms = to_idle_time(call[4], "ERR Invalid min-idle-time argument for XAUTOCLAIM");
  const StreamId first = to_first_stream_id(call[5]);
  std::int64_t count = 100;
  bool answers_only_ids = false;
  for (std::size_t i = 6; i < call.size(); ++i) {
    if (is_word(call[i], "count") && i + 1 < call.size()) {
      count = to_integer(call[++i], kBadCount);
      if (count < 1 || count > kLargestCount) throw CommandError(kBadCount);
    } else if (is_word(call[i], "justid")) {
      answers_only_ids = true;
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return edit_group(call,
                    make_edit(StreamEdit::claim_idle, call[2], to_stream_name(call[3]), call.service.wall_ms(), idle_ms,
                              first, count, answers_only_ids),
                    missing_key_or_group(call));
}

// XINFO.

Translation xinfo_stream(const KeyCall& call) {
  constexpr std::int64_t kUsualCount = 10;
  const bool is_full = call.size() > 3 && is_word(call[3], "full");
  const bool has_count = is_full && call.size() == 6 && is_word(call[4], "count");
  if (call.size() != (has_count ? 6U : is_full ? 4U : 3U)) throw bad_subcommand_syntax(call);
  const std::int64_t count = has_count ? to_integer(call[5]) : kUsualCount;
  return edit_sequence(call, make_edit(StreamEdit::describe, is_full,
                                       count < 0    ? kUsualCount
                                       : count == 0 ? INT64_MAX
                                                    : count));
}

Translation xinfo_groups(const KeyCall& call) { return edit_sequence(call, make_edit(StreamEdit::describe_groups)); }

Translation xinfo_consumers(const KeyCall& call) {
  return edit_group(call, make_edit(StreamEdit::describe_consumers, call[3], call.service.wall_ms()),
                    {.group = missing_group_text(call)});
}

constexpr KeyPositions kStreamOfSubcommand{2, 2, 1};

constexpr Command kStreamGroupCommands[] = {
    {"xack", -4, Access::writes, kOneKey, xack},
    {"xautoclaim", -6, Access::writes, kOneKey, xautoclaim},
    {"xclaim", -6, Access::writes, kOneKey, xclaim},
    {"xgroup", -2},
    {"xgroup|create", -5, Access::writes, kStreamOfSubcommand, xgroup_position<StreamEdit::create_group>},
    {"xgroup|createconsumer", 5, Access::writes, kStreamOfSubcommand, xgroup_createconsumer},
    {"xgroup|delconsumer", 5, Access::writes, kStreamOfSubcommand, xgroup_delconsumer},
    {"xgroup|destroy", 4, Access::writes, kStreamOfSubcommand, xgroup_destroy},
    {"xgroup|setid", -5, Access::writes, kStreamOfSubcommand, xgroup_position<StreamEdit::set_group_id>},
    {"xinfo", -2},
    {"xinfo|consumers", 4, Access::reads, kStreamOfSubcommand, xinfo_consumers},
    {"xinfo|groups", 3, Access::reads, kStreamOfSubcommand, xinfo_groups},
    {"xinfo|stream", -3, Access::reads, kStreamOfSubcommand, xinfo_stream},
    {"xpending", -3, Access::reads, kOneKey, xpending},
};

}  // namespace

std::span<const Command> stream_group_commands() { return kStreamGroupCommands; }

}  // namespace dhtd::redis
