#include "redis/scripts/script_command.h"

#include <string>
#include <utility>
#include <vector>

#include "redis/scripts/script_router.h"

namespace dhtd::redis {
namespace {

/// A few bytes can ask for a large reply. A small one is always sent.
constexpr std::size_t kUncountedReplyBytes = std::size_t{64} * 1024;

}  // namespace

JobResult script_result(listener::MemoryShare& memory, ScriptOutcome&& outcome) {
  if (outcome.was_stopped && !outcome.error)
    return {.error = dht::Errc::not_applied, .stop_reply = std::move(outcome.reply), .rerun = outcome.rerun};
  const std::size_t bytes = outcome.reply.size();
  if (bytes > kUncountedReplyBytes) {
    if (!memory.collect(bytes)) outcome.error = dht::Errc::overloaded;
    memory.release_collected(bytes);
  }
  return {.error = outcome.error,
          .has_written = outcome.has_written,
          .is_only_reply_dropped = outcome.has_written,
          .replies = std::move(outcome.reply),
          .rerun = outcome.rerun};
}

void run_script(const JobContext& context, access::Account& account, ScriptRequest&& request, JobHandler handler) {
  access::Account& audited = account.in(context.database);
  request.reports_changes = !account.audit().prefixes().empty() && !request.is_read_only;
  // After an unknown outcome only the named keys can be logged.
  std::vector<std::string> named;
  const auto note_key = [&client = context.host.client(), database = context.database,
                         writes = !request.is_read_only](std::string_view key) {
    database.has_prefix() ? client.note_key(database.prefix().append(key), writes) : client.note_key(key, writes);
  };
  request.for_each_key([&](std::string_view key) {
    if (request.reports_changes) named.emplace_back(key);
    note_key(key);
  });
  auto finish = [&host = context.host, &audited, note_key, named = std::move(named), script = request.script,
                 slot = request.slot(), database = context.database,
                 handler = std::move(handler)](std::error_code /*none*/, ScriptOutcome&& outcome) mutable {
    for (const std::string& key : outcome.found_keys) {
      note_key(key);
      if (slot && database.slot_of(key) != slot) script->finds_other_slots = true;
    }
    for (const auto& [key, is_erased] : outcome.changes)
      audited.audit_change(key, is_erased, {});
    if (outcome.error == dht::Errc::outcome_unknown) {
      for (const std::string& key : named)
        audited.audit_change(key, false, outcome.error);
    }
    note_refusal(host, outcome);
    handler(script_result(host.memory(), std::move(outcome)));
  };
  context.service.lua->run(std::move(request), [later = listener::on_thread_of(context.host, std::move(finish))](
                                                   ScriptOutcome&& outcome) mutable { later({}, std::move(outcome)); });
}

void note_refusal(listener::SessionHost& host, const ScriptOutcome& outcome) {
  if (outcome.was_refused) host.login().log_refusal(access::RefusalReason::prefix, "a command of a script");
}

}  // namespace dhtd::redis
