#include "redis/command.h"

#include <utility>

#include "admin/key_locator.h"
#include "base/integer_text.h"
#include "model/reserved_keys.h"
#include "model/transaction_run.h"
#include "redis/blocking/blocked_client.h"
#include "redis/commands/support/table_walk.h"
#include "redis/protocol/error_texts.h"
#include "redis/scripts/spanning_script.h"
#include "redis/transactions/full_collection.h"

namespace dhtd::redis {
namespace {

/// The read begins in the client's turn, so that it counts for this client.
void explain_addition(dht::Table& table, std::string key, Replier replier) {
  const auto host = replier.host().shared_from_this();
  host->post([&table, key = std::move(key), replier = std::move(replier)]() mutable {
    find_addition_error(table, key,
                        [late = std::move(replier)](std::error_code cause) mutable { late.send_error(cause); });
  });
}

void run_on_keys(const CommandCall& call, SlotUse slots, Replier& replier) {
  // A small command in one slot is one transaction under all rules, and needs no job.
  if (!slots.is_several() && !spans_custom_partitions(call)) {
    Translation translation = checked_translation(call);
    const std::size_t steps = translation.steps.size();
    if (!translation.decide && steps > 0 && steps <= dht::kMaxTransactionSteps) {
      const Step& first = translation.steps.front();
      std::string counter(first.action == Step::Action::add ? first.key : "");
      call.table().transact(
          translation.steps, {call.service.deadline()},
          [&table = call.table(), counter = std::move(counter), replier = std::move(replier),
           reply = std::move(translation.reply)](std::error_code error, const dht::TransactionResult& result) mutable {
            if (error == dht::Errc::not_an_integer) {
              return explain_addition(table, std::move(counter), std::move(replier));
            }
            if (error) return replier.send_error(error);
            replier.send([&](ReplyWriter& out) { reply(out, result.steps); });
          });
      return;
    }
  }
  // A job needs the arguments after this call has returned.
  OwnedArguments arguments(call.arguments);
  Translation translation = checked_translation(call.with(call.command, arguments.get()));
  const KeyWork work =
      work_of(call, call.command.script != nullptr ? KeyWork::Kind::indivisible : kind_of(translation));
  auto reply = [arguments = std::move(arguments), replier = std::move(replier)](JobResult result) mutable {
    replier.send_owned(std::move(result).to_reply(replier.admin()));
  };
  run_key_job(call.context(), std::move(translation), call.client.version, std::move(reply), work);
}

}  // namespace

Arguments key_arguments(const Command& command, Arguments arguments) noexcept {
  const KeyPositions& keys = command.keys;
  if (keys.count_at != 0) {
    const auto count = static_cast<std::size_t>(dht::base::parse_integer(arguments[keys.count_at]).value_or(0));
    const Arguments rest = arguments.subspan(keys.count_at + 1);
    if (keys.first == 0) return count <= rest.size() ? rest.first(count) : Arguments();
    return arguments.subspan(keys.count_at - 1, count <= rest.size() ? 2 + count : 1);
  }
  if (keys.first == 0) return keys.find != nullptr ? keys.find(arguments) : Arguments();
  const auto end = static_cast<std::size_t>((keys.last < 0 ? std::ssize(arguments) : 0) + keys.last + 1);
  return arguments.first(end).subspan(static_cast<std::size_t>(keys.first));
}

SlotUse slots_of(const KeyCall& call) {
  if (call.command.walk != nullptr) return SlotUse::several();
  const Arguments keys = key_arguments(call.command, call.arguments);
  SlotUse slots;
  for (std::size_t i = 0; i < keys.size() && !slots.is_several(); i = call.command.keys.next(i))
    slots.add(SlotUse::of(call.database, keys[i]));
  return slots;
}

bool spans_custom_partitions(const KeyCall& call) {
  if (call.service.admin.custom_partitioner() == nullptr) return false;
  const Arguments keys = key_arguments(call.command, call.arguments);
  const KeyPositions& positions = call.command.keys;
  if (keys.size() <= positions.next(0)) return false;
  const KeyLocator locator(call.service.admin, call.database);
  const dht::PartitionId first = locator.custom_partition_of(keys.front());
  for (std::size_t i = positions.next(0); i < keys.size(); i = positions.next(i)) {
    if (locator.custom_partition_of(keys[i]) != first) return true;
  }
  return false;
}

SlotRules slot_rules(const KeyCall& call) noexcept {
  return {.needs_one_slot = call.is_on_cluster_port || call.service.exec_needs_one_slot,
          .runs_by_slot = call.is_on_cluster_port || call.service.exec_by_slot};
}

KeyWork work_of(const KeyCall& call, KeyWork::Kind kind) {
  const std::size_t keys = key_arguments(call.command, call.arguments).size() / call.command.keys.stride();
  return {.kind = kind,
          .rules = slot_rules(call),
          .is_scattered = keys > 1 && has_scattered_keys(call),
          .is_too_large = keys > dht::kMaxTotalTransactionSteps};
}

bool refuses_slots(const KeyCall& call) {
  KeyWork work = work_of(call, KeyWork::Kind::indivisible);
  work.is_too_large = false;  // that has an error of its own
  return choose_execution(work, call.service) == Execution::refused;
}

access::Database to_database(std::string_view argument) {
  const std::int64_t number = to_integer(argument);
  if (number < 0 || number >= access::Database::kCount) throw CommandError("ERR DB index is out of range");
  return access::Database(static_cast<unsigned>(number));
}

void check_access(const CommandCall& call) {
  const access::Account& account = call.account;
  if (!account.has_role(call.command.role())) {
    // Redis' exporter asks for the slow log at each scrape, with a token that may only read.
    if (!account.is_authenticated() || !call.command.name.starts_with("slowlog|") ||
        call.command.name == "slowlog|reset")
      call.host.login().log_refusal(account.refusal_reason(), call.command.name);
    if (!account.is_authenticated()) throw CommandError("NOAUTH Authentication required.");
    throw CommandError("NOPERM the command was not carried out: " + account.explain_refusal(call.command.role()));
  }
  if (call.command.is_flush() && call.service.flush_needs_operate && !account.has_role(access::Role::operate)) {
    call.host.login().log_refusal(access::RefusalReason::role, call.command.name);
    throw CommandError("NOPERM nothing was deleted, because this node runs with --flush-role operate: " +
                       account.explain_refusal(access::Role::operate));
  }
  if (account.token().prefix.empty()) return;
  const Arguments keys = key_arguments(call.command, call.arguments);
  for (std::size_t i = 0; i < keys.size(); i = call.command.keys.next(i)) {
    if (account.may_use(keys[i])) continue;
    call.host.login().log_refusal(access::RefusalReason::prefix, call.command.name);
    throw CommandError(error_text(dht::Errc::access_denied));
  }
}

void enter_database(const CommandCall& call) {
  if (call.command.access != Access::none && call.client.has_select_failed) {
    throw CommandError(
        "ERR DB index is out of range: the last SELECT has failed, so the command was not carried out. Select one of "
        "the databases 0 to 15; the cluster port has only 0.");
  }
  if (!call.database.has_prefix()) return;
  const Arguments keys = key_arguments(call.command, call.arguments);
  for (std::size_t i = 0; i < keys.size(); i = call.command.keys.next(i)) {
    if (!keys[i].empty()) check_key(call.service.limits, call.database, keys[i]);
  }
  if (call.command.access == Access::writes)
    call.service.database_marker.note_write(call.service.unchecked_table, call.service.now());
}

void check_entry(const listener::ConnectionLimits& limits, std::string_view key, std::string_view value) {
  if (key.empty()) throw RefusedEntry(error_text(dht::Errc::invalid_argument));
  if (key.size() > limits.max_key_bytes) throw RefusedEntry(limit_text(size_limit("key", limits.max_key_bytes)));
  if (value.size() > limits.max_value_bytes)
    throw RefusedEntry(limit_text(size_limit("value", limits.max_value_bytes)));
  refuse_forgery(value);
}

void check_key(const listener::ConnectionLimits& limits, access::Database database, std::string_view key) {
  if (database.has_prefix() && key.size() + database.prefix_bytes() > limits.max_key_bytes)
    throw RefusedEntry(
        limit_text(size_limit("key", limits.max_key_bytes) + ", and 16 bytes less outside of database 0"));
  check_entry(limits, key);
  if (!database.has_prefix() && dht::base::is_reserved_key(key)) {
    throw RefusedEntry(
        "ERR the command was not carried out: keys that begin with the byte 0xFF and 'dht-transaction-' are reserved.");
  }
}

Translation checked_translation(const KeyCall& call) {
  Translation translation = call.command.translate(call);
  // A RefusedEntry also refuses an atomic EXEC as a whole.
  if (translation.decide && refuses_slots(call)) throw RefusedEntry(cross_slot_text(call.service.admin));
  const listener::ConnectionLimits& limits = call.service.limits;
  const bool is_oom = call.service.full_collection_is_oom;
  for (const Step& step : translation.steps) {
    const bool is_edit = step.action == Step::Action::edit;
    check_entry(limits, step.key, step.action == Step::Action::put ? step.value : "");
    const std::error_code error = dht::base::check_steps({&step, 1}, limits.max_key_bytes, limits.max_value_bytes);
    if (error) throw RefusedEntry(is_edit ? full_collection_text(is_oom) : error_text(error));
  }
  if (is_oom) report_full_collection_as_oom(translation);
  return translation;
}

void find_addition_error(dht::Table& table, std::string_view key, dht::Function<void(std::error_code)> handler) {
  constexpr std::chrono::seconds kDeadline{1};  // only the text of the error depends on it
  table.get(key, {.deadline = kDeadline, .summarizes = true},
            [handler = std::move(handler)](std::error_code /*error*/, const std::optional<dht::Entry>& entry) mutable {
              handler(entry && is_collection(*entry) ? dht::Errc::wrong_type : dht::Errc::not_an_integer);
            });
}

void run_command(const CommandCall& call, SlotUse slots, Replier& replier) {
  const Command& command = call.command;
  try {
    enter_database(call);
  } catch (const CommandError& error) {
    if (command.name == "watch" && !call.client.queued) call.client.watch_error = error.what();
    throw;
  }
  if (command.block != nullptr && BlockedClient::begin(call, replier)) return;
  if (command.run != nullptr && command.run(call, replier)) return;
  if (command.script != nullptr) {
    if (std::optional<ScriptRequest> request = command.script(call))
      return run_script_in_order(call, *std::move(request), replier);
  }
  if (command.translate != nullptr) return run_on_keys(call, slots, replier);
  if (command.answer != nullptr) return replier.send([&](ReplyWriter& out) { command.answer(call, out); });
  if (command.call_broker != nullptr)
    return command.call_broker(
        call, [replier = std::move(replier)](const std::string& reply) mutable { replier.send_raw(reply); });
  run_walk(*command.walk(call), replier);
}

void run_walk(TableWalk& walk, Replier& replier) { walk.start(reply_with_result(replier)); }

JobHandler reply_with_result(Replier& replier) {
  return [replier = std::move(replier)](JobResult result) mutable {
    replier.send_owned(std::move(result).to_reply(replier.admin()));
  };
}

}  // namespace dhtd::redis
