#include "redis/commands/support/key_census.h"

#include <chrono>
#include <optional>
#include <system_error>

namespace dhtd::redis {

void KeyCensus::begin() {
  // INFO must answer soon, even without a majority.
  constexpr std::chrono::milliseconds kMarkerDeadline{500};
  if (context_.database.has_prefix()) return read_page();
  context_.service.unchecked_table.get(
      DatabaseMarker::kKey, {kMarkerDeadline},
      listener::on_thread_of(context_.host, [this, self = shared_from_this()](std::error_code error,
                                                                              const std::optional<dht::Entry>& marker) {
        reads_keys_ = error || marker;
        marker ? read_page() : begin_without_marker();
      }));
}

void KeyCensus::take(dht::TablePage page) {
  if (!reads_keys_) counts_.front().keys += page.count;
  for (const dht::ListedEntry& listed : page.entries) {
    const access::Database database = access::Database::of(listed.key);
    if (!database.has_prefix() && access::Database::is_reserved(listed.key)) continue;
    Count& count = counts_.at(database.number());
    ++count.keys;
    if (listed.entry.ttl) ++count.expiring;
  }
  if (page.next != 0) return read_page();
  report(counts_);
  finish();
}

}  // namespace dhtd::redis
