// DatabaseMarker: an entry that exists once a database other than 0 has been written. While it is absent, all entries
// belong to database 0, so counting them needs no key. Only counts depend on it.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <string_view>
#include <system_error>

#include <dht/scheduler.h>
#include <dht/table.h>

#include "access/database.h"
#include "base/accounting/flow.h"

namespace dhtd::redis {

class DatabaseMarker {
 public:
  static constexpr std::string_view kKey = "\377dht-database-in-use";
  static_assert(kKey.starts_with(access::Database::kReservedPrefix));

  /// Call it before each write to another database than 0. It writes the entry again from time to time, because the
  /// first write may have failed, and the entry may have been evicted.
  void note_write(dht::Table& table, dht::Instant now) {
    dht::Instant due = next_write_.load(std::memory_order_relaxed);
    if (now < due || !next_write_.compare_exchange_strong(due, now + std::chrono::seconds(1))) return;
    const dht::base::FlowScope scope(nullptr);  // `Flow::is_write_ordered` must tell of the client's own write
    table.put(kKey, "", {.precondition = dht::Precondition::absent()}, [](std::error_code, dht::WriteResult) {});
  }

 private:
  std::atomic<dht::Instant> next_write_ = dht::Instant{dht::Duration::min()};
};

}  // namespace dhtd::redis
