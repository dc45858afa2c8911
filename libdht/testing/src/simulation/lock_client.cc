#include "lock_client.h"

#include <chrono>

#include <fmt/format.h>

#include "client.h"

namespace dht::testing::simulation {

void LockClient::act(std::size_t place) {
  const Call call = begin(place, "attempt to take the lock");
  const WriteOptions options{.deadline = deadline_,
                             .precondition = Precondition::absent(),
                             .ttl = dice_.between(kLongestTtl / 100, kLongestTtl)};
  recorder_.world().cluster().table(place).put(kLockKey, "taken", options,
                                               [this, call](std::error_code error, WriteResult result) {
                                                 if (end(call, error)) learn(result.version);
                                               });
}

void LockClient::learn(Version token) {
  if (token <= last_token_) {
    recorder_.findings().add("growing tokens", fmt::format("the lock has the token {} after {}", token, last_token_));
  }
  last_token_ = token;
}

void LockClient::check_at_rest(Table& table) {
  // The connection to the primary may be half-open since its machine rebooted. A read finds that out and is repeated. A
  // write would end with an unknown outcome.
  table.get(kLockKey);
  learn(table.put(kLockKey, "taken for good").version);
}

}  // namespace dht::testing::simulation
