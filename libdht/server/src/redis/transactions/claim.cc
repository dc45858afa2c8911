#include "redis/transactions/claim.h"

#include <atomic>
#include <map>
#include <memory>
#include <utility>

#include "admin/key_locator.h"
#include "wire/claim_priority.h"

namespace dhtd::redis {
namespace {

constexpr unsigned kConflictsBeforeClaim = 2;
/// If fewer attempts fit into the deadline, the first conflict is enough.
constexpr int kAttemptsInDeadline = 16;

}  // namespace

std::uint64_t claim_priority(ClientWork& work, RedisService& service, bool is_contended) {
  if (work.conflicts == 0 && !is_contended) return work.priority;
  const dht::Instant now = service.now();
  const dht::Duration age = now + service.deadline() - work.deadline;
  const bool is_slow = age > service.deadline() / kAttemptsInDeadline;
  const bool has_lost = work.conflicts >= (is_slow ? 1 : kConflictsBeforeClaim);
  if (has_lost) service.contended_keys.add(work.lost_key_hash, now);
  if (work.priority != 0 || !(has_lost || is_contended)) return work.priority;
  const std::uint64_t number = service.admin.id().value + service.claims_begun++;
  work.priority = dht::wire::claim_priority(service.admin.cluster_time_ms(), age, number);
  return work.priority;
}

void release(const Claim& claim, dht::Table& table, access::Database database, const RedisService& service,
             dht::Function<void()> done) {
  struct Release {
    dht::Function<void()> done;
    std::atomic<std::size_t> unanswered;
  };
  if (claim.keys.empty()) return done ? done() : void();
  const KeyLocator locator(service.admin, database);
  const dht::ClusterMapPtr map = service.admin.map();
  std::map<dht::PartitionId, Step> reads;
  for (const std::string& key : claim.keys)
    reads.try_emplace(partition_of(locator.group_of(key), service.admin, *map), read_without_value(key));
  const auto shared = std::make_shared<Release>(std::move(done), reads.size());
  const dht::TransactionOptions options{.deadline = OptimisticTransaction::kLeastTime,
                                        .extras = {.claim = claim.priority, .ends_claim = true}};
  for (const auto& [partition, read] : reads) {
    table.transact({&read, 1}, options, [shared](std::error_code, const dht::TransactionResult&) {
      if (--shared->unanswered == 0 && shared->done) shared->done();
    });
  }
}

}  // namespace dhtd::redis
