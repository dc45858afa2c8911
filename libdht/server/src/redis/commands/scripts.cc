// EVAL, EVALSHA and SCRIPT, for the scripts in known_scripts.h.

#include <iterator>
#include <string>

#include "redis/command_table.h"
#include "redis/known_scripts.h"
#include "redis/script_text.h"

namespace dhtd::redis {
namespace {

const KnownScript* find_script(RedisService& service, const std::string& sha1) {
  const KnownScript* script = script_with_sha1(sha1);
  return script != nullptr ? script : service.scripts.find(sha1);
}

const KnownScript& load_script(RedisService& service, std::string_view text) {
  const std::string sha1 = sha1_of(text);
  if (const KnownScript* script = find_script(service, sha1)) return *script;
  if (const KnownScript* script = script_with_normal_form_of(text)) {
    service.scripts.add(sha1, *script);
    return *script;
  }
  service.unsupported.note_script(sha1);
  throw CommandError(
      "ERR unknown script " + sha1 +
      ": dhtd has no Lua, and runs only the scripts of the lock and limiter libraries that its redis.md "
      "lists. Nothing was changed. In your own code, use WATCH and MULTI. If a library has sent the script, "
      "use one of those libraries, or give this one a Redis of its own.");
}

void check_key_count(const CommandCall& call) {
  const std::int64_t keys = to_integer(call[2]);
  if (keys > std::ssize(call.arguments) - 3)
    throw CommandError("ERR Number of keys can't be greater than number of args");
  if (keys < 0) throw CommandError("ERR Number of keys can't be negative");
}

Translation translate_script(const CommandCall& call, const KnownScript& script) {
  const Arguments keys = key_arguments(call.command, call.arguments);
  const Arguments values = call.arguments.subspan(3 + keys.size());
  if (keys.empty() || values.size() < script.least_values) {
    throw CommandError("ERR the script was not run: it needs a key and " + std::to_string(script.least_values) +
                       " further arguments");
  }
  if (slots_of(call).is_several()) throw CommandError(kCrossSlot);
  return script.translate({call, keys, values});
}

Translation eval(const CommandCall& call) {
  check_key_count(call);
  return translate_script(call, load_script(call.service, call[1]));
}

Translation evalsha(const CommandCall& call) {
  check_key_count(call);
  const KnownScript* script = find_script(call.service, to_lower(call[1]));
  if (script == nullptr) throw CommandError("NOSCRIPT No matching script. Please use EVAL.");
  return translate_script(call, *script);
}

void script_load(const CommandCall& call, ReplyWriter& out) {
  load_script(call.service, call[2]);
  out.bulk(sha1_of(call[2]));
}

void script_exists(const CommandCall& call, ReplyWriter& out) {
  out.array(call.size() - 2);
  for (const std::string_view sha1 : call.arguments.subspan(2))
    out.integer(find_script(call.service, to_lower(sha1)) != nullptr);
}

void script_flush(const CommandCall& call, ReplyWriter& out) {
  call.service.scripts.clear();
  out.ok();
}

constexpr Command kScriptCommands[] = {
    {"eval", -3, Access::writes, {.count_at = 2}, eval},
    {"evalsha", -3, Access::writes, {.count_at = 2}, evalsha},
    {.name = "script", .arity = -2},
    {.name = "script|exists", .arity = -3, .answer = script_exists},
    {.name = "script|flush", .arity = -2, .answer = script_flush, .least_role = access::Role::write},
    {.name = "script|load", .arity = 3, .answer = script_load, .least_role = access::Role::write},
};

}  // namespace

std::span<const Command> script_commands() { return kScriptCommands; }

}  // namespace dhtd::redis
