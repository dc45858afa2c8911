// Work that has lost twice claims its keys with its reads. Younger writes then wait for its commit, so
// that no client starves. See replica/primary/claims.h.
//
// Thread rule: the functions may be called from any thread.
#pragma once

#include <cstdint>

#include <dht/function.h>
#include <dht/table.h>

#include "access/database.h"
#include "redis/service.h"
#include "redis/transactions/optimistic_transaction.h"

namespace dhtd::redis {

/// The priority under which the next attempt of the work claims its keys, or zero. It is the time when the work began.
/// `is_contended` is true if the attempt reads one of the ContendedKeys.
std::uint64_t claim_priority(ClientWork& work, RedisService& service, bool is_contended);
/// Ends a claim that no commit has ended, and then calls `done`, perhaps inside the call or on another thread. Claim
/// again only after that, because a late release would end the new claim. If the release fails, the claim expires.
void release(const Claim& claim, dht::Table& table, access::Database database, const RedisService& service,
             dht::Function<void()> done = nullptr);

}  // namespace dhtd::redis
