// Transactions, expiry, eviction and waiting reads at a primary.
#include <chrono>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "support.h"

namespace dht::replica {
namespace {

using namespace std::chrono_literals;
using testing::Host;

constexpr NodeId kBackup{7};

/// A primary with one backup, which acknowledges only when the test says so.
struct Replicated {
  Host primary;
  Host backup;

  Replicated() {
    const PartitionRecord record{.epoch = 1, .primary_term = 1, .backups = {kBackup}};
    primary.serve_as(record);
    backup.begin_empty_backup(record);
    settle();
  }
  /// Delivers all pieces and acknowledgements.
  void settle() {
    while (!primary.pieces.empty() || !backup.acks.empty()) {
      while (!primary.pieces.empty()) {
        const auto piece = primary.pieces.front().piece;
        primary.pieces.pop_front();
        backup.on_piece(piece);
      }
      while (!backup.acks.empty()) {
        const wire::StreamAck ack = backup.acks.front();
        backup.acks.pop_front();
        primary.on_ack(kBackup, ack);
      }
    }
  }
};

}  // namespace

TEST_CASE("the steps of a transaction see what earlier steps did, and take effect together") {
  Host host;
  host.serve(1);
  host.put("a", "1");
  const auto answer = host.transact({TransactionStep::add("a", 4), TransactionStep::put("b", "x"),
                                     TransactionStep::read("a"), TransactionStep::erase("b")});
  CHECK_FALSE(answer->error());
  const auto& steps = answer->outcome.result.steps;
  CHECK(steps.at(0).value == Value(std::string("5")));
  CHECK(steps.at(2).value == Value(std::string("5")));
  CHECK(steps.at(3).existed);
  CHECK(host.value("a") == "5");
  CHECK_FALSE(host.get("b")->outcome.entry);
}

TEST_CASE("nothing of a transaction is done if a condition does not hold, or a sum is impossible") {
  Host host;
  host.serve(1);
  host.put("a", "text");
  const auto failed =
      host.transact({TransactionStep::put("b", "x"), TransactionStep::erase("a", Precondition::absent())});
  CHECK(failed->error() == Errc::precondition_failed);
  CHECK(failed->outcome.result.failed_step == 1);
  const auto no_number = host.transact({TransactionStep::put("b", "x"), TransactionStep::add("a", 1)});
  CHECK(no_number->error() == Errc::not_an_integer);
  CHECK_FALSE(host.get("b")->outcome.entry);
  CHECK(host.value("a") == "text");
}

TEST_CASE("a transaction is answered when the backup has it, and so is one that depends on it") {
  Replicated pair;
  const auto written = pair.primary.transact({TransactionStep::put("a", "1"), TransactionStep::put("b", "1")});
  const auto read = pair.primary.transact({TransactionStep::read("b"), TransactionStep::read("c")});
  const auto failed = pair.primary.transact({TransactionStep::put("a", "2", Precondition::absent())});
  const auto other = pair.primary.transact({TransactionStep::read("c")});
  CHECK(other->is_there());
  CHECK_FALSE(written->is_there());
  CHECK_FALSE(read->is_there());
  CHECK_FALSE(failed->is_there());
  pair.settle();
  CHECK_FALSE(written->error());
  CHECK(read->outcome.result.steps.at(0).value == Value(std::string("1")));
  CHECK(failed->error() == Errc::precondition_failed);
  CHECK(pair.backup.entries() == pair.primary.entries());
}

TEST_CASE("transactions on a slow storage run one after the other") {
  Host host;
  host.serve(1);
  host.disk.slow = true;
  std::vector<testing::TransactionAnswer> answers;
  for (int i = 0; i < 3; ++i) {
    answers.push_back(host.transact({TransactionStep::add("a", 1), TransactionStep::add("b", 1)}));
    answers.push_back(host.transact({TransactionStep::add("a", 1)}));
  }
  while (host.disk.waiting() > 0)
    host.disk.complete_all();
  for (int i = 0; i < 6; ++i)
    CHECK(answers[static_cast<std::size_t>(i)]->outcome.result.steps.at(0).value == Value(std::to_string(i + 1)));
}

TEST_CASE("an expired entry is absent, and nobody is told so before the backup has its erase") {
  Replicated pair;
  pair.primary.now_ms += 10'000;  // the grace after the takeover is over
  pair.primary.put_for("a", "1", 5s);
  pair.settle();
  CHECK(pair.primary.get("a")->outcome.entry->ttl == 5000ms);
  pair.primary.now_ms += 5000;
  const auto read = pair.primary.get("a");
  CHECK_FALSE(read->is_there());
  CHECK(pair.backup.entries().size() == 1);  // a backup never ends an entry by itself
  pair.settle();
  CHECK_FALSE(read->error());
  CHECK_FALSE(read->outcome.entry);
  CHECK(pair.backup.entries().empty());
}

TEST_CASE("a joining node notes the key of an entry that a transaction finds expired") {
  Host host;
  host.serve(1);
  host.now_ms += 10'000;  // the grace after the takeover is over
  host.put_for("a", "1", 5s);
  host.replica().note_written_keys(true);
  host.now_ms += 5000;
  host.transact({TransactionStep::read("a")});
  CHECK(host.entries().empty());
  CHECK(host.noted_keys == std::vector<std::string>{"a"});
}

TEST_CASE("an expired entry counts as absent for conditions, and its end stays if the transaction fails") {
  Host host;
  host.serve(1);
  host.now_ms += 10'000;
  host.put_for("lock", "one", 1s);
  CHECK(host.put("lock", "two", Precondition::absent())->error() == Errc::precondition_failed);
  host.now_ms += 1000;
  CHECK(host.transact({TransactionStep::put("lock", "x", Precondition::equals("one"))})->error() ==
        Errc::precondition_failed);
  CHECK(host.entries().empty());
  CHECK_FALSE(host.put("lock", "two", Precondition::absent())->error());
}

TEST_CASE("a put removes the end of an entry, unless it keeps it") {
  Host host;
  host.serve(1);
  host.put_for("a", "1", 9s);
  host.put_for("a", "2", Ttl::keep());
  CHECK(host.get("a")->outcome.entry->ttl == 9000ms);
  host.put("a", "3");
  CHECK_FALSE(host.get("a")->outcome.entry->ttl);
}

TEST_CASE("after a takeover, old entries get time to be renewed, and new entries expire on time") {
  Host host;
  host.serve(1);
  host.now_ms += 10'000;
  host.put_for("old", "1", 1s);
  SUBCASE("a takeover") { host.primary().expiry().begin_grace(host.time().cluster.at); }
  SUBCASE("a time without a lease") { host.lease_since_ms = host.now_ms; }
  host.put_for("new", "1", 1s);
  host.now_ms += 1500;
  CHECK(host.get("old")->outcome.entry->ttl == 0ms);
  CHECK_FALSE(host.get("new")->outcome.entry);
  host.now_ms += 500;
  CHECK_FALSE(host.get("old")->outcome.entry);
}

TEST_CASE("a correction of the cluster's time neither shortens nor prolongs the grace") {
  for (const bool is_set_back : {false, true}) {
    CAPTURE(is_set_back);
    Host host;
    host.serve(1);
    host.put_for("old", "1", 1s);
    host.correction_ms = is_set_back ? 3000 : 0;
    host.primary().expiry().begin_grace(host.time().cluster.at);
    host.correction_ms = is_set_back ? 0 : 3000;
    host.now_ms += 1999;
    CHECK(host.get("old")->outcome.entry);
    host.now_ms += 1;
    CHECK_FALSE(host.get("old")->outcome.entry);
  }
}

TEST_CASE("no grace protects an overdue entry, however often the grace restarts") {
  Host host;
  host.serve(1);
  const Version version = host.put_for("a", "1", 1s)->outcome.result.version;
  for (int i = 0; i < 6; ++i) {
    host.now_ms += i == 0 ? 999 : 1000;
    host.primary().expiry().begin_grace(host.time().cluster.at);
    host.end_expired();
    REQUIRE(host.get("a")->outcome.entry);
    REQUIRE(host.scan()->outcome.chunk.entries.size() == 1);
  }
  CHECK(host.primary().expiry().next_expiry_ms(host.time().cluster) == host.now_ms + 1);
  CHECK_FALSE(host.primary().expiry().may_have_overdue(host.time().cluster));
  host.now_ms += 1;
  CHECK(host.primary().expiry().may_have_overdue(host.time().cluster));
  SUBCASE("a get") { CHECK_FALSE(host.get("a")->outcome.entry); }
  SUBCASE("a waiting read") { CHECK(host.get("a", version)->is_there()); }
  SUBCASE("a condition") {
    CHECK(host.put("a", "2", Precondition::matches(version))->error() == Errc::precondition_failed);
  }
  SUBCASE("a renewal") {
    CHECK_FALSE(host.transact({TransactionStep::expire("a", 9s)})->outcome.result.steps.at(0).existed);
  }
  SUBCASE("a scan") { CHECK(host.scan()->outcome.chunk.entries.empty()); }
  SUBCASE("the sweep") { host.end_expired(); }
  CHECK(host.entries().empty());
}

TEST_CASE("a scan leaves out an expired entry, and is answered when the backup has the erase") {
  for (const bool is_slow : {false, true}) {
    CAPTURE(is_slow);
    Replicated pair;
    pair.primary.now_ms += 10'000;
    pair.primary.put_for("short", "1", 1s);
    pair.primary.put_for("long", "1", 9s);
    pair.settle();
    pair.primary.now_ms += 1000;
    pair.primary.disk.slow = is_slow;
    const auto scan = pair.primary.scan();
    pair.primary.disk.complete_all();
    CHECK_FALSE(scan->is_there());
    pair.settle();
    REQUIRE(scan->outcome.chunk.entries.size() == 1);
    CHECK(scan->outcome.chunk.entries.front().key == "long");
    CHECK(pair.backup.entries().size() == 1);
  }
}

TEST_CASE("a scan erases many expired entries in parts, and gives each other entry once") {
  Host host;
  host.serve(1);
  host.now_ms += 10'000;
  for (int i = 0; i < 2000; ++i)
    host.put_for(std::string(500, 'k') + std::to_string(i), "1", i % 10 == 0 ? 9s : 1s);
  host.now_ms += 1000;
  std::size_t scans = 0;
  std::size_t listed = 0;
  for (ScanCursor from = 0; from != kScanEnd; ++scans) {
    const auto scan = host.scan(from, 10'000'000);
    listed += scan->outcome.chunk.entries.size();
    from = scan->outcome.chunk.next;
  }
  CHECK(scans > 1);
  CHECK(listed == 200);
  CHECK(host.entries().size() == 200);
}

TEST_CASE("a waiting read is not given an expired entry that a joining node brings") {
  Host host;
  host.serve(1);
  const auto appears = host.get("a", 0);
  const wire::Change expired{
      .kind = StorageChange::Kind::put, .key = "a", .value = "1", .version = 5, .expires_at_ms = 1};
  REQUIRE_FALSE(host.merge({.joiner = NodeId{9}, .number = 1, .changes = {expired}})->error());
  CHECK(appears->error() == Errc::not_applied);
  CHECK_FALSE(host.get("a")->outcome.entry);
}

TEST_CASE("an uncertain clock makes an entry expire late, never early") {
  Host host;
  host.serve(1);
  host.now_ms += 10'000;
  host.uncertainty_ms = 300;
  SUBCASE("a put") { host.put_for("a", "1", 1s); }
  SUBCASE("a transaction") { host.transact({TransactionStep::add("a", 1, 1s)}); }
  CHECK(host.get("a")->outcome.entry->ttl == 1000ms);
  host.correction_ms = 300;  // the leader's time was at the upper bound
  host.now_ms += 999;
  REQUIRE(host.get("a")->outcome.entry);
  CHECK(host.get("a")->outcome.entry->ttl == 0ms);
  host.now_ms += 1;
  CHECK_FALSE(host.get("a")->outcome.entry);
}

TEST_CASE("a correction of the cluster's time does not end a waiting read") {
  Host host;
  host.serve(1);
  const auto read = host.get("a", 0);
  host.correction_ms = 3000;
  host.end_expired();
  CHECK_FALSE(read->is_there());
}

TEST_CASE("end_expired() ends what has expired, in parts, although nobody reads it") {
  Host host;
  host.serve(1);
  host.now_ms += 10'000;
  for (int i = 0; i < 10; ++i)
    host.put_for("short" + std::to_string(i), "1", 1s);
  host.put_for("long", "1", 9s);
  host.put("for ever", "1");
  CHECK_FALSE(host.end_expired());
  CHECK(host.entries().size() == 12);
  host.now_ms += 1000;
  CHECK(host.end_expired(6));
  CHECK(host.entries().size() == 6);
  CHECK_FALSE(host.end_expired(6));
  CHECK(host.entries().size() == 2);
  CHECK(host.primary().expiry().next_expiry_ms(host.time().cluster) == host.now_ms + 8000);
}

TEST_CASE("evict() erases what nobody has read since the last check, at the backup, too") {
  Replicated pair;
  for (const char* key : {"read", "unread"})
    pair.primary.put(key, "1");
  pair.settle();
  pair.primary.get("read");
  pair.primary.evict();  // each put has counted as a use
  CHECK(pair.primary.evict().ends_pass);
  const auto read = pair.primary.get("unread");
  CHECK_FALSE(read->is_there());  // nobody is told so before the backup has the erase
  pair.settle();
  CHECK_FALSE(read->outcome.entry);
  CHECK(pair.backup.entries().size() == 1);
  CHECK(pair.backup.entries().contains("read"));
  pair.primary.evict();
  pair.settle();
  CHECK(pair.backup.entries().empty());
  CHECK_FALSE(pair.backup.evict().checked_bytes > 0);  // only a primary evicts
}

TEST_CASE("evict() checks a partition in parts, each entry once") {
  Host host;
  host.serve(1);
  for (int i = 0; i < 1000; ++i) {
    host.put("key" + std::to_string(i), "value");
    host.get("key" + std::to_string(i));
  }
  const auto bytes = static_cast<double>(host.replica().statistics().bytes);
  double checked = 0;
  for (bool ends_pass = false; !ends_pass;) {
    const Eviction step = host.evict(500);
    CHECK(step.checked_bytes < 2000);
    checked += step.checked_bytes;
    ends_pass = step.ends_pass;
  }
  CHECK(checked == doctest::Approx(bytes).epsilon(0.01));
  CHECK(host.entries().size() == 1000);
}

TEST_CASE("a put that comes while a slow storage evicts its key is kept") {
  Host host;
  host.serve(1);
  host.put("a", "old");
  host.evict();
  host.disk.slow = true;
  host.evict();
  const auto put = host.put("a", "new");
  host.disk.complete_all();
  CHECK_FALSE(put->error());
  host.disk.slow = false;
  CHECK(host.get("a")->outcome.entry->value == Value(std::string("new")));
}

TEST_CASE("a waiting read is answered at once if the version is another one, else at the next change") {
  Host host;
  host.serve(1);
  const Version first = host.put("a", "1")->outcome.result.version;
  CHECK(host.get("a", 5)->outcome.entry->version == first);
  const auto changed = host.get("a", first);
  const auto appears = host.get("b", 0);
  CHECK_FALSE(changed->is_there());
  host.put("other", "x");
  CHECK_FALSE(changed->is_there());
  host.put("a", "2");
  CHECK(changed->outcome.entry->value == "2");
  host.transact({TransactionStep::add("b", 3)});
  CHECK(appears->outcome.entry->value == "3");
}

TEST_CASE("a waiting read is told of a change when the backup has it") {
  Replicated pair;
  const auto appears = pair.primary.get("a", 0);
  pair.primary.put("a", "1");
  CHECK_FALSE(appears->is_there());
  pair.settle();
  CHECK(appears->outcome.entry->value == "1");
}

TEST_CASE("a waiting read ends at the end of its entry, at the end of its time, and when the primary stops") {
  Host host;
  host.serve(1);
  host.now_ms += 10'000;
  const Version version = host.put_for("lock", "1", 500ms)->outcome.result.version;
  const auto is_free = host.get("lock", version);
  const auto in_vain = host.get("never", 0);
  const auto sent_back = [&] {
    host.now_ms += 500;
    host.end_expired();
    CHECK_FALSE(is_free->error());
    CHECK_FALSE(is_free->outcome.entry);
    CHECK_FALSE(in_vain->is_there());
    return host.get("never", 0);
  }();
  host.now_ms += 500;
  host.end_expired();
  CHECK(in_vain->error() == Errc::unchanged);
  host.stop(1);
  CHECK(sent_back->error() == Errc::not_applied);
}

}  // namespace dht::replica
