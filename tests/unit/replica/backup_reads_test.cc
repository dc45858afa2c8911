// Replica: when a backup may answer a read, and what its primary does about the grant.
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include "support.h"

namespace dht::replica::backup_reads {
namespace {

using namespace std::chrono_literals;
using testing::deliver;
using testing::Host;

constexpr NodeId kBackup = testing::kLearner;

PartitionRecord with_backup(Epoch term = 1) { return {.epoch = term, .primary_term = term, .backups = {kBackup}}; }
PartitionRecord alone(Epoch epoch, Epoch term = 1) { return {.epoch = epoch, .primary_term = term}; }

/// The backup has the committed entry "k" = "old".
struct GrantPair {
  GrantPair() {
    backup.begin_empty_backup(with_backup());
    primary.serve_as(with_backup());
    deliver(primary, backup);
    primary.put("k", "old");
    deliver(primary, backup);
  }

  BackupReader& reader() { return *backup.replica().reader(); }
  void ask() { stream = reader().ask(++number, now).value_or(wire::StreamId{}); }
  std::optional<Seq> answer() { return primary.primary().give_read_grant(kBackup, stream, number, now + 250ms); }
  void accept(Seq committed) { reader().on_grant(number, stream, committed, 225ms); }
  void grant() {
    ask();
    const std::optional<Seq> committed = answer();
    REQUIRE(committed);
    accept(committed.value_or(0));
  }
  /// The value, or the cause of a forward.
  std::string read(std::string_view key = "k") {
    std::optional<StoredEntry> entry;
    if (const auto cause = reader().read(key, now, entry))
      return kForwardCauseNames.at(static_cast<std::size_t>(*cause));
    return entry ? std::string(entry->value.view()) : "absent";
  }
  void end_recall() {
    primary.reenter(Host::kPartition, [this](CopyOwner&, ReplicaActions& effects) {
      REQUIRE(primary.replica().read_grants().end_if([](const GivenGrants::Grant&) { return true; }));
      primary.primary().after_recall(effects);
    });
  }
  void pass_pieces() {
    for (; !primary.pieces.empty(); primary.pieces.pop_front())
      backup.on_piece(primary.pieces.front().piece);
  }

  Host primary;
  Host backup;
  Instant now{};
  std::uint64_t number = 0;
  wire::StreamId stream;
};

TEST_CASE_FIXTURE(GrantPair, "grants: a backup reads until the time since its ask is over") {
  CHECK(read() == "no_grant");
  ask();
  now = now + 200ms;
  accept(answer().value_or(0));
  CHECK(read() == "old");
  CHECK(read("other") == "absent");
  now = now + 25ms;
  CHECK(read() == "no_grant");
}

TEST_CASE_FIXTURE(GrantPair, "grants: an uncommitted change hides its key") {
  grant();
  primary.put("k", "new");
  CHECK(read() == "old");
  pass_pieces();
  CHECK(read() == "write_in_flight");
  CHECK(read("other") == "absent");
  CHECK_FALSE(reader().take_wish_for_ask());
  CHECK(read() == "write_in_flight");
  CHECK(reader().take_wish_for_ask());
  CHECK_FALSE(reader().take_wish_for_ask());
  deliver(primary, backup);
  grant();
  CHECK(read() == "new");

  for (int i = 0; i < 17; ++i)
    primary.put("key" + std::to_string(i), "v");
  pass_pieces();
  CHECK(read() == "write_in_flight");
}

TEST_CASE_FIXTURE(GrantPair, "grants: nothing is read while the storage applies a piece") {
  grant();
  backup.disk.slow = backup.disk.early_effect = true;
  primary.put("k", "new");
  pass_pieces();
  CHECK(read() == "write_in_flight");
  backup.disk.complete_all();
}

TEST_CASE_FIXTURE(GrantPair, "grants: a backup refuses one if it does not keep all later changes") {
  ask();
  accept(2);
  CHECK(read() == "no_grant");
  primary.put("k", "new");
  deliver(primary, backup);
  reader().note_committed(0);  // as after a restart
  ask();
  accept(0);
  CHECK(read() == "no_grant");
}

TEST_CASE_FIXTURE(GrantPair, "grants: a backup reads only while it follows the granted stream") {
  grant();
  SUBCASE("sealed") { backup.back_up(with_backup(), true); }
  SUBCASE("after a failed piece") {
    backup.disk.error = Errc::corrupt;
    primary.put("other", "v");
    pass_pieces();
    backup.disk.error = {};
  }
  SUBCASE("suspect") { backup.replica().set_suspect(true); }
  CHECK(read() == "no_grant");
  CHECK_FALSE(reader().ask(++number, now));
}

TEST_CASE_FIXTURE(GrantPair, "grants: a recall also ends the ask in flight") {
  grant();
  ask();
  const Seq committed = answer().value_or(0);
  reader().on_recall();
  accept(committed);
  CHECK(read() == "no_grant");
}

TEST_CASE_FIXTURE(GrantPair, "grants: a stream that begins again gets none before its position is known") {
  primary.on_follower_unreachable(kBackup);
  primary.check_followers(now, 1s);
  pass_pieces();
  ask();
  CHECK_FALSE(answer());
  deliver(primary, backup);
  CHECK(answer() == 1);
}

TEST_CASE_FIXTURE(GrantPair, "grants: a stream that begins again recalls its grant") {
  grant();
  primary.on_follower_unreachable(kBackup);
  primary.check_followers(now, 1s);
  deliver(primary, backup);
  CHECK(primary.replica().read_grants().is_recalling());
}

TEST_CASE("grants: a learner gets none") {
  Host primary;
  Host learner;
  primary.serve(1, {{kBackup, 1}});
  const wire::StreamId stream = primary.pieces.front().piece.stream;
  CHECK_FALSE(primary.primary().give_read_grant(kBackup, stream, 1, Instant{1s}));
  deliver(primary, learner);
  CHECK_FALSE(learner.replica().reader()->ask(1, Instant{}));
}

TEST_CASE_FIXTURE(GrantPair, "grants: a pending write waits for the recall of a removed backup") {
  grant();
  const auto put = primary.put("k", "new");
  primary.configure_as(alone(2));
  CHECK_FALSE(put->is_there());
  end_recall();
  CHECK_FALSE(put->error());
}

TEST_CASE_FIXTURE(GrantPair, "grants: a lone primary waits for the recall") {
  grant();
  primary.configure_as(alone(2));
  const auto put = primary.put("k", "new");
  CHECK_FALSE(put->is_there());
  end_recall();
  CHECK_FALSE(put->error());
}

TEST_CASE_FIXTURE(GrantPair, "grants: a new term opens after the recall") {
  grant();
  primary.serve_as(alone(2, 2));
  CHECK_FALSE(primary.replica().is_serving());
  end_recall();
  CHECK(primary.replica().is_serving());
}

TEST_CASE_FIXTURE(GrantPair, "grants: a primary has stopped after the recall and gives no more") {
  grant();
  primary.stop(1);
  CHECK_FALSE(primary.replica().report().stopped);
  const int reports = primary.reports;
  end_recall();
  CHECK(primary.replica().report().stopped);
  CHECK(primary.reports > reports);
  ask();
  CHECK_FALSE(answer());
}

TEST_CASE_FIXTURE(GrantPair, "grants: a short partition recalls all") {
  grant();
  primary.replica().set_min_copies(3);
  primary.configure_as(with_backup());
  CHECK(primary.replica().read_grants().is_recalling());
}

TEST_CASE_FIXTURE(GrantPair, "grants: a former primary forgets what was committed in a history that was replaced") {
  primary.put("k", "lost");
  deliver(primary, backup);
  Host other;
  other.serve(2, {{NodeId{1}, 5}});
  primary.depose();
  deliver(other, primary, NodeId{1});

  Host next;
  next.begin_empty_backup(with_backup(3));
  primary.serve_as(with_backup(3));
  deliver(primary, next);
  primary.put("k", "uncommitted");
  CHECK(primary.pieces.back().piece.committed == 0);
}

}  // namespace
}  // namespace dht::replica::backup_reads
