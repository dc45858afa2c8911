#include "replica/journal.h"

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "../storage/allocation_watch.h"

namespace dht::replica::journal_test {
namespace {

using namespace std::chrono_literals;
using Outcome = wire::PollAnswer::Status;

constexpr Instant kStart{100s};
constexpr std::uint64_t kFeed = 7;

struct Bench {
  explicit Bench(JournalBudget* budget = nullptr) : journal(budget, 1) { journal.open("a/", kFeed, kStart); }

  wire::JournalRecord write(const std::string& key, std::size_t value_bytes = 1) {
    const std::string value(value_bytes, 'v');
    const wire::Changes changes(std::vector<StorageChange>{{.key = key, .value = value, .version = 1}});
    return {journal.record(changes, ChangeCause::client), changes};
  }

  Journal journal;
  const ChangeStamp begin = journal.advance({.revision = 5, .cluster_ms = 1000});
};

/// The keys after the stamp, or "gone".
std::string keys_after(const Journal& journal, ChangeStamp after, std::uint64_t feed = kFeed) {
  const wire::PollAnswer answer = journal.read({.prefix = "a/", .feed = feed, .after = after, .page_bytes = 1 << 20});
  std::string keys = answer.status == Outcome::gone ? "gone" : "";
  for (const wire::JournalRecord& record : answer.records) {
    for (const StorageChange& change : record.changes)
      keys += std::string(change.key) + " ";
  }
  return keys;
}

TEST_CASE("journal: a poll gets the changes of its prefix after its cursor") {
  Bench bench;
  bench.journal.open("b/", kFeed + 2, kStart);
  const ChangeStamp first = bench.write("a/1").mark.stamp;
  bench.write("b/1");
  const ChangeStamp last = bench.write("a/2").mark.stamp;
  CHECK(keys_after(bench.journal, bench.begin) == "a/1 a/2 ");
  CHECK(keys_after(bench.journal, first) == "a/2 ");
  CHECK(keys_after(bench.journal, last).empty());
  CHECK(keys_after(bench.journal, {last.revision, last.tick + 1}) == "gone");
  CHECK(keys_after(bench.journal, first, kFeed + 2) == "gone");
}

TEST_CASE("journal: a follower that learns a feed together with its changes has their history") {
  Bench bench;
  const ChangeStamp known = bench.write("a/1").mark.stamp;
  const wire::JournalRecord resent = bench.write("a/2");
  Journal follower(nullptr, 1);
  follower.follow(bench.journal.state(0, 1));
  follower.add(resent);
  CHECK(keys_after(follower, known) == "a/2 ");
  CHECK(keys_after(follower, bench.begin) == "gone");
}

TEST_CASE("journal: stamps grow when the clock goes back, and with the revision") {
  Bench bench;
  const ChangeStamp written = bench.write("a/1").mark.stamp;
  CHECK(bench.journal.advance({.revision = 5, .cluster_ms = 10}) == written);
  CHECK(bench.journal.advance({.revision = 6, .cluster_ms = 10}) > written);
}

TEST_CASE("journal: a page ends between two transactions") {
  Bench bench;
  const std::vector<StorageChange> both{{.key = "a/1", .version = 1}, {.key = "a/2", .version = 2}};
  const wire::JournalMark mark = bench.journal.record(wire::Changes(both), ChangeCause::client);
  bench.write("a/3");
  const auto answer = bench.journal.read({.prefix = "a/", .feed = kFeed, .after = bench.begin, .page_bytes = 1});
  CHECK(answer.status == Outcome::has_more);
  CHECK(answer.cursor == mark.stamp);
  CHECK((answer.records == std::vector<wire::JournalRecord>{{mark, wire::Changes(both)}}));
}

TEST_CASE("journal: over the budget the oldest records go, and only their own feed loses its history") {
  JournalBudget budget{.limit_bytes = 10'000, .share_bytes = 1000};
  Bench small{&budget};
  small.write("a/kept");
  {
    Bench busy{&budget};
    busy.journal.open("b/", kFeed + 2, kStart);
    for (int i = 0; i < 100; ++i)
      busy.write("b/" + std::to_string(i), 500);
    CHECK(budget.used_bytes <= budget.limit_bytes);
    CHECK(keys_after(busy.journal, busy.begin).empty());
    CHECK(busy.journal.read({.prefix = "b/", .feed = kFeed + 2, .after = busy.begin}).status == Outcome::gone);
  }
  CHECK(keys_after(small.journal, small.begin) == "a/kept ");
  small.journal.clear();
  CHECK(budget.used_bytes == 0);
  CHECK(budget.feed_bytes == 0);
}

TEST_CASE("journal: a follower keeps a feed only while its primary has the same one") {
  Bench primary;
  Journal follower{nullptr, 1};
  follower.follow(primary.journal.state(0));
  follower.add(primary.write("a/1"));
  follower.follow(primary.journal.state(0));
  CHECK(keys_after(follower, primary.begin) == "a/1 ");
  SUBCASE("the primary has restarted") { follower.follow(std::nullopt); }
  SUBCASE("the primary has opened the feed again") {
    follower.follow(wire::JournalState{.feeds = {{.prefix = "a/", .id = kFeed + 2}}});
  }
  SUBCASE("the follower takes over under another floor") { follower.begin_term(9); }
  CHECK(keys_after(follower, primary.begin) == "gone");
}

TEST_CASE("journal: a new copy gets the newest records, and knows which ones it lacks") {
  Bench primary;
  const ChangeStamp first = primary.write("a/1", 500).mark.stamp;
  primary.write("a/2", 500);
  Journal copy{nullptr, 1};
  copy.follow(primary.journal.state(1000));
  CHECK(keys_after(copy, first) == "a/2 ");
  CHECK(keys_after(copy, primary.begin) == "gone");
}

TEST_CASE("journal: a feed without polls is closed, and the followers are told") {
  Bench bench;
  bench.journal.take_unsent_feeds();
  CHECK(bench.journal.admit({.prefix = "a/", .feed = kFeed, .after = bench.begin}, kStart + 1min));
  const Instant idle_from = kStart + 1min + 15s;
  CHECK_FALSE(bench.journal.close_idle_feeds(idle_from + kJournalRetention - 1s));
  CHECK(bench.journal.has_feeds());
  CHECK(bench.journal.close_idle_feeds(idle_from + kJournalRetention));
  CHECK_FALSE(bench.journal.has_feeds());
  CHECK((bench.journal.take_unsent_feeds() == wire::JournalState{}));
}

TEST_CASE("journal: a group gets the changes of its feeds, and must reset if the primary knows other ones") {
  Bench bench;
  const wire::PollAnswer joined = bench.journal.change_group({.group = 1, .added = {{"b/"}, {"c/"}}}, 1, kStart);
  wire::GroupPoll poll{
      .group = 1, .digest = joined.added[0].feed + joined.added[1].feed, .after = joined.cursor, .page_bytes = 1000};
  bench.write("a/1");
  CHECK_FALSE(bench.journal.has_news(poll));
  const std::vector written{bench.write("b/1"), bench.write("c/1")};
  CHECK(bench.journal.read(poll).records == written);
  bench.journal.begin_term(0);
  CHECK(bench.journal.read(poll).status == Outcome::gone);
  poll.resets = true;
  poll.added = {{"b/", joined.added[0].feed}, {"c/", kFeed}};
  const wire::PollAnswer again = bench.journal.change_group(poll, 2, kStart);
  CHECK(again.records == std::vector{written[0]});
  CHECK(again.added[1].status == Outcome::gone);
}

TEST_CASE("journal: a feed joins a group only when the group has caught up, and stays open while it is polled") {
  Bench bench;
  bench.journal.change_group({.group = 1, .added = {{"a/"}}}, 1, kStart);
  bench.write("a/1");
  bench.write("a/2");
  const wire::PollAnswer behind =
      bench.journal.change_group({.group = 1, .digest = kFeed, .after = bench.begin, .added = {{"b/"}}}, 1, kStart);
  CHECK(behind.added.at(0).status == Outcome::has_more);
  bench.journal.note_group_poll(1, kStart + 1h);
  bench.journal.close_idle_feeds(kStart + 1h);
  CHECK(bench.journal.has_feeds());
  bench.journal.close_idle_feeds(kStart + 2h);
  bench.journal.close_idle_feeds(kStart + 3h);
  CHECK_FALSE(bench.journal.has_feeds());
}

TEST_CASE("journal: over the budget for feeds, a new primary gives the groups time to come back") {
  JournalBudget budget{.feed_limit_bytes = 1};
  Bench bench{&budget};
  bench.journal.begin_term(0);
  bench.journal.close_idle_feeds(kStart + 1h);
  bench.journal.close_idle_feeds(kStart + 1h + 14s);
  CHECK(budget.feed_bytes == bytes_of_feed("a/"));
  bench.journal.close_idle_feeds(kStart + 1h + 15s);
  CHECK(budget.feed_bytes == 0);
}

TEST_CASE("journal: within the budget for feeds, a partition keeps more than its share") {
  JournalBudget budget{.feed_limit_bytes = 1000, .feed_share_bytes = 1};
  Bench bench{&budget};
  bench.journal.close_idle_feeds(kStart + 1min);
  CHECK(bench.journal.has_feeds());
}

TEST_CASE("journal: the memory of a burst of changes returns, although later changes remain") {
  Bench bench;
  const std::int64_t before = dht::testing::live_bytes();
  for (int i = 0; i < 5000; ++i)
    bench.write("a/1");
  bench.journal.advance({.revision = 5, .cluster_ms = 3000});
  const ChangeStamp last = bench.write("a/2").mark.stamp;
  bench.write("a/3");
  bench.journal.drop_before(2000, false);
  CHECK(dht::testing::live_bytes() - before < 4096);
  CHECK(keys_after(bench.journal, last) == "a/3 ");
}

TEST_CASE("journal: the memory of the feeds that have left a group returns") {
  Bench bench;
  const std::int64_t before = dht::testing::live_bytes();
  {
    wire::GroupPoll joining{.group = 1, .added = {{"a/"}}};
    for (int i = 0; i < 1000; ++i)
      joining.added.push_back({std::to_string(i)});
    const wire::PollAnswer joined = bench.journal.change_group(joining, 1, kStart);
    wire::GroupPoll leaving{.group = 1, .after = joined.cursor};
    for (const wire::PollAnswer::Admission& member : joined.added) {
      leaving.digest += member.feed;
      if (member.feed != kFeed) leaving.removed.push_back(member.feed);
    }
    bench.journal.change_group(leaving, 2, kStart);
  }
  bench.journal.note_group_poll(1, kStart + 1h);
  bench.journal.close_idle_feeds(kStart + 1h);
  bench.journal.take_unsent_feeds();
  CHECK(bench.journal.has_feeds());
  CHECK(dht::testing::live_bytes() - before < 1024);
}

TEST_CASE("journal: a delta names only the feeds that were opened or closed") {
  Bench primary;
  primary.journal.open("b/", kFeed + 2, kStart + 1h);
  Journal follower{nullptr, 1};
  primary.journal.take_unsent_feeds();
  follower.follow(primary.journal.state(0));
  primary.journal.open("c/", kFeed + 4, kStart + 1h);
  primary.journal.close_idle_feeds(kStart + 1h);
  wire::JournalMark mark;
  std::optional<wire::JournalState> delta;
  REQUIRE(wire::decode_journal_part(wire::encode({}, primary.journal.take_unsent_feeds()), mark, delta));
  CHECK(delta.value_or(wire::JournalState{}).feeds.size() == 2);
  follower.follow(delta);
  CHECK((follower.state(0) == primary.journal.state(0)));
}

}  // namespace
}  // namespace dht::replica::journal_test
