// The copies of a partition: ReplicationStreams, CopySender, MapFollower and RetainedCopies. Node 1 is the primary of
// partition 0.
#include <chrono>

#include <doctest/doctest.h>

#include "session_bench.h"

namespace dht::testing {

using namespace std::chrono_literals;
using cluster::MapChange;

TEST_CASE("ReplicationStreams: a write is answered when the backup has it") {
  SessionBench one(1, copied_map(2));
  SessionBench two(2, copied_map(2));
  one.deliver_to(two);
  const auto answer = one.put(one.key_in(0));
  CHECK_FALSE(answer->has_value());
  one.deliver_to(two);
  CHECK(has_succeeded(answer));
  CHECK(two.entries_in(0) == 1);
}

TEST_CASE("ReplicationStreams: while the queue to a backup is congested, only small writes are applied") {
  SessionBench one(1, copied_map(2));
  SessionBench two(2, copied_map(2));
  one.deliver_to(two);
  one.transport.has_full_queues = true;
  CHECK(*one.put(one.key_in(0), std::string(kSmallRequestBytes + 1, 'v')) == Errc::overloaded);
  CHECK(one.entries_in(0) == 0);
  const auto small = one.put(one.key_in(0));
  one.deliver_to(two);
  CHECK(has_succeeded(small));
}

TEST_CASE("ReplicationStreams: a silent backup is named after a quarter of a lease, and given up after two") {
  SessionBench one(1, copied_map(2));
  SessionBench two(2, copied_map(2));
  one.deliver_to(two);
  one.put(one.key_in(0));
  one.tick_after(0ms);
  CHECK(one.session.unresponsive_peers(one.scheduler.now()).empty());
  one.tick_after(300ms);
  CHECK(one.session.unresponsive_peers(one.scheduler.now()).contains(NodeId{2}));
  CHECK(one.session.report().partitions.empty());
  one.tick_after(2s);
  const NodeReport report = one.session.report();
  REQUIRE_FALSE(report.partitions.empty());
  CHECK(report.partitions.front().lost_backups == std::vector<NodeId>{NodeId{2}});
}

TEST_CASE("CopySender: a learner gets the entries only with the chunks, and is then reported as level") {
  SessionBench one(1, even_map(2, 2));
  SessionBench two(2, even_map(2, 2));
  one.put(one.key_in(0));
  for (SessionBench* bench : {&one, &two})
    bench->adopt([](MapChange& change) { change.add_learner(0, NodeId{2}); });
  one.deliver_to(two);
  CHECK(two.entries_in(0).value_or(0) == 0);
  while (one.session.copies().give_chunk(0))
    one.deliver_to(two);
  CHECK(two.entries_in(0) == 1);
  const NodeReport report = one.session.report();
  REQUIRE(report.partitions.size() == 1);
  CHECK(report.partitions.front().level.size() == 1);
}

TEST_CASE("CopySender: under load, less of an urgent copy is in flight to a disk than to memory") {
  const auto mebibytes_in_flight = [](bool is_durable) {
    const SessionBench::Options options{.is_durable = is_durable, .request_memory_bytes = std::size_t{64} << 20U};
    ClusterMap map = even_map(2, 32);
    map.settings.replicas = 2;  // so each partition lacks a copy
    SessionBench one(1, map, options);
    SessionBench two(2, map, options);
    for (PartitionId i = 0; i < 800; ++i) {
      one.put('{' + one.key_in(2 * i % 32) + '}' + std::to_string(i), std::string(10'000, 'v'));
      one.scheduler.run_for(2ms);
    }
    // Each copy has a window of its own, so it takes many to reach the limit.
    for (PartitionId partition = 0; partition < 32; partition += 2) {
      for (SessionBench* bench : {&one, &two})
        bench->adopt([partition](MapChange& change) { change.add_learner(partition, NodeId{2}); });
    }
    for (int round = 0; round < 5; ++round) {
      one.deliver_to(two);
      for (SessionBench* bench : {&one, &two})
        bench->scheduler.run_for(20ms);
    }
    for (int turn = 0; turn < 400; ++turn) {
      one.session.copies().give_chunk(0);
      one.scheduler.run_for(1ms);
    }
    return one.metrics.copied_bytes >> 20U;
  };
  CHECK(mebibytes_in_flight(true) == 1);
  CHECK(mebibytes_in_flight(false) == 4);
}

TEST_CASE("MapFollower: a backup takes over with its entries, and runs the operations that have waited") {
  SessionBench one(1, copied_map(2));
  SessionBench two(2, copied_map(2));
  one.put(one.key_in(0));
  one.deliver_to(two);
  two.adopt([](MapChange& change) {
    change.mark_down(NodeId{1});
    change.set_leader(NodeId{2});
  });
  const auto answer = two.get(two.key_in(0));
  CHECK_FALSE(answer->has_value());
  two.adopt([](MapChange& change) { change.fail_over(0, NodeId{2}, {}); });
  CHECK(has_succeeded(answer));
  CHECK(two.entries_in(0) == 1);
}

TEST_CASE("RetainedCopies: a copy without a role stays on disk if the member is about to stop, or is not replaced") {
  bool stops = false;
  bool is_replaced = true;
  SUBCASE("it stops") { stops = true; }
  SUBCASE("it goes on") {}
  SUBCASE("the partition lacks a copy") { is_replaced = false; }
  ClusterMap map = durable(copied_map(2));
  map.settings.replicas = is_replaced ? 1 : 2;
  SessionBench one(1, map);
  SessionBench two(2, map, {.is_durable = true});
  one.put(one.key_in(0));
  for (int round = 0; round < 3; ++round) {
    one.deliver_to(two);
    two.scheduler.run_until_idle();
  }
  const bool is_kept = stops || !is_replaced;
  if (stops) two.session.retained().expect_stop(true);
  two.adopt([](MapChange& change) { change.remove_backup(0, NodeId{2}); });
  two.scheduler.run_until_idle();
  CHECK(two.entries_in(0).has_value() == is_kept);
  CHECK(two.session.report().old_copies.size() == (is_kept ? 1 : 0));
}

}  // namespace dht::testing
