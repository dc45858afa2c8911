#include "node/session/transactions/old_intents.h"

#include <algorithm>
#include <memory>
#include <span>
#include <string>

namespace dht::node {
namespace {

base::OldIntent to_old_intent(const replica::Intent& intent, PartitionId partition, Duration age,
                              std::size_t most_keys) {
  base::OldIntent old{.transaction = intent.transaction.id,
                      .partition = partition,
                      .home = intent.transaction.home,
                      .age_ms = static_cast<std::uint64_t>(age / std::chrono::milliseconds(1)),
                      .key_count = static_cast<std::uint32_t>(intent.keys.size())};
  for (const std::string& key : std::span(intent.keys).first(std::min(intent.keys.size(), most_keys)))
    old.keys.push_back(base::key_fingerprint(key));
  return old;
}

}  // namespace

std::vector<base::OldIntent> list_old_intents(const PartitionTable& table, Instant now) {
  std::vector<base::OldIntent> list;
  std::size_t keys_left = base::kMostOldIntentKeys;
  table.for_each_slot([&](PartitionId partition, const PartitionSlot& slot) {
    const PrimaryRole* const primary = slot.as_primary();
    if (primary == nullptr || primary->is_drained()) return;
    for (const std::unique_ptr<replica::Intent>& intent : primary->ledger().intents().all()) {
      const Duration age = now - intent->since.value_or(now);
      if (age < base::kOldIntentAge || list.size() == base::kMostOldIntents) continue;
      list.push_back(to_old_intent(*intent, partition, age, keys_left));
      keys_left -= list.back().keys.size();
    }
  });
  return list;
}

}  // namespace dht::node
