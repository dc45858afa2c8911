// Replica: how a primary hands over. It stops, completes what is pending, and reports that it has stopped. Only then
// may another node become primary. A stopped primary never serves the same epoch again.
#include <doctest/doctest.h>

#include "support.h"

namespace dht::replica {

using testing::deliver;
using testing::Host;
using testing::kLearner;
using testing::WriteAnswer;

TEST_CASE("a primary with nothing pending is stopped at once") {
  Host host;
  host.serve(1);
  const int reports = host.reports;
  host.stop(1);
  CHECK_FALSE(host.replica().is_serving());
  CHECK(host.replica().report().stopped);
  CHECK(host.reports == reports + 1);
}

TEST_CASE("a stop in another epoch is ignored, a repeated one is harmless") {
  Host host;
  host.stop(0);
  CHECK_FALSE(host.replica().report().stopped);  // a learner has nothing to stop
  host.serve(3);
  host.stop(2);
  host.stop(4);
  CHECK(host.replica().is_serving());
  host.stop(3);
  const int reports = host.reports;
  host.stop(3);
  CHECK(host.replica().report().stopped);
  CHECK(host.reports == reports);
}

TEST_CASE("queued operations are completed before the primary reports that it has stopped") {
  Host host;
  host.serve(1);
  host.disk.slow = true;
  const auto put = host.put("a", "1");
  const auto get = host.get("a");
  const auto merged = host.merge({NodeId{3}, ClusterId{4}, 1, {{StorageChange::Kind::put, "m", "1", 9, {}}}});
  const auto dropped = host.drop_copies(ClusterId{5});
  const auto last = host.get("m");
  host.stop(1);
  while (host.disk.waiting() > 0) {
    CHECK_FALSE(host.replica().report().stopped);
    host.disk.complete();
  }
  CHECK(host.replica().report().stopped);
  CHECK_FALSE(put->error());
  CHECK(get->outcome.entry->value.view() == "1");
  CHECK_FALSE(merged->error());
  CHECK_FALSE(dropped->error());
  CHECK(last->outcome.entry->value.view() == "1");
}

TEST_CASE("a primary has stopped only when the learners that count have acknowledged everything") {
  Host primary;
  Host learner;
  primary.serve(1, {{kLearner, 1}});
  deliver(primary, learner);
  const auto put = primary.put("a", "1");
  primary.stop(1);
  CHECK_FALSE(primary.replica().report().stopped);
  deliver(primary, learner);
  CHECK(put->is_there());
  CHECK(primary.replica().report().stopped);
}

TEST_CASE("a primary that drains waits for a lost learner until the map no longer names it") {
  Host primary;
  Host learner;
  primary.serve(1, {{kLearner, 1}});
  deliver(primary, learner);
  const auto put = primary.put("a", "1");
  primary.stop(1);
  primary.on_follower_unreachable(kLearner);
  CHECK_FALSE(primary.replica().report().stopped);
  primary.configure({});
  CHECK(put->is_there());
  CHECK(primary.replica().report().stopped);
}

TEST_CASE(
    "a draining primary waits for a silent backup until on_backup_down, and longer if that backup lacks a write") {
  Host primary;
  Host backup;
  primary.serve(1, {{kLearner, 1}});
  deliver(primary, backup);
  primary.configure_as({.epoch = 2, .primary_term = 1, .backups = {kLearner}});
  WriteAnswer put;
  SUBCASE("the backup has every write") {}
  SUBCASE("the backup lacks a write") { put = primary.put("a", "1"); }
  primary.on_follower_unreachable(kLearner);
  primary.check_followers(Instant{}, Duration{1});  // asks the backup for its position; no answer comes
  primary.stop(2);
  CHECK_FALSE(primary.replica().report().stopped);
  const int reports = primary.reports;
  primary.on_backup_down(kLearner, true);
  CHECK(primary.reports > reports);
  CHECK(primary.replica().report().stopped == !put);
  CHECK(primary.replica().report().lost_backups.empty() == !put);
}

TEST_CASE("a primary that drains waits for scans at the storage, and then has nothing more to scan") {
  Host host;
  host.serve(1);
  host.put("a", "1");
  host.disk.slow = true;
  const auto scan = host.scan();
  host.stop(1);
  CHECK_FALSE(host.replica().report().stopped);
  host.disk.complete_all();
  CHECK(host.replica().report().stopped);
  CHECK(scan->outcome.chunk.entries.size() == 1);

  const auto late = host.scan();
  CHECK(late->outcome.chunk.entries.empty());
  CHECK(late->outcome.chunk.next == kScanEnd);
  CHECK(std::move(host.replica()).release());
}

TEST_CASE("a primary that drains waits for a copy only while that reads, and the copy goes on afterwards") {
  Host primary({.chunk_bytes = 10, .window_bytes = 50});
  Host learner;
  primary.serve(1);
  for (int i = 0; i < 50; ++i)
    primary.put("key" + std::to_string(i), "value");
  primary.disk.slow = true;
  primary.configure({{kLearner, 1}});
  primary.stop(1);
  CHECK_FALSE(primary.replica().report().stopped);
  primary.disk.complete_all();  // until the window is full
  CHECK(primary.replica().report().stopped);
  CHECK(primary.replica().report().level.empty());
  deliver(primary, learner);
  while (primary.disk.waiting() > 0) {
    primary.disk.complete_all();
    deliver(primary, learner);
  }
  CHECK(primary.replica().report().level.size() == 1);
  CHECK(learner.entries() == primary.entries());
}

TEST_CASE("the learner continues the history of the stopped primary, and then brings that node level") {
  Host first;
  Host second;
  first.serve(1, {{kLearner, 1}});
  first.put("a", "1");
  first.merge({NodeId{3}, ClusterId{4}, 1, {{StorageChange::Kind::put, "m", "1", Version{7000} << 16, {}}}});
  deliver(first, second);
  first.erase("m");
  deliver(first, second);
  first.stop(1);
  REQUIRE(first.replica().report().stopped);
  const Version last = first.replica().last_version();

  constexpr NodeId kFirst{1};
  second.serve(2, {{kFirst, 2}});
  CHECK(second.replica().since() == 0);
  CHECK(second.get("a")->outcome.entry->value.view() == "1");
  const auto put = second.put("a", "2");
  second.merge({NodeId{3}, ClusterId{4}, 1, {{StorageChange::Kind::put, "m", "1", Version{7000} << 16, {}}}});
  CHECK(second.value("m") == "(none)");  // batch 1 had taken effect before the move

  deliver(second, first, kFirst);
  CHECK(put->outcome.result.version > last);
  CHECK(first.replica().role() == Role::learner);
  CHECK_FALSE(first.replica().report().stopped);
  CHECK(first.entries() == second.entries());
}

TEST_CASE("a stopped primary serves again in a later epoch, with new streams") {
  Host primary;
  Host learner;
  primary.serve(1, {{kLearner, 1}});
  deliver(primary, learner);
  primary.stop(1);
  primary.serve(2, {{kLearner, 1}});
  CHECK(primary.replica().is_serving());
  CHECK_FALSE(primary.replica().report().stopped);
  CHECK(primary.replica().report().level.empty());
  primary.put("a", "1");
  deliver(primary, learner);
  CHECK(learner.replica().epoch() == 2);
  CHECK(learner.value("a") == "1");
}

TEST_CASE("a stopped primary that has not drained refuses all pieces") {
  Host host;
  host.serve(1);
  host.disk.slow = true;
  const auto put = host.put("a", "1");
  host.stop(1);
  host.on_piece({.stream = {0, 2, 1}, .index = 1, .seq = 0, .last_version = 0, .merges = {}, .changes = {}});
  CHECK(host.acks.back().refused);
  host.disk.complete_all();
  CHECK_FALSE(put->error());
}

TEST_CASE("the storage of a replica at rest can be taken over by another") {
  Host host;
  host.serve(1);
  host.put("a", "1");
  host.stop(1);
  const Version last = host.replica().last_version();
  const auto storage = std::move(host.replica()).release();
  REQUIRE(storage);
  CHECK(storage->get("a", nullptr)->entry->version == last);
}

}  // namespace dht::replica
