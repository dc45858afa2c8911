// RedisSession: which commands of a pipeline wait for earlier ones, and which go together.
#include <algorithm>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>

#include "redis/command_table.h"
#include "redis/protocol/error_texts.h"
#include "redis/session/redis_session.h"

namespace dhtd::redis {
namespace {

/// A read in a group locks its key, so more reads in a row cost more than the round trip that they save.
constexpr std::size_t kMostGroupedReadsInARow = 16;

/// Of the script's text, or of its SHA-1.
std::size_t script_hash(const CommandCall& call) noexcept { return std::hash<std::string_view>()(call[1]); }

}  // namespace

/// True if the open batch takes commands of any slot.
bool RedisSession::is_grouping() const noexcept {
  return grouping_ != pipeline::GroupMode::none || command_batch_.only_reads();
}

/// The next parse invalidates the arguments of the batch. A group stays open if more input has arrived.
void RedisSession::release_arguments() {
  if (!is_grouping() || reader_.waiting_bytes() == 0) return send_batch();
  command_batch_.copy_arguments();
}

void RedisSession::send_batch() {
  if (command_batch_.empty()) return;
  if (command_batch_.only_reads()) {
    command_batch_.send(group_policy_);
    end_of_reads_ = end_of_batch_;
    return;
  }
  uses_batches_ = command_batch_.size() > 1;
  if (!uses_batches_ || grouping_ == pipeline::GroupMode::once) grouping_ = pipeline::GroupMode::none;
  const bool is_in_one_slot = command_batch_.is_in_one_slot();
  observed_.is_write_ordered = false;
  command_batch_.send(group_policy_);
  if (!is_in_one_slot || !observed_.is_write_ordered) end_of_writes_ = end_of_batch_;
}

/// Returns false if the command must wait for an earlier one. Sets `batched` if the command joins the batch.
bool RedisSession::take_turn(const CommandCall& call, SlotUse slots, Access access,
                             std::optional<Translation>& batched) {
  if (!command_batch_.empty()) {
    if (may_join_batch(slots, access)) batched = command_batch_.translate(call, slots);
    if (batched) return true;
    send_batch();
  }
  if (must_wait(call, access)) {
    if (!std::exchange(waits_in_order_, true)) {
      grouping_ = group_policy_.after_wait(*service_.admin.map(), replies_.next_number());
      waits_since_ = service_.now();
      groups_reads_ = access == Access::reads && !replies_.is_complete_before(end_of_reads_) &&
                      group_policy_.after_wait_for_read(replies_.next_number());
    }
    if (grouping_ != pipeline::GroupMode::none || replies_.has_conflict(slots)) uses_batches_ = true;
    return false;
  }
  if (waits_in_order_) end_wait();
  if (replies_.has_conflict(slots)) {
    uses_batches_ = true;
    return false;
  }
  const bool groups_reads = std::exchange(groups_reads_, false);
  if (access == Access::reads ? groups_reads : uses_batches_) batched = command_batch_.translate(call, slots);
  return true;
}

bool RedisSession::may_join_batch(SlotUse slots, Access access) const {
  if (command_batch_.is_full()) return false;
  // No command outside of the batch is in flight in a slot of the batch.
  if (!is_grouping()) return command_batch_.has_slot(slots);
  if (replies_.has_conflict(slots, end_of_batch_ - command_batch_.size())) return false;
  // A write would turn the reads before it into locks.
  if (access == Access::writes) return !command_batch_.only_reads();
  return command_batch_.has_room_for_read(replies_.expected_reply_bytes()) &&
         (command_batch_.only_reads() || may_write_follow() || command_batch_.has_slot(slots));
}

/// For a read behind the batch: true if a write comes soon, or may be in the input that is not parsed yet.
bool RedisSession::may_write_follow() const {
  for (std::size_t next = 1; command_batch_.last_reads() + next <= kMostGroupedReadsInARow; ++next) {
    if (next == reader_.size()) return reader_.has_unparsed_input();
    const Command* const command = command_named(reader_[next].front());
    if (command == nullptr || command->access != Access::reads)
      return command != nullptr && command->access == Access::writes;
  }
  return false;
}

bool RedisSession::must_wait(const CommandCall& call, Access access) const {
  if (access == Access::none) return false;
  ReplyQueue::CommandNumber end = std::max(end_of_writes_, end_of_reads_);
  const bool repeats_script =
      access == Access::writes && call.command.is_lua_script(service_) && script_hash(call) == last_script_;
  if (!repeats_script) end = std::max(end, end_of_scripts_);
  return !replies_.is_complete_before(end) && client_.view == View::one_redis && !service_.exec_by_slot;
}

void RedisSession::end_wait() {
  waits_in_order_ = false;
  if (2 * (service_.now() - waits_since_) > service_.deadline()) group_policy_.note_timeout(*service_.admin.map());
}

/// Each read of a partition that stays down would otherwise stall the connection's later commands until its deadline.
void RedisSession::check_primary(const CommandCall& call) const {
  const Arguments named = key_arguments(call.command, call.arguments);
  if (named.empty()) return;
  const KeyGroup keys = KeyLocator(service_.admin, call.database).group_of(named.front());
  if (group_policy_.fails_at_once(keys, false, service_.admin))
    throw CommandError(error_text(dht::Errc::not_applied, service_.admin));
}

/// Call this after a command has begun outside of a batch, unless all commands are complete.
void RedisSession::note_in_flight(const CommandCall& call, const BegunCommand& begun, SlotUse slots) {
  if (replies_.is_last_complete()) return;
  // Later commands wait for a publication, too.
  if (begun.only_reads || call.command.call_broker != nullptr) {
    end_of_reads_ = replies_.next_number();
    return;
  }
  if (call.command.is_lua_script(service_)) {
    last_script_ = script_hash(call);
    end_of_scripts_ = replies_.next_number();
    return;
  }
  // Any other command may be several writes, of which only one is ordered.
  const bool is_one_write = slots.only_slot() && begun.keys <= dht::kMaxTransactionSteps &&
                            (begun.keys == 1 || service_.admin.custom_partitioner() == nullptr);
  if (!is_one_write || !observed_.is_write_ordered) end_of_writes_ = replies_.next_number();
}

}  // namespace dhtd::redis
