// The commands that erase entries or describe them: DEL, EXISTS, TYPE and their relatives.

#include "base/integer_text.h"
#include "redis/command_table.h"
#include "redis/commands/support/collections.h"
#include "redis/commands/support/sliced_command.h"

namespace dhtd::redis {
namespace {

/// About the memory of an entry beside its key and value.
constexpr std::size_t kEntryOverheadBytes = 40;
/// Redis calls a value up to this size "embstr".
constexpr std::size_t kLongestEmbeddedString = 44;
/// No larger collection has a compact encoding: 128 fields with names and values of 64 bytes take a little less.
constexpr std::size_t kMostCompactBytes = 17'000;

/// Carries out `step` for each key, and answers how many keys existed.
Translation for_each_key(const KeyCall& call, Step step) {
  Translation translation{.reply = reply_existed_count};
  for (const std::string_view key : call.arguments.subspan(1)) {
    step.key = key;
    translation.steps.push_back(step);
  }
  return translation;
}

Translation del(const KeyCall& call) { return for_each_key(call, borrowed::erase({})); }
Translation exists(const KeyCall& call) { return for_each_key(call, read_without_value({})); }

/// A read of only its version does not protect an entry from eviction. The condition makes the primary read the value
/// without sending it.
Translation touch(const KeyCall& call) {
  return for_each_key(call, skip_unless(borrowed::equals(""), read_without_value({})));
}

Translation type(const KeyCall& call) {
  return read_with_query(call.key(), {}, [](ReplyWriter& out, StepResults results) {
    out.status(results[0].existed ? type_name_of(dht::base::excerpt_in(results[0], {}).type) : "none");
  });
}

Translation memory_usage(const KeyCall& call) {
  for (std::size_t i = 3; i < call.size(); i += 2) {
    if (!is_word(call[i], "samples") || i + 1 == call.size() || to_integer(call[i + 1]) < 0)
      throw CommandError(kSyntaxError);
  }
  return read_with_query(call[2], {}, [key_bytes = call[2].size()](ReplyWriter& out, StepResults results) {
    const Excerpt summary = dht::base::excerpt_in(results[0], {});
    const std::size_t value_bytes = summary.type == ValueType::string ? value_of(results[0]).size() : summary.number;
    results[0].existed ? out.integer(key_bytes + value_bytes + kEntryOverheadBytes) : out.null();
  });
}

/// Returns the encoding that Redis has if one command stores this value.
std::string_view encoding_of(const dht::StepResult& read) {
  const Excerpt summary = dht::base::excerpt_in(read, {.limit = kMostCompactBytes});
  if (dht::base::is_sequence(summary.type))
    return summary.type == ValueType::list ? "quicklist" : type_name_of(summary.type);
  if (const auto collection = Collection::in(summary.elements)) {
    if (is_integer_set(*collection)) return "intset";
    if (is_small_hash(*collection)) return "listpack";
  }
  if (summary.type != ValueType::string) return summary.type == ValueType::sorted_set ? "skiplist" : "hashtable";
  const std::string_view value = value_of(read);
  if (dht::base::parse_integer(value)) return "int";
  return value.size() <= kLongestEmbeddedString ? "embstr" : "raw";
}

Translation object_encoding(const KeyCall& call) {
  return read_with_query(call[2], {.limit = kMostCompactBytes}, [](ReplyWriter& out, StepResults results) {
    results[0].existed ? out.bulk(encoding_of(results[0])) : out.null();
  });
}

Translation object_refcount(const KeyCall& call) {
  return {{read_without_value(call[2])},
          [](ReplyWriter& out, StepResults results) { results[0].existed ? out.integer(1) : out.null(); }};
}

Translation object_use(const KeyCall& call) {
  return {{read_without_value(call[2])}, [](ReplyWriter& out, StepResults results) {
            results[0].existed ? out.error("ERR dhtd does not track when or how often a key is used") : out.null();
          }};
}

constexpr KeyPositions kKeyOfSubcommand{2, 2, 1};

constexpr Command kKeyCommands[] = {
    {.name = "del", .arity = -2, .access = Access::writes, .keys = kOnlyKeys, .translate = del, .run = run_in_slices},
    {.name = "exists",
     .arity = -2,
     .access = Access::reads,
     .keys = kOnlyKeys,
     .translate = exists,
     .run = run_in_slices},
    {"memory", -2},
    {"memory|usage", -3, Access::reads, kKeyOfSubcommand, memory_usage},
    {"object", -2},
    {"object|encoding", 3, Access::reads, kKeyOfSubcommand, object_encoding},
    {"object|freq", 3, Access::reads, kKeyOfSubcommand, object_use},
    {"object|idletime", 3, Access::reads, kKeyOfSubcommand, object_use},
    {"object|refcount", 3, Access::reads, kKeyOfSubcommand, object_refcount},
    {.name = "touch",
     .arity = -2,
     .access = Access::reads,
     .keys = kOnlyKeys,
     .translate = touch,
     .run = run_in_slices},
    {"type", 2, Access::reads, kOneKey, type},
    {.name = "unlink",
     .arity = -2,
     .access = Access::writes,
     .keys = kOnlyKeys,
     .translate = del,
     .run = run_in_slices},
};

}  // namespace

std::span<const Command> key_commands() { return kKeyCommands; }

}  // namespace dhtd::redis
