// The commands that read and write values: GET, SET and their relatives.

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "redis/command_table.h"
#include "redis/commands/support/collections.h"
#include "redis/commands/support/sliced_command.h"
#include "redis/commands/support/time_to_live.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

using dht::Precondition;

Translation with_old_value(Step step) {
  step.returns = Step::Returns::string_before;
  step.skips = true;
  return {{step}, reply_value};
}

/// The options of SET and GETEX. An option may be repeated, but must not contradict an earlier one.
struct SetOptions {
  Precondition condition{};
  bool returns_old_value = false;
  bool has_end_flag = false;  ///< KEEPTTL in SET, PERSIST in GETEX
  std::optional<TimeUnit> unit{};
  std::string_view time{};
};

SetOptions parse_set_options(Arguments words, std::string_view end_flag) {
  SetOptions options;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const std::optional<TimeUnit> unit = unit_of_option(words[i]);
    if (unit && !options.has_end_flag && options.unit.value_or(*unit) == *unit && i + 1 < words.size()) {
      options.unit = unit;
      options.time = words[++i];
    } else if (is_word(words[i], end_flag) && !options.unit) {
      options.has_end_flag = true;
    } else if (is_word(words[i], "nx") && options.condition != Precondition::present()) {
      options.condition = Precondition::absent();
    } else if (is_word(words[i], "xx") && options.condition != Precondition::absent()) {
      options.condition = Precondition::present();
    } else if (is_word(words[i], "get")) {
      options.returns_old_value = true;
    } else {
      refuse_missing_option(words[i]);
      throw CommandError(kSyntaxError);
    }
  }
  return options;
}

// Reading.

Translation get(const KeyCall& call) {
  return read_string(call.key(), [](ReplyWriter& out, const dht::StepResult& read) { out.value_or_null(read.value); });
}

bool run_get(const CommandCall& call, Replier& replier) {
  check_entry(call.service.limits, call.key());
  call.table().get(
      call.key(), {.deadline = call.service.deadline(), .summarizes = true},
      [replier = std::move(replier)](std::error_code error, const std::optional<dht::Entry>& entry) mutable {
        if (error) return replier.send_error(error);
        replier.send([&](ReplyWriter& out) {
          entry&& is_collection(*entry) ? out.error(kWrongType) : out.value_or_null(entry);
        });
      });
  return true;
}

Translation getdel(const KeyCall& call) { return with_old_value(borrowed::erase(call.key())); }

Translation getex(const KeyCall& call) {
  const SetOptions options = parse_set_options(call.arguments.subspan(2), "persist");
  if (options.returns_old_value || options.condition != Precondition()) throw CommandError(kSyntaxError);
  if (!options.unit) return options.has_end_flag ? with_old_value(remove_end(call.key())) : get(call);
  try {
    return with_old_value(end_after(call.key(), time_left_of_positive(call, options.time, *options.unit)));
  } catch (const CommandError& error) {
    return refuse_if_present(call.key(), error, reply_value);
  }
}

Translation getrange(const KeyCall& call) {
  const std::int64_t first = to_integer(call[2]);
  return read_bytes(call, first, to_integer(call[3]),
                    [](ReplyWriter& out, const Excerpt& range) { out.bulk(range.elements); });
}

Translation string_length(const KeyCall& call) {
  return read_bytes(call, 1, 0, [](ReplyWriter& out, const Excerpt& range) { out.integer(range.number); });
}

// Writing whole values.

Translation set(const KeyCall& call) {
  const SetOptions options = parse_set_options(call.arguments.subspan(3), "keepttl");
  Step step = borrowed::put(call.key(), call[2], {}, options.has_end_flag ? dht::Ttl::keep() : dht::Ttl());
  if (options.unit) {
    step.ttl = time_left_of_positive(call, options.time, *options.unit);
    if (step.ttl.time().count() == 0) step = borrowed::erase(call.key());
  }
  step = skip_unless(options.condition, step);
  return options.returns_old_value ? with_old_value(step) : Translation{{step}, reply_ok};
}

bool run_plain_set(const CommandCall& call, Replier& replier) {
  if (call.size() != 3) return false;
  check_entry(call.service.limits, call.key(), call[2]);
  call.table().put(call.key(), call[2], {call.service.deadline()},
                   [replier = std::move(replier)](std::error_code error, dht::WriteResult) mutable {
                     if (error) return replier.send_error(error);
                     replier.send([](ReplyWriter& out) { out.ok(); });
                   });
  return true;
}

template <const TimeUnit& kUnit>
Translation setex(const KeyCall& call) {
  return {{borrowed::put(call.key(), call[3], {}, time_left_of_positive(call, call[2], kUnit))}, reply_ok};
}

Translation getset(const KeyCall& call) { return with_old_value(borrowed::put(call.key(), call[2])); }

Translation mset(const KeyCall& call) {
  if (call.size() % 2 == 0) throw wrong_number_of_arguments(call.command.name);
  Translation translation{.reply = reply_ok};
  for (std::size_t i = 1; i < call.size(); i += 2)
    translation.steps.push_back(borrowed::put(call[i], call[i + 1]));
  return translation;
}

Translation msetnx(const KeyCall& call) {
  if (call.size() % 2 == 0) throw wrong_number_of_arguments(call.command.name);
  if (call.size() / 2 > dht::kMaxTotalTransactionSteps) throw RefusedEntry(limit_text(kPartitionLimits));
  return all_or_none(Precondition::absent(), mset(call).steps, 1);
}

// Writing parts of values.

Translation edit_string(const KeyCall& call, dht::Edit::Kind kind) {
  if (call.arguments.back().size() > call.service.limits.max_value_bytes) throw RefusedEntry(kStringTooLong);
  return edit_value(call.key(), kind, call.arguments.subspan(2), reply_string_edit);
}

Translation append(const KeyCall& call) { return edit_string(call, dht::Edit::Kind::append); }

Translation setrange(const KeyCall& call) {
  if (to_integer(call[2]) < 0) throw CommandError("ERR offset is out of range");
  return call[3].empty() ? string_length(call) : edit_string(call, dht::Edit::Kind::overwrite);
}

constexpr KeyPositions kKeysAndValues{1, -1, 2};

constexpr Command kStringCommands[] = {
    {.name = "get", .arity = 2, .access = Access::reads, .keys = kOneKey, .translate = get, .run = run_get},
    {.name = "set", .arity = -3, .access = Access::writes, .keys = kOneKey, .translate = set, .run = run_plain_set},
    {"append", 3, Access::writes, kOneKey, append},
    {"getdel", 2, Access::writes, kOneKey, getdel},
    {"getex", -2, Access::writes, kOneKey, getex},
    {"getrange", 4, Access::reads, kOneKey, getrange},
    {"getset", 3, Access::writes, kOneKey, getset},
    {.name = "mset",
     .arity = -3,
     .access = Access::writes,
     .keys = kKeysAndValues,
     .translate = mset,
     .run = run_in_slices},
    {"msetnx", -3, Access::writes, kKeysAndValues, msetnx},
    {"psetex", 4, Access::writes, kOneKey, setex<kMilliseconds>},
    {"setex", 4, Access::writes, kOneKey, setex<kSeconds>},
    {"setnx", 3, Access::writes, kOneKey, msetnx},
    {"setrange", 4, Access::writes, kOneKey, setrange},
    {"strlen", 2, Access::reads, kOneKey, string_length},
    {"substr", 4, Access::reads, kOneKey, getrange},
};

}  // namespace

std::span<const Command> string_commands() { return kStringCommands; }

}  // namespace dhtd::redis
