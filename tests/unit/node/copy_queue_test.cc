// CopyQueue and CopyWatchdog: which copy goes on next, and when copies count as stalled.

#include "node/session/replication/copy_queue.h"

#include <chrono>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <doctest/doctest.h>

#include "node/session/replication/copy_watchdog.h"
#include "node/session/replication/least_round_trip.h"

namespace dht::node {
namespace {

struct QueueBench {
  static constexpr std::size_t kLimit = 100;

  /// Begins a stream that asks for its first chunk.
  CopyQueue::Request begin(PartitionId partition, Revision since = 1, NodeId learner = NodeId{2}) {
    const CopyQueue::Request request{learner, {.partition = partition, .since = since}};
    in_flight[{partition, since}] = 0;
    queue.add(request);
    return request;
  }
  /// The partition whose turn it is, or -1.
  int next() {
    const auto turn = queue.take(kLimit);
    return turn && turn->request ? static_cast<int>(turn->request->stream.partition) : -1;
  }

  std::map<std::pair<PartitionId, Revision>, std::size_t> in_flight;  ///< by stream; lacks the ended ones
  std::set<PartitionId> reading;
  bool reads_ranges = false;
  CopyQueue queue{[this](const CopyQueue::Request& request) -> std::optional<replica::ChunksInFlight> {
    const auto found = in_flight.find({request.stream.partition, request.stream.since});
    if (found == in_flight.end()) return std::nullopt;
    return replica::ChunksInFlight{.sent_bytes = found->second,
                                   .reading_bytes = reading.count(request.stream.partition),
                                   .reads_range = reads_ranges};
  }};
};

TEST_CASE("a copy that has begun goes before those that have not") {
  QueueBench bench;
  const CopyQueue::Request first = bench.begin(1);
  bench.begin(2);
  CHECK(bench.next() == 1);
  bench.queue.add(first);
  CHECK(bench.next() == 1);
  CHECK(bench.next() == 2);
  CHECK_FALSE(bench.queue.take(QueueBench::kLimit));
}

TEST_CASE("a learner with too much in flight holds up no other learner") {
  QueueBench bench;
  const CopyQueue::Request stuck = bench.begin(1);
  CHECK(bench.next() == 1);
  bench.in_flight[{1, 1}] = QueueBench::kLimit;
  bench.queue.add(stuck);
  bench.begin(2);
  bench.begin(3, 1, NodeId{3});
  CHECK(bench.next() == 3);
  const auto held_back = bench.queue.take(QueueBench::kLimit);
  CHECK((held_back && !held_back->request));
}

TEST_CASE("a learner whose copies take all reads holds up no other learner") {
  QueueBench bench;
  const CopyQueue::Request busy = bench.begin(1);
  for (PartitionId partition = 2; partition <= 9; ++partition)
    bench.begin(partition);
  REQUIRE(bench.next() == 1);
  REQUIRE(bench.next() == 2);
  bench.reading = {2};
  bench.queue.add(busy);
  bench.begin(10, 1, NodeId{3});
  bench.begin(11, 1, NodeId{3});
  CHECK(bench.next() == 10);
  CHECK(bench.next() == 11);
  CHECK(bench.next() == 1);
}

TEST_CASE("learners with equally much in flight take turns") {
  QueueBench bench;
  for (PartitionId partition = 1; partition <= 4; ++partition)
    bench.begin(partition, 1, NodeId{partition <= 2 ? 2U : 3U});
  for (const int partition : {1, 3, 2, 4})
    CHECK(bench.next() == partition);
}

TEST_CASE("a node reads two chunks at a time, for all learners together") {
  QueueBench bench;
  for (PartitionId partition = 1; partition <= 3; ++partition)
    bench.begin(partition, 1, NodeId{partition});
  bench.reading = {1, 2};
  CHECK(bench.next() == 1);
  CHECK(bench.next() == 2);
  CHECK_FALSE(bench.queue.take(QueueBench::kLimit));
  CHECK(bench.queue.learners() == 2);
  SUBCASE("a read ends") { bench.reading.erase(2); }
  SUBCASE("short reads count less") { bench.reads_ranges = true; }
  CHECK(bench.next() == 3);
}

TEST_CASE("late answers enlarge the round trip only after ten seconds without a quick one") {
  using std::chrono::milliseconds;
  LeastRoundTrip least;
  least.add(milliseconds(1), Instant{});
  for (int second = 1; second <= 10; ++second)
    least.add(milliseconds(100 + second), Instant{std::chrono::seconds(second)});
  CHECK(least.get() == milliseconds(1));
  least.add(milliseconds(500), Instant{std::chrono::seconds(11)});
  CHECK(least.get() == milliseconds(101));
  least.add(milliseconds(2), Instant{std::chrono::seconds(12)});
  CHECK(least.get() == milliseconds(2));
}

TEST_CASE("ended streams keep no place, even if their partitions are copied again") {
  QueueBench bench;
  constexpr auto kCopies = static_cast<PartitionId>(2 * CopyQueue::kMostRunning);
  for (PartitionId partition = 0; partition < kCopies; ++partition)
    bench.begin(partition);
  std::size_t begun = 0;
  while (bench.next() != -1)
    ++begun;
  CHECK(begun == CopyQueue::kMostRunning);

  bench.in_flight.clear();
  for (PartitionId partition = 0; partition < kCopies; ++partition)
    bench.begin(partition, 2);
  for (std::size_t partition = 0; partition < CopyQueue::kMostRunning; ++partition)
    REQUIRE(bench.next() == static_cast<int>(partition));
}

TEST_CASE("copies are stalled after ten checks without progress, until five checks in a row find none stuck") {
  constexpr Duration kLease = std::chrono::seconds(1);
  CopyWatchdog watchdog;
  Instant now{std::chrono::hours(1)};
  const auto checks_until_alarm = [&](Duration step) {
    int checks = 1;
    while (!watchdog.check(true, now = now + step, kLease))
      ++checks;
    return checks;
  };
  CHECK(checks_until_alarm(kLease) == 10);
  CHECK(watchdog.stalled_since() == now - 10 * kLease);
  CHECK_FALSE(watchdog.is_due(now + kLease / 2));
  CHECK(watchdog.is_due(now + kLease));
  // A pause of the process is one check, however long it is.
  CHECK(checks_until_alarm(100 * kLease) == 10);

  // The copies begin again, and stall again.
  CHECK_FALSE(watchdog.check(false, now, kLease));
  watchdog.note_progress();
  CHECK(checks_until_alarm(kLease) == 11);
  for (int calm = 0; calm < 5; ++calm) {
    CHECK(watchdog.stalled_since());
    CHECK_FALSE(watchdog.check(false, now, kLease));
  }
  CHECK_FALSE(watchdog.stalled_since());
}

}  // namespace
}  // namespace dht::node
