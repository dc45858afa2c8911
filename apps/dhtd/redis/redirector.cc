#include "redis/redirector.h"

#include <chrono>
#include <string>

namespace dhtd::redis {
namespace {

constexpr std::chrono::seconds kBetweenHints{1};
/// Commands that arrive within this time after a hint may have been sent before the client saw the hint.
constexpr std::chrono::milliseconds kHintUnderWay{50};

}  // namespace

void Redirector::check(const CommandCall& call, SlotUse slots, bool is_last) {
  const std::optional<std::uint32_t> slot = slots.only_slot();
  if (!slot && !slots.is_several()) return;
  call.service.cluster.update(table_);
  if (!table_->has_left()) {
    // A client cannot take a transaction along to another connection.
    if (!slot || call.client.queued || !call.client.watched.empty() || table_->owner_of(*slot).is_self) return;
    if (!is_hint_due(*slot, is_last, call.service.now())) return;
  }
  const Arguments keys = key_arguments(call.command, call.arguments);
  const std::uint32_t named = slot.value_or(keys.empty() ? 0 : dht::hash_slot(keys.front()));
  const SlotOwner& owner = table_->owner_of(named);
  throw CommandError("MOVED " + std::to_string(named) + ' ' + owner.host + ':' + std::to_string(owner.port));
}

bool Redirector::is_hint_due(std::uint32_t slot, bool is_last, dht::Instant now) noexcept {
  if (last_hint_ && now - *last_hint_ < kBetweenHints) return slot == hinted_slot_ && now - *last_hint_ < kHintUnderWay;
  if (!is_last) return false;
  last_hint_ = now;
  hinted_slot_ = slot;
  return true;
}

}  // namespace dhtd::redis
