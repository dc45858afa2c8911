// RedisSession: which commands of a pipeline wait for earlier ones, and which go together.
#include <algorithm>
#include <optional>

#include "redis/session/redis_session.h"

namespace dhtd::redis {

/// The next parse invalidates the arguments of the batch. A group stays open if more input has arrived.
void RedisSession::release_arguments() {
  if (grouping_ == pipeline::GroupMode::none || reader_.waiting_bytes() == 0) return send_batch();
  command_batch_.copy_arguments();
}

void RedisSession::send_batch() {
  if (command_batch_.empty()) return;
  uses_batches_ = command_batch_.size() > 1;
  if (!uses_batches_ || grouping_ == pipeline::GroupMode::once) grouping_ = pipeline::GroupMode::none;
  const bool is_in_one_slot = command_batch_.is_in_one_slot();
  observed_.is_write_ordered = false;
  command_batch_.send(group_policy_);
  if (!is_in_one_slot || !observed_.is_write_ordered) end_of_writes_ = end_of_batch_;
}

/// Returns false if the command must wait for an earlier one. Sets `batched` if the command joins the batch.
bool RedisSession::take_turn(const CommandCall& call, SlotUse slots, bool writes, std::optional<Translation>& batched) {
  if (!command_batch_.empty()) {
    // No command outside of the batch is in flight in a slot of the batch.
    const bool shares_slot = command_batch_.has_slot(slots);
    const bool is_independent =
        !shares_slot && grouping_ != pipeline::GroupMode::none && slots.only_slot() && !replies_.has_conflict(slots);
    if (is_independent && call.command.access == Access::reads) return true;
    const bool is_full = grouping_ != pipeline::GroupMode::none && command_batch_.has_full_result();
    if ((shares_slot || is_independent) && !is_full) batched = command_batch_.translate(call, slots);
    if (batched) return true;
    send_batch();
  }
  if (writes && must_follow_write(call.command)) {
    if (!waits_for_write_) grouping_ = group_policy_.after_wait(*service_.admin.map(), replies_.next_number());
    waits_for_write_ = true;
    if (grouping_ != pipeline::GroupMode::none || replies_.has_conflict(slots)) uses_batches_ = true;
    return false;
  }
  waits_for_write_ = false;
  if (replies_.has_conflict(slots)) {
    uses_batches_ = true;
    return false;
  }
  if (uses_batches_) batched = command_batch_.translate(call, slots);
  return true;
}

bool RedisSession::must_follow_write(const Command& command) const {
  const auto end = command.is_lua_script(service_) ? end_of_writes_ : std::max(end_of_writes_, end_of_scripts_);
  if (replies_.is_complete_before(end)) return false;
  return client_.view == View::one_redis && !service_.exec_by_slot;
}

/// Call this after a write has begun outside of a batch, unless all commands are complete.
void RedisSession::note_write_in_flight(const Command& command, const BegunCommand& begun, SlotUse slots) {
  if (replies_.is_last_complete()) return;
  if (command.is_lua_script(service_)) {
    end_of_scripts_ = replies_.next_number();
    return;
  }
  // Any other command may be several writes, of which only one is ordered.
  const bool is_one_write = slots.only_slot() && begun.keys <= dht::kMaxTransactionSteps &&
                            (begun.keys == 1 || service_.admin.custom_partitioner() == nullptr);
  if (!is_one_write || !observed_.is_write_ordered) end_of_writes_ = replies_.next_number();
}

}  // namespace dhtd::redis
