// Work that has lost twice claims its keys with its reads. Younger writes then wait for its commit, so
// that no client starves. See replica/primary/claims.h.
//
// Thread rule: the functions may be called from any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include <dht/table.h>

#include "access/database.h"
#include "redis/service.h"
#include "redis/transactions/optimistic_transaction.h"

namespace dhtd::redis {

/// The priority under which the next attempt of the work claims its keys, or zero. It is the time when the work began.
std::uint64_t claim_priority(ClientWork& work, RedisService& service);
/// Ends a claim that no commit has ended. If that fails, the claim expires. It stays in the partitions of the `kept`
/// keys, which the next attempt claims again: a late release would end that claim.
void release(const Claim& claim, dht::Table& table, access::Database database, const RedisService& service,
             std::span<const std::string_view> kept = {});

}  // namespace dhtd::redis
