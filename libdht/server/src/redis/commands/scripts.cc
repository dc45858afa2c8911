// EVAL, EVALSHA and SCRIPT. A script of known_scripts.h becomes a transaction. All others need --lua.

#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "base/assert.h"
#include "redis/command_table.h"
#include "redis/protocol/error_texts.h"
#include "redis/scripts/known_scripts.h"
#include "redis/scripts/script_messages.h"
#include "redis/scripts/script_router.h"
#include "redis/scripts/script_text.h"
#include "redis/scripts/spanning_script.h"

namespace dhtd::redis {
namespace {

RefusedScript without_lua(RedisService& service, const std::string& sha1) {
  service.unsupported.note_script(sha1);
  return RefusedScript("ERR unknown script " + sha1 +
                       ": Lua is off, so nothing was changed. Start all nodes of dhtd with --lua. Without Lua, "
                       "dhtd runs only the scripts of the libraries that scripts.md lists.");
}

/// With Lua only the very text of a library counts as known, because a similar one may differ in its errors.
ScriptPtr script_of_text(RedisService& service, std::string_view text, ScriptCache::Origin origin) {
  std::string sha1 = sha1_of(text);
  ScriptPtr script = service.scripts.find(sha1);
  if (script && origin == ScriptCache::Origin::eval) return script;
  if (!script) {
    const KnownScript* known = script_with_sha1(sha1);
    if (known == nullptr && service.lua == nullptr) known = script_with_normal_form_of(text);
    if (known == nullptr && service.lua == nullptr) throw without_lua(service, sha1);
    script = std::make_shared<const Script>(std::move(sha1), service.lua != nullptr ? text : "", known);
  }
  service.scripts.add(script, origin);
  return script;
}

void check_key_count(const KeyCall& call) {
  const std::int64_t keys = to_integer(call[2]);
  if (keys > std::ssize(call.arguments) - 3)
    throw CommandError("ERR Number of keys can't be greater than number of args");
  if (keys < 0) throw CommandError("ERR Number of keys can't be negative");
}

struct CalledScript {
  ScriptPtr script;  ///< null for the digest of a known script whose text this node has not seen
  const KnownScript* known = nullptr;
};

CalledScript find_called(const KeyCall& call) {
  constexpr std::size_t kDigestBytes = 40;
  constexpr const char* kNoScript = "NOSCRIPT No matching script. Please use EVAL.";
  const bool has_digest = call.command.name.starts_with("evalsha");
  if (has_digest && call[1].size() != kDigestBytes) throw CommandError(kNoScript);
  check_key_count(call);
  CalledScript called;
  if (has_digest) {
    const std::string sha1 = to_lower(call[1]);
    called.script = call.service.scripts.find(sha1);
    if (!called.script) called.known = script_with_sha1(sha1);
  } else {
    called.script = script_of_text(call.service, call[1], ScriptCache::Origin::eval);
  }
  if (called.script) called.known = called.script->known;
  // The transaction of a known script may write.
  if (call.command.access == Access::reads) called.known = nullptr;
  if (called.known == nullptr && !called.script) throw CommandError(kNoScript);
  if (called.known == nullptr && call.service.lua == nullptr) throw without_lua(call.service, called.script->sha1);
  return called;
}

/// Empty if the keys can share a transaction.
std::string cross_slot_refusal(const KeyCall& call) {
  if (!refuses_slots(call)) return {};
  return spans_custom_partitions(call) ? cross_slot_text(call.service.admin) : cross_slot_script_text(call.database);
}

Translation translate_known(const KeyCall& call) {
  const KnownScript* const script = find_called(call).known;
  DHT_ASSERT(script != nullptr);  // `lua_request` takes the others
  const Arguments keys = key_arguments(call.command, call.arguments);
  const Arguments values = call.arguments.subspan(3 + keys.size());
  if (keys.empty() || values.size() < script->least_values) {
    throw CommandError("ERR the script was not run: it needs a key and " + std::to_string(script->least_values) +
                       " further arguments");
  }
  if (const std::string refusal = cross_slot_refusal(call); !refusal.empty()) throw RefusedScript(refusal);
  return script->translate({call, keys, values});
}

std::optional<ScriptRequest> lua_request(const CommandCall& call) {
  if (call.service.lua == nullptr) return std::nullopt;
  auto [script, known] = find_called(call);
  if (known != nullptr) return std::nullopt;
  const bool is_read_only = call.command.access == Access::reads;
  if (is_read_only && script->shebang_bytes != 0 && !script->is_read_only)
    throw CommandError("ERR Can not execute a script with write flag using *_ro command.");
  const Arguments keys = key_arguments(call.command, call.arguments);
  if (const std::string limit = exceeded_key_limit(keys.size(), call.service); !limit.empty())
    throw RefusedScript(limit_text(limit));
  for (const std::string_view key : keys) {
    if (!key.empty()) check_key(call.service.limits, call.database, key);
  }
  if (const std::string refusal = cross_slot_refusal(call); !refusal.empty()) throw RefusedScript(refusal);
  return ScriptRequest{.script = script,
                       .words = OwnedArguments(call.arguments.subspan(3)),
                       .key_count = keys.size(),
                       .version = call.client.version,
                       .database = call.database,
                       .prefix = call.account.token().prefix,
                       .is_read_only = is_read_only || script->is_read_only,
                       .may_span_slots = !slot_rules(call).needs_one_slot,
                       .token_name = call.account.token().name,
                       .tenant = &call.account,
                       .client = call.host.client().shared_from_this()};
}

bool run_across_slots(const CommandCall& call, Replier& replier) {
  if (!work_of(call, KeyWork::Kind::indivisible).is_scattered) return false;
  std::optional<ScriptRequest> request = lua_request(call);
  if (!request) return false;
  run_script_or_renewal(call.context(), call.account, *std::move(request), reply_with_result(replier));
  return true;
}

/// A Lua script without KEYS may use any slot.
SlotUse slots_of_eval(const CommandCall& call) {
  const SlotUse slots = slots_of(call);
  return slots.only_slot() || call.service.lua == nullptr ? slots : SlotUse::several();
}

// SCRIPT LOAD and FLUSH reach all members, because the next command may come to another one. Inside MULTI, and without
// Lua, they concern this node alone.

SlotUse slots_of_cache_command(const CommandCall& call) {
  return call.service.lua != nullptr && !call.client.queued ? SlotUse::several() : SlotUse();
}

void script_load(const CommandCall& call, ReplyWriter& out) {
  out.bulk(script_of_text(call.service, call[2], ScriptCache::Origin::load)->sha1);
}

bool load_in_cluster(const CommandCall& call, Replier& replier) {
  ScriptRouter* const lua = call.service.lua;
  if (lua == nullptr) return false;
  const ScriptPtr script = script_of_text(call.service, call[2], ScriptCache::Origin::load);
  lua->run({.script = script, .only_compiles = true, .tenant = &call.account},
           [lua, script, replier = std::move(replier)](const ScriptOutcome& compiled) mutable {
             if (compiled.error) return replier.send_error(compiled.error);
             if (!compiled.reply.empty()) return replier.send_raw(compiled.reply);
             lua->tell_members(encode_load_question(*script), [script, late = std::move(replier)]() mutable {
               late.send([&](ReplyWriter& out) { out.bulk(script->sha1); });
             });
           });
  return true;
}

void flush_own_scripts(const CommandCall& call) {
  if (call.size() > 3 || (call.size() == 3 && !is_word(call[2], "sync") && !is_word(call[2], "async")))
    throw CommandError("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
  call.service.scripts.clear();
  call.account.audit().log_result(access::AuditLog::subject_of("SCRIPT FLUSH", call.client_name()));
}

void script_flush(const CommandCall& call, ReplyWriter& out) {
  flush_own_scripts(call);
  out.ok();
}

bool flush_in_cluster(const CommandCall& call, Replier& replier) {
  if (call.service.lua == nullptr) return false;
  flush_own_scripts(call);
  call.service.lua->tell_members(encode_flush_question(),
                                 [replier = std::move(replier)]() mutable { replier.send_raw("+OK\r\n"); });
  return true;
}

void script_exists(const CommandCall& call, ReplyWriter& out) {
  out.array(call.size() - 2);
  for (const std::string_view digest : call.arguments.subspan(2)) {
    const std::string sha1 = to_lower(excerpt_of(digest));
    out.integer(script_with_sha1(sha1) != nullptr || call.service.scripts.find(sha1) != nullptr);
  }
}

/// A script that takes too long is stopped anyway.
void script_kill(const CommandCall&, ReplyWriter& out) { out.error("NOTBUSY No scripts in execution right now."); }

constexpr Command eval_command(std::string_view name, Access access) {
  return {.name = name,
          .arity = -3,
          .access = access,
          .keys = {.count_at = 2},
          .translate = translate_known,
          .script = lua_request,
          .run = run_across_slots,
          .slots = slots_of_eval};
}

constexpr Command kScriptCommands[] = {
    eval_command("eval", Access::writes),
    eval_command("eval_ro", Access::reads),
    eval_command("evalsha", Access::writes),
    eval_command("evalsha_ro", Access::reads),
    {.name = "script", .arity = -2},
    {.name = "script|exists", .arity = -3, .answer = script_exists, .slots = slots_of_cache_command},
    {.name = "script|flush",
     .arity = -2,
     .answer = script_flush,
     .run = flush_in_cluster,
     .slots = slots_of_cache_command,
     .has_effect = true,
     .least_role = access::Role::write},
    {.name = "script|kill", .arity = 2, .answer = script_kill, .least_role = access::Role::write},
    {.name = "script|load",
     .arity = 3,
     .answer = script_load,
     .run = load_in_cluster,
     .slots = slots_of_cache_command,
     .least_role = access::Role::write},
};

}  // namespace

std::span<const Command> script_commands() { return kScriptCommands; }

}  // namespace dhtd::redis
