#include "redis/transactions/claim.h"

#include <algorithm>
#include <chrono>
#include <set>

#include "admin/key_locator.h"
#include "wire/transaction.h"

namespace dhtd::redis {
namespace {

constexpr unsigned kConflictsBeforeClaim = 2;
/// A home numbers the transactions of a millisecond from zero. Claims take the upper half.
constexpr std::uint64_t kClaimsInMillisecond = dht::wire::priority_at(1) / 2;

}  // namespace

std::uint64_t claim_priority(ClientWork& work, RedisService& service) {
  if (work.priority != 0 || work.conflicts < kConflictsBeforeClaim) return work.priority;
  const auto age = std::chrono::ceil<std::chrono::milliseconds>(service.now() + service.deadline() - work.deadline);
  const std::int64_t began_ms = static_cast<std::int64_t>(service.admin.cluster_time_ms()) - age.count();
  const std::uint64_t number = (service.admin.id().value + service.claims_begun++) % kClaimsInMillisecond;
  work.priority = dht::wire::priority_at(static_cast<std::uint64_t>(std::max<std::int64_t>(began_ms, 0))) +
                  kClaimsInMillisecond + number;
  return work.priority;
}

void release(const Claim& claim, dht::Table& table, access::Database database, const RedisService& service,
             std::span<const std::string_view> kept) {
  if (claim.keys.empty()) return;
  const KeyLocator locator(service.admin, database);
  const dht::ClusterMapPtr map = service.admin.map();
  const dht::TransactionOptions options{.deadline = OptimisticTransaction::kLeastTime,
                                        .extras = {.claim = claim.priority, .ends_claim = true}};
  const auto partition_of_key = [&](std::string_view key) {
    return partition_of(locator.group_of(key), service.admin, *map);
  };
  std::set<dht::PartitionId> done;
  for (const std::string_view key : kept)
    done.insert(partition_of_key(key));
  for (const std::string& key : claim.keys) {
    if (!done.insert(partition_of_key(key)).second) continue;
    const Step read = read_without_value(key);
    table.transact({&read, 1}, options, [](std::error_code, const dht::TransactionResult&) {});
  }
}

}  // namespace dhtd::redis
