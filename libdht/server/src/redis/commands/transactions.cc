// MULTI, EXEC, DISCARD, WATCH and UNWATCH. WATCH of an absent key keeps an absence mark in place of a version.

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/integer_text.h"
#include "model/step_flags.h"
#include "redis/command_table.h"
#include "redis/commands/support/exec_run.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

void multi(const CommandCall& call, ReplyWriter& out) {
  if (call.client.queued) throw CommandError("ERR MULTI calls can not be nested");
  call.client.queued = QueuedCommands{};
  out.ok();
}

void discard(const CommandCall& call, ReplyWriter& out) {
  if (!call.client.queued) throw CommandError("ERR DISCARD without MULTI");
  call.client.end_transaction();
  out.ok();
}

SlotUse slots_of_keys(const CommandCall& call) {
  SlotUse slots = call.client.queued ? call.client.queued->slots : SlotUse();
  for (const auto& [key, version] : call.client.watched)
    slots.add(SlotUse::of(call.database, key));
  return slots;
}

/// True if a queued script may find keys in any slot.
bool has_roaming_script(const CommandCall& call) {
  return call.client.queued && call.client.queued->has_lua_script && !slot_rules(call).needs_one_slot;
}

/// Even a large deletion is no reason to divide an EXEC, so any write counts as one that stores.
KeyWork work_of_exec(const CommandCall& call) {
  using enum KeyWork::Kind;
  const bool is_indivisible =
      !call.client.watched.empty() || call.service.exec_needs_one_slot || has_roaming_script(call);
  const KeyWork::Kind of_commands = call.client.queued->writes ? stores : reads;
  return {.kind = is_indivisible ? indivisible : of_commands,
          .rules = slot_rules(call),
          .is_scattered = slots_of_keys(call).is_several()};
}

/// A transaction that publishes runs alone, so that the messages of the connection keep their order. So does a long
/// one, because later commands must not change the connection's state while it is translated, one with a script
/// that may find keys in any slot, and one that changes the connection's state at its end.
SlotUse slots_of_exec(const CommandCall& call) {
  const std::optional<QueuedCommands>& queued = call.client.queued;
  if (has_roaming_script(call)) return SlotUse::several();
  const auto has_effect = [](const QueuedCommands::Item& item) { return item.command->has_effect; };
  const bool runs_alone = queued && (queued->calls_broker || queued->items.size() > kMostPreparedAtOnce ||
                                     std::ranges::any_of(queued->items, has_effect));
  return runs_alone ? SlotUse::several() : slots_of_keys(call);
}

/// The hash slots of a transaction are found while it is queued, so it must stay in one database.
void check_one_database(const CommandCall& call, const QueuedCommands::Item& item) {
  if (item.command->name != "select") return;
  const std::optional<std::int64_t> number = dht::base::parse_integer(item.arguments.get()[1]);
  if (number && *number != call.database.number()) {
    throw CommandError(
        "EXECABORT Transaction discarded because of a SELECT of another database. Send the SELECT before MULTI.");
  }
}

/// Refuses an EXEC that writes and has a command on the whole table, because that command cannot be atomic.
void refuse_walk_with_writes(const ClientState& client) {
  const Command* walk = nullptr;
  bool has_write = false;
  for (const QueuedCommands::Item& item : client.queued->items) {
    const Command& command = *item.command;
    if (command.walk != nullptr) walk = &command;
    if (command.access == Access::writes && (command.walk == nullptr || !client.watched.empty())) has_write = true;
  }
  if (walk == nullptr || !has_write) return;
  throw CommandError("EXECABORT Transaction discarded because it writes, and '" + std::string(walk->name) +
                     "' cannot be atomic with writes. Send that command outside of MULTI.");
}

bool exec(const CommandCall& call, Replier& replier) {
  const ClientState& client = call.client;
  if (!client.queued) throw CommandError("ERR EXEC without MULTI");
  if (client.queued->has_error) throw CommandError("EXECABORT Transaction discarded because of previous errors.");
  if (!client.watch_error.empty()) throw CommandError(client.watch_error);
  // The token may have lost rights since the commands were queued.
  for (const QueuedCommands::Item& item : client.queued->items) {
    check_access(call.with(*item.command, item.arguments.get()));
    check_one_database(call, item);
  }
  const KeyWork work = work_of_exec(call);
  const Execution execution = choose_execution(work, call.service);
  if (execution == Execution::refused) throw CommandError(error_text(dht::Errc::different_slots));
  if (execution == Execution::one_transaction) refuse_walk_with_writes(client);
  run_exec(call, std::move(replier), work);
  return true;
}

/// WATCH runs alone, because its result changes what the next commands do.
SlotUse slots_of_watch(const CommandCall&) { return SlotUse::several(); }

bool watch(const CommandCall& call, Replier& replier) {
  ClientState& client = call.client;
  if (client.queued) throw CommandError("ERR WATCH inside MULTI is not allowed");
  OwnedArguments keys(call.arguments.subspan(1));
  if (client.watched.size() + keys.get().size() >= dht::kMaxTransactionSteps) {
    client.watch_error = limit_text("a connection watches at most 1023 keys");
    throw CommandError(client.watch_error);
  }
  std::vector<Step> steps;
  for (const std::string_view key : keys.get()) {
    if (key.size() > call.service.limits.max_key_bytes)
      throw CommandError(client.watch_error = limit_text(size_limit("key", call.service.limits.max_key_bytes)));
    steps.push_back({.key = key, .flags = dht::base::kMarksAbsence});
  }
  if (refuses_slots(call)) {
    client.watch_error = cross_slot_text(call.service.admin);
    throw CommandError(client.watch_error);
  }
  call.table().transact(
      steps, {call.service.deadline()},
      listener::on_thread_of(call.host, [&client, keys = std::move(keys), replier = std::move(replier)](
                                            std::error_code error, const dht::TransactionResult& result) mutable {
        if (error) client.watch_error = error_text(error, replier.admin());
        for (std::size_t i = 0; i < result.steps.size(); ++i)
          client.watch(keys.get()[i], result.steps[i].version);
        replier.send([&](ReplyWriter& out) { error ? out.error(client.watch_error) : out.ok(); });
      }));
  return true;
}

void unwatch(const CommandCall& call, ReplyWriter& out) {
  call.client.end_transaction();
  out.ok();
}

constexpr Command kTransactionCommands[] = {
    {.name = "discard", .arity = 1, .answer = discard, .is_never_queued = true},
    {.name = "exec", .arity = 1, .run = exec, .slots = slots_of_exec, .is_never_queued = true},
    {.name = "multi", .arity = 1, .answer = multi, .is_never_queued = true},
    {.name = "unwatch", .arity = 1, .answer = unwatch},
    {.name = "watch",
     .arity = -2,
     .access = Access::reads,
     .keys = kOnlyKeys,
     .run = watch,
     .slots = slots_of_watch,
     .is_never_queued = true},
};

}  // namespace

std::span<const Command> transaction_commands() { return kTransactionCommands; }

}  // namespace dhtd::redis
