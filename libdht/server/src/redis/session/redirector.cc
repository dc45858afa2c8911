#include "redis/session/redirector.h"

#include <chrono>
#include <string>
#include <utility>

#include "model/step_flags.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

constexpr std::chrono::seconds kBetweenHints{1};
/// Longer than the usual round trip to a client or to another node.
constexpr std::chrono::milliseconds kRoundTrip{50};

}  // namespace

bool Redirector::admit(const CommandCall& call, SlotUse slots, bool is_last) {
  if (probe_ && !probe_->outcome) return false;
  const std::optional<Probe> probe = std::exchange(probe_, std::nullopt);
  if (std::exchange(was_last_, is_last) && is_hint_under_way_)
    is_hint_under_way_ = call.service.now() - last_hint_->given < kRoundTrip;
  call.service.cluster.update(slot_map_);
  const std::optional<std::uint32_t> slot = slots.only_slot();
  if (slot_map_->has_left()) {
    if (!slot && !slots.is_several()) return true;
    const Arguments keys = key_arguments(call.command, call.arguments);
    throw moved(slot.value_or(keys.empty() ? 0 : dht::hash_slot(keys.front())));
  }
  if (call.command.lists_slot_owners && !probe) {
    begin_probe(call, slot_map_->owners());
    return false;
  }
  // A client cannot take a transaction along to another connection.
  if (!slot || call.client.queued || !call.client.watched.empty() || slot_map_->owner_of(*slot).is_self) return true;
  return admit_on_foreign_slot(call, *slot, is_last, probe);
}

bool Redirector::admit_on_foreign_slot(const CommandCall& call, std::uint32_t slot, bool is_last,
                                       const std::optional<Probe>& probe) {
  if (is_hint_under_way_ && slot == last_hint_->slot) throw moved(slot);
  const dht::Instant now = call.service.now();
  if (!probe) {
    if (!is_last || (last_hint_ && now - last_hint_->given < kBetweenHints)) return true;
    begin_probe(call, {&slot_map_->owner_of(slot), 1});
    return false;
  }
  last_hint_ = {now, slot};
  // The probe has used up the command's deadline.
  if (*probe->outcome == dht::Errc::not_applied) throw CommandError(error_text(*probe->outcome, call.service.admin));
  // After a slow probe the slot may have another owner, which was not probed.
  is_hint_under_way_ = !*probe->outcome && now - probe->begun < kRoundTrip;
  if (is_hint_under_way_) throw moved(slot);
  return true;
}

/// The reads refer to `slot_map_`, which does not change until the probe has its outcome.
void Redirector::begin_probe(const CommandCall& call, std::span<const SlotOwner> owners) {
  probe_ = {.begun = call.service.now()};
  Translation reads{.reply = reply_existed_count};
  for (const SlotOwner& owner : owners) {
    if (owner.is_self || owner.ranges.empty()) continue;
    reads.steps.push_back({.key = owner.sample_key, .flags = dht::base::kAsksPrimary});
  }
  run_key_job({call.service, call.host, call.service.unchecked_table}, std::move(reads), RespVersion::two,
              [this](const JobResult& result) { probe_->outcome = result.error; });
}

CommandError Redirector::moved(std::uint32_t slot) const {
  const SlotOwner& owner = slot_map_->owner_of(slot);
  return CommandError("MOVED " + std::to_string(slot) + ' ' + owner.host + ':' + std::to_string(owner.port));
}

}  // namespace dhtd::redis
