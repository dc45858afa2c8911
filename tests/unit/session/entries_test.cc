// The entries of a node alone: ExpirySweep, Evictor and JoinSource.
#include <chrono>

#include <doctest/doctest.h>

#include "session_bench.h"

namespace dht::testing {

using namespace std::chrono_literals;

TEST_CASE("ExpirySweep: an entry is erased after its expiry, although nobody reads it") {
  SessionBench one(1, even_map(1, 1));
  one.scheduler.run_for(10s);  // past the grace period of a new primary
  one.put("k", "v", {.ttl = 300ms});
  const Duration pause = one.tick_after(0ms);
  CHECK(pause >= 300ms);
  CHECK(pause <= 302ms);
  CHECK(one.entries_in(0) == 1);
  CHECK(one.tick_after(pause) == 1s);
  CHECK(one.entries_in(0) == 0);
  CHECK(one.metrics.expired == 1);
}

TEST_CASE("Evictor: entries go until the memory fits") {
  constexpr std::uint64_t kLimitBytes = 1 << 20;
  ClusterMap map = even_map(1, 1);
  map.settings.when_full = WhenFull::evict;
  SessionBench one(1, map, {.max_memory_bytes = kLimitBytes});
  CHECK_FALSE(one.session.evictor().evict(one.scheduler.now()));
  std::uint64_t written = 0;
  while (!one.memory.must_evict())
    REQUIRE(has_succeeded(one.put(std::to_string(written++), std::string(1000, 'v'))));
  for (int round = 0; round < 10'000 && one.session.evictor().evict(one.scheduler.now()); ++round)
    one.scheduler.run_for(10ms);
  CHECK_FALSE(one.memory.must_evict());
  CHECK(one.metrics.evicted > 0);
  CHECK(one.metrics.evicted < written / 2);
  CHECK(one.entries_in(0) == written - one.metrics.evicted);
}

TEST_CASE("JoinSource: keys are noted from the request on, and handed out once") {
  SessionBench one(1, even_map(1, 1));
  node::JoinSource& source = one.session.join_source();
  one.put("before");
  source.note_written_keys(true);
  one.put("after");
  one.put("after");
  const node::JoinSource::WrittenKeys keys = source.take_written_keys();
  REQUIRE(keys.size() == 1);
  CHECK(keys.at("after").version_before == 0);
  CHECK(source.written_keys() == 0);
  StorageScanHandler unused = [](const StorageScanResult&) {};
  CHECK(source.scan(0, 0, 1 << 20, unused).value().chunk.entries.size() == 2);
}

}  // namespace dht::testing
