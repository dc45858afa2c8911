// The entries of a node alone: ExpirySweep, SlotReporter, Evictor and JoinSource.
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

TEST_CASE("ExpirySweep: a pass that takes many time slices ends, and the node then rests") {
  constexpr int kPartitions = 64;
  SessionBench one(1, even_map(1, kPartitions));
  one.scheduler.run_for(10s);
  int expiring = 0;
  SUBCASE("without entries") {}
  SUBCASE("with an expiry in each millisecond") { expiring = 1000; }
  for (int i = 1; i <= expiring; ++i)
    one.put(std::to_string(i), "v", {.ttl = std::chrono::milliseconds(i)});
  // Virtual time stands still during work, so let each visit of a partition take time.
  int visits = 0;
  one.membership.on_check = [&] {
    ++visits;
    one.scheduler.run_for(100us);
  };
  Duration pause{};
  for (const Instant end = one.scheduler.now() + 5s; one.scheduler.now() < end;)
    pause = one.tick_after(pause);
  CHECK(pause == 1s);
  CHECK(one.metrics.expired == expiring);
  CHECK(visits >= kPartitions);
  CHECK(visits <= (expiring == 0 ? 1 : 12) * kPartitions);
}

TEST_CASE("ExpirySweep: a pass misses no entry that is written behind its hand") {
  SessionBench one(1, even_map(1, 64));
  one.scheduler.run_for(10s);
  one.membership.on_check = [&] { one.scheduler.run_for(100us); };
  Duration pause = one.tick_after(0ms);
  REQUIRE(pause < 100ms);
  one.put(one.key_in(1), "v", {.ttl = 1ms});
  for (int tick = 0; tick < 20; ++tick)
    pause = one.tick_after(pause);
  CHECK(one.entries_in(1) == 0);
}

TEST_CASE("ExpirySweep: a slow disk gets the scans of only some partitions at a time") {
  constexpr int kEntries = 500;
  SessionBench one(1, even_map(1, 256), {.is_durable = true});
  one.scheduler.run_for(10s);
  for (int i = 0; i < kEntries; ++i)
    one.put(std::to_string(i), "v", {.ttl = 1ms});
  one.disk.hang(DiskCalls::all);
  one.tick_after(2 * one.session.table().lease() + 10ms);
  int busy = 0;
  one.session.table().for_each_slot(
      [&busy](PartitionId, const node::PartitionSlot& slot) { busy += slot.replica->is_idle() ? 0 : 1; });
  CHECK(busy == 64);
  one.disk.resume();
  one.tick_after(1ms);
  CHECK(one.metrics.expired == kEntries);
}

TEST_CASE("SlotReporter: a report has each change, but does not visit the slots at rest") {
  SessionBench one(1, even_map(1, 256));
  one.scheduler.run_for(10s);
  one.put("lasting");
  CHECK(one.session.report().statistics.entries == 1);
  one.put("brief", "v", {.ttl = 1ms});
  const NodeReport report = one.session.report();
  CHECK(report.statistics == one.session.table().statistics());
  CHECK(report.copies.held == 256);
  CHECK(report.copies.held_bytes == footprint_bytes(report.statistics));
  one.tick_after(10ms);
  CHECK(one.session.report().statistics.entries == 1);
  one.session.resume();
  one.tick_after(1s);
  one.session.table().unreported().take_each([](PartitionId partition) { FAIL("visits partition ", partition); });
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
  std::size_t scanned = 0;
  source.scan(0, 0, 1 << 20, 0, [&](const StorageScanResult& result) { scanned = result.chunk.entries.size(); });
  one.scheduler.run_for(1ms);
  CHECK(scanned == 2);
}

}  // namespace dht::testing
