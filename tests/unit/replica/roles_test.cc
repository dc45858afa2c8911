// PartitionCopy, FollowerRole and PrimaryRole, each without a Replica, and the change between the roles.
#include <memory>
#include <optional>
#include <utility>

#include <doctest/doctest.h>

#include "support.h"

namespace dht::replica::roles_test {
namespace {

using testing::Disk;
using testing::Host;

constexpr NodeId kBackup{2};

/// Owns a copy, and keeps the effects of all steps.
struct Bench final : CopyOwner, ReplicaRunner {
  explicit Bench(Disk first = {}) : disk(std::move(first)) {}

  void reenter(PartitionId /*partition*/, Step step) override { step(*this, effects); }
  void after_storage_call(ReplicaActions& /*effects*/) override {}
  void on_storage_failure(ReplicaActions& /*effects*/) override { ++failures; }

  Disk disk;
  PartitionCopy copy{0, std::make_unique<testing::SlowStorage>(disk), *this, *this, {}};
  ReplicaActions effects;
  int failures = 0;
};

wire::StreamPiece piece_of(Epoch term, std::uint64_t index, wire::PieceKind start) {
  return {.stream = {.term = term}, .index = index, .start = start};
}

TEST_CASE("PartitionCopy: its state counts as stored only after the sync, and is there after a restart") {
  Bench bench(Disk::durable_with({}));
  bench.copy.is_complete = true;
  bench.copy.stream.term = 4;
  bench.copy.note_merge({NodeId{9}, 3, 7});
  bool is_stored = false;
  bench.copy.persist(
      SyncPurpose::role, [&is_stored](ReplicaActions&) { is_stored = true; }, bench.effects);
  CHECK_FALSE(is_stored);
  SUBCASE("the sync succeeds") {
    bench.disk.sync();
    CHECK(is_stored);
    const Bench restarted(Disk::durable_with(bench.disk.state));
    CHECK(restarted.copy.stream.term == 4);
    CHECK(restarted.copy.usable_at() == ReplicaPosition{});
    CHECK(restarted.copy.last_merged_batches() == bench.copy.last_merged_batches());
  }
  SUBCASE("it fails") {
    bench.disk.sync_fails = true;
    bench.disk.sync();
    CHECK_FALSE(is_stored);
    CHECK(bench.failures == 1);
  }
}

TEST_CASE("FollowerRole: a copy is complete with its last piece, and a sealed one takes only a later term") {
  Bench bench;
  FollowerRole follower(bench.copy);
  follower.on_piece(piece_of(3, 1, wire::PieceKind::copy), bench.effects);
  CHECK_FALSE(bench.copy.usable_at());
  follower.on_piece(piece_of(3, 2, wire::PieceKind::copied), bench.effects);
  CHECK(bench.copy.usable_at());
  CHECK(bench.effects.ack.value().index == 2);

  follower.seal(3, bench.effects);
  CHECK(follower.is_sealed());
  follower.on_piece(piece_of(3, 3, wire::PieceKind::copied), bench.effects);
  CHECK(bench.effects.ack.value().refused);
  follower.on_piece(piece_of(4, 1, wire::PieceKind::resume), bench.effects);
  CHECK(bench.effects.ack.value().position);
  CHECK(follower.follows({.term = 4}));
}

TEST_CASE("FollowerRole: a sealed backup learns from the same term only after its removal") {
  Bench bench;
  FollowerRole follower(bench.copy);
  follower.on_piece(piece_of(3, 1, wire::PieceKind::copy), bench.effects);
  follower.on_piece(piece_of(3, 2, wire::PieceKind::copied), bench.effects);
  bench.copy.role = Role::backup;
  follower.seal(3, bench.effects);
  wire::StreamPiece for_learner = piece_of(3, 1, wire::PieceKind::copy);
  for_learner.stream.since = 9;
  follower.on_piece(auto(for_learner), bench.effects);
  CHECK(bench.effects.ack.value().refused);

  bench.copy.role = Role::learner;
  follower.on_piece(auto(for_learner), bench.effects);
  CHECK(follower.follows(for_learner.stream));
}

TEST_CASE("PrimaryRole: it serves when its backup is level, and drains when the backup has its last write") {
  Bench bench;
  bench.copy.role = Role::primary;
  bench.copy.epoch = bench.copy.stream.term = 1;
  PrimaryRole primary(bench.copy);
  Host backup;
  const PartitionRecord record{.epoch = 1, .primary_term = 1, .backups = {kBackup}};
  backup.begin_empty_backup(record);
  const auto deliver = [&] {
    while (!bench.effects.pieces.empty()) {
      for (ReplicaActions::Piece& sent : std::exchange(bench.effects.pieces, {}))
        backup.on_piece(std::move(sent.piece));
      for (const wire::StreamAck& ack : std::exchange(backup.acks, {}))
        primary.on_ack(kBackup, ack, bench.effects);
    }
  };
  primary.take_over(record, bench.effects);
  primary.activate(bench.effects);
  CHECK_FALSE(primary.is_serving());
  deliver();
  REQUIRE(primary.is_serving());

  WriteHandler handler = [](std::error_code, WriteResult) {};
  CHECK_FALSE(primary.keys().write({.key = "a", .value = "1"}, {}, {}, handler, bench.effects));
  primary.stop(1, bench.effects);
  CHECK_FALSE(primary.is_drained());
  deliver();
  CHECK(primary.is_drained());
  CHECK(bench.effects.writes.size() == 1);
  CHECK(backup.value("a") == "1");
}

TEST_CASE("Replica: a read that returns to a former primary fails, and the next term begins anew") {
  Host host;
  host.serve(1);
  host.put("a", "1");
  host.disk.slow = true;
  const auto read = host.get("a");
  host.back_up({.epoch = 2, .primary_term = 2});
  CHECK(host.replica().primary() == nullptr);
  CHECK_FALSE(host.replica().is_idle());
  host.disk.complete_all();
  CHECK(read->error() == Errc::not_applied);
  CHECK(host.replica().is_idle());
  host.disk.slow = false;
  host.serve(3);
  CHECK(host.get("a")->outcome.entry.value().value.view() == "1");
}

TEST_CASE("Replica: a write that has read its entry before a deposition is not applied in a later term") {
  Host host;
  host.serve(1);
  host.disk.slow = host.disk.early_effect = true;
  const auto write = host.put("a", "1", Precondition::absent());
  host.back_up({.epoch = 2, .primary_term = 2});
  host.serve(3);
  CHECK_FALSE(host.replica().is_serving());
  host.disk.complete_all();
  CHECK(write->error() == Errc::not_applied);
  CHECK(host.replica().is_serving());
  CHECK(host.entries().empty());
}

}  // namespace
}  // namespace dht::replica::roles_test
