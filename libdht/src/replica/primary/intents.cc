#include "replica/primary/intents.h"

#include <algorithm>
#include <bitset>
#include <chrono>
#include <cstdint>
#include <utility>

#include "base/assert.h"

namespace dht::replica {

std::optional<request::Push> Intent::block(const wire::TransactionRef* waiter, Instant now) {
  if (!blocks_since) blocks_since = now;
  if (is_wounded || waiter == nullptr || !waiter->is_older_than(transaction)) return std::nullopt;
  is_wounded = true;
  return request::Push{.id = transaction.id, .wounds = true};
}

std::optional<request::Push> Intent::take_due_push(Instant now, Duration interval) {
  const bool is_due = !since || now - pushed_at.value_or(*since) >= interval;
  const bool is_suspect = !was_pushed && blocks_since && now - *blocks_since >= interval / 8;
  if (!is_due && !is_suspect) return std::nullopt;
  if (!since) since = now;
  if (is_due) pushed_at = now;
  was_pushed = true;
  const auto waited_ms = (now - blocks_since.value_or(now)) / std::chrono::milliseconds(1);
  return request::Push{.id = transaction.id,
                       .wounds = is_wounded,
                       .waited_ms = static_cast<std::uint32_t>(std::clamp<std::int64_t>(waited_ms, 0, UINT32_MAX))};
}

Intent* Intents::find(wire::TransactionId id) const noexcept {
  const auto found = std::ranges::find_if(all_, [id](const auto& intent) { return intent->transaction.id == id; });
  return found == all_.end() ? nullptr : found->get();
}

Intent* Intents::blocker_of(std::string_view key, bool writes) const noexcept {
  const auto found = locks_.find(key);
  return found != locks_.end() && (writes || found->second.writes) ? found->second.intent : nullptr;
}

Intent* Intents::blocker_of(std::span<const TransactionStep> steps) const noexcept {
  for (const TransactionStep& step : steps) {
    if (Intent* const intent = blocker_of(step.key, step.may_write())) return intent;
  }
  return nullptr;
}

Intent* Intents::blocker_of_prepare(std::span<const TransactionStep> steps) const noexcept {
  for (const TransactionStep& step : steps) {
    if (Intent* const intent = blocker_of(step.key, true)) return intent;
  }
  if (all_.size() < kMostIntents) return nullptr;
  // Transactions that wait for room can deadlock, too. So an older one takes the place of the youngest.
  const auto is_older = [](const auto& one, const auto& other) {
    return one->transaction.is_older_than(other->transaction);
  };
  return std::ranges::max_element(all_, is_older)->get();
}

Intent* Intents::blocker_of_listing(Function<bool(std::string_view)> is_listed, Instant arrived) const {
  const auto may_be_stale = [&](const std::string& key) { return is_written(key) && is_listed(key); };
  for (const std::unique_ptr<Intent>& intent : all_) {
    const bool was_open = intent->is_inherited || intent->since <= arrived;
    if (was_open && std::ranges::any_of(intent->keys, may_be_stale)) return intent.get();
  }
  return nullptr;
}

std::optional<std::size_t> Intents::stuck_step(std::span<const TransactionStep> steps, bool is_prepare) const noexcept {
  if (std::ranges::none_of(all_, &Intent::is_stuck)) return std::nullopt;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const Intent* const intent = blocker_of(steps[i].key, is_prepare || steps[i].may_write());
    if (intent != nullptr && intent->is_stuck) return i;
  }
  return std::nullopt;
}

std::optional<Version> Intents::lowest_version() const {
  std::optional<Version> lowest;
  for (const std::unique_ptr<Intent>& intent : all_) {
    const StoredIntent stored = decode_intent(intent->stored).value_or(StoredIntent{});
    for (const StorageChange& change : stored.changes) {
      if (change.kind == StorageChange::Kind::put) lowest = std::min(lowest.value_or(change.version), change.version);
    }
  }
  return lowest;
}

void Intents::add(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps, Instant now) {
  Intent& intent = add_intent(transaction, lowest_free_number(), steps.size());
  intent.since = now;
  for (const TransactionStep& step : steps)
    lock(intent, step.key, step.may_write());
}

bool Intents::inherit(IntentNumber number, std::string stored) {
  const std::optional<StoredIntent> decoded = decode_intent(stored);
  if (!decoded) return false;
  Intent& intent = add_intent(decoded->transaction, number, decoded->locks.size());
  intent.is_inherited = true;
  for (const StoredIntent::Lock& one : decoded->locks)
    lock(intent, one.key, one.writes);
  intent.stored = std::move(stored);
  return true;
}

IntentNumber Intents::lowest_free_number() const noexcept {
  DHT_ASSERT(all_.size() < kMostIntents);
  std::bitset<kMostIntents> used;
  for (const std::unique_ptr<Intent>& intent : all_)
    used[intent->number] = true;
  IntentNumber number = 0;
  while (used[number])
    ++number;
  return number;
}

Intent& Intents::add_intent(const wire::TransactionRef& transaction, IntentNumber number, std::size_t most_keys) {
  Intent& intent = *all_.emplace_back(std::make_unique<Intent>());
  intent.transaction = transaction;
  intent.number = number;
  intent.keys.reserve(most_keys);  // the keys must not move
  return intent;
}

void Intents::lock(Intent& intent, std::string_view key, bool writes) {
  auto found = locks_.find(key);
  if (found == locks_.end()) found = locks_.emplace(intent.keys.emplace_back(key), Lock{&intent}).first;
  DHT_ASSERT(found->second.intent == &intent);
  found->second.writes |= writes;
}

void Intents::erase(const Intent& intent) {
  for (const std::string& key : intent.keys)
    locks_.erase(key);
  all_.erase(std::ranges::find(all_, &intent, &std::unique_ptr<Intent>::get));
}

void Intents::clear() noexcept {
  locks_.clear();
  all_.clear();
}

}  // namespace dht::replica
