// What a primary sends to a learner that has an old copy (replica/primary/chunk_reader.cc).
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "replica/stored_replica_state.h"
#include "support.h"

namespace dht::replica {
namespace {

using testing::Host;
using testing::kLearner;

std::string state_at(Epoch epoch, Seq seq) {
  StoredReplicaState state{.followed = epoch, .is_complete = true, .seq = seq};
  if (seq != 0) state.starts = {{epoch, 1}};
  return encode(state);
}

/// A primary that still knows all of its three changes, and a learner whose old copy has this state.
struct Return {
  explicit Return(const std::string& state, ReplicaOptions options = {}) : learner(state, options) {
    primary.serve(9);
    primary.disk.sync();
    for (const char* key : {"a", "b", "c"})
      primary.put(key, "1");
    primary.disk.sync();
    primary.configure({{kLearner, 5, true}});
  }
  /// Delivers until nothing is under way. Returns the kinds of the pieces.
  std::vector<wire::PieceKind> settle() {
    std::vector<wire::PieceKind> starts;
    while (!primary.pieces.empty() || learner.disk.waiting_syncs() > 0) {
      const auto some = settle_some();
      starts.insert(starts.end(), some.begin(), some.end());
    }
    return starts;
  }
  /// Delivers one piece and the answers to it. Returns the kind of the piece, if there was one.
  std::vector<wire::PieceKind> settle_some() {
    std::vector<wire::PieceKind> starts;
    if (!primary.pieces.empty()) {
      starts.push_back(primary.pieces.front().piece.start);
      learner.on_piece(std::move(primary.pieces.front().piece));
      primary.pieces.pop_front();
    }
    learner.disk.sync();
    for (; !learner.acks.empty(); learner.acks.pop_front())
      primary.on_ack(kLearner, learner.acks.front());
    return starts;
  }
  bool is_level() { return primary.replica().report().level.size() == 1; }

  Host primary{std::string_view{}};
  Host learner;
};

bool has(const std::vector<wire::PieceKind>& starts, wire::PieceKind start) {
  return std::find(starts.begin(), starts.end(), start) != starts.end();
}

}  // namespace

TEST_CASE("a learner whose old copy is a prefix of the history is sent only the later changes") {
  Return back(state_at(9, 2));
  const auto starts = back.settle();
  CHECK(back.is_level());
  CHECK_FALSE(has(starts, wire::PieceKind::copy));
  CHECK(back.learner.entries().size() == 1);  // the disk of this test lacks the entries of the old copy
  CHECK(back.learner.value("c") == "1");
  CHECK(back.learner.replica().position() == back.primary.replica().position());
}

TEST_CASE("an old copy needs digests only if more keys were changed than the primary remembers") {
  for (const bool is_forgotten : {false, true}) {
    CAPTURE(is_forgotten);
    Return back(state_at(9, 2));
    for (std::size_t i = is_forgotten ? 0 : 1; i < ReplicaOptions().indexed_keys; ++i)
      back.primary.put("key" + std::to_string(i % 500), "1");
    back.primary.disk.sync();
    CHECK(has(back.settle(), wire::PieceKind::digests) == is_forgotten);
    CHECK(back.is_level());
    for (int i = 0; i < 500; ++i)
      REQUIRE(back.learner.value("key" + std::to_string(i)) == "1");
  }
}

TEST_CASE("a comparison goes on after a broken connection, and misses no range of a lost acknowledgement") {
  Return back(state_at(7, 2));
  for (int i = 0; i < 40; ++i)
    back.primary.put("key" + std::to_string(i), std::string(3000, 'v'));
  back.primary.disk.sync();
  while (!has(back.settle_some(), wire::PieceKind::digests)) {
  }
  for (; !back.primary.pieces.empty(); back.primary.pieces.pop_front())
    back.learner.on_piece(std::move(back.primary.pieces.front().piece));
  back.learner.disk.sync();
  back.learner.acks.clear();
  SUBCASE("the break is known first") { back.primary.on_follower_unreachable(kLearner); }
  SUBCASE("a write takes a new connection first") {
    ReplicaActions effects;
    back.primary.replica().primary()->followers().on_sent(kLearner, 1, effects);
    back.primary.put("a", "2");
    back.primary.disk.sync();
    back.primary.replica().primary()->followers().on_sent(kLearner, 2, effects);
  }
  back.primary.check_followers({}, std::chrono::seconds(1));
  CHECK_FALSE(has(back.settle(), wire::PieceKind::compare));
  CHECK(back.is_level());
  CHECK(back.learner.entries().size() == 43);
}

TEST_CASE("a write does not overtake the chunk of a comparison that has read its key") {
  constexpr int kKeys = 20;
  Return back(state_at(7, 2));
  testing::Disk& disk = back.primary.disk;
  for (int i = 0; i < kKeys; ++i)
    back.primary.put("key" + std::to_string(i), "old");
  disk.sync();
  disk.slow = true;
  disk.early_effect = true;
  int written = 0;
  while (!back.primary.pieces.empty()) {
    back.settle_some();
    if (disk.waiting() == 0) continue;
    REQUIRE(written < kKeys);
    back.primary.put("key" + std::to_string(written++), "new");
    while (disk.waiting() > 0)
      disk.complete(disk.waiting() - 1);
    disk.sync();
  }
  CHECK(written > 0);
  CHECK(back.is_level());
  CHECK(back.learner.entries() == back.primary.entries());
}

TEST_CASE("a learner with another history is compared with the primary") {
  Return back(state_at(7, 2));
  const auto starts = back.settle();
  CHECK(has(starts, wire::PieceKind::compare));
  CHECK_FALSE(has(starts, wire::PieceKind::copy));
  CHECK(back.is_level());
  CHECK(back.learner.entries().size() == 3);
}

TEST_CASE("an old copy stays usable while it is compared, and after an interruption") {
  Return back(state_at(7, 2));
  const ReplicaPosition before{7, 2};
  const auto check_interrupted = [&](Replica& replica) {
    CHECK(replica.position() != before);
    CHECK(replica.usable_at() == before);
  };
  bool is_compared = false;
  SUBCASE("the comparison is completed") {
    while (!back.is_level()) {
      if (is_compared) check_interrupted(back.learner.replica());
      is_compared |= has(back.settle_some(), wire::PieceKind::compare);
    }
    CHECK(is_compared);
    CHECK(back.learner.entries() == back.primary.entries());
    CHECK(back.learner.replica().usable_at() == back.primary.replica().position());
    CHECK(Host(back.learner.disk.state).replica().usable_at() == back.primary.replica().position());
  }
  SUBCASE("the comparison is interrupted") {
    while (!is_compared)
      is_compared = has(back.settle_some(), wire::PieceKind::compare);
    check_interrupted(back.learner.replica());
    Host restarted(back.learner.disk.state);
    check_interrupted(restarted.replica());
    back.learner.keep_without_role();
    check_interrupted(back.learner.replica());
  }
}

TEST_CASE("an old copy is unchanged until its catch-up ends, if the changes fit into memory") {
  for (const bool fits : {true, false}) {
    CAPTURE(fits);
    RequestMemory memory(fits ? 1'000'000 : 30'000);
    Return back(state_at(7, 2), {.catch_up_memory = &memory});
    for (int i = 0; i < 40; ++i)
      back.primary.put("key" + std::to_string(i), std::string(3000, 'v'));
    back.primary.disk.sync();
    bool was_partly_changed = false;
    for (int live = 0; !has(back.settle_some(), wire::PieceKind::copied); ++live) {
      was_partly_changed |= !back.learner.entries().empty();
      if (live < 10) back.primary.put("key" + std::to_string(live % 4), std::to_string(live));
      back.primary.disk.sync();
    }
    CHECK(was_partly_changed != fits);
    back.settle();
    CHECK(back.learner.entries() == back.primary.entries());
    CHECK(memory.used_bytes() == 0);
  }
}

TEST_CASE("an old copy in memory stores its catch-up, and then each later write") {
  RequestMemory memory(1'000'000);
  Host primary;
  Host learner(ReplicaOptions{.catch_up_memory = &memory});
  learner.serve(7);
  learner.put("old", "1");
  learner.keep_without_role();
  primary.serve(9);
  primary.put("a", "1");
  primary.configure({{kLearner, 5, true}});
  std::vector<wire::PieceKind> starts;
  const auto settle = [&] {
    for (; !primary.pieces.empty(); primary.pieces.pop_front()) {
      starts.push_back(primary.pieces.front().piece.start);
      learner.on_piece(std::move(primary.pieces.front().piece));
      for (; !learner.acks.empty(); learner.acks.pop_front())
        primary.on_ack(kLearner, learner.acks.front());
    }
  };
  settle();
  REQUIRE(has(starts, wire::PieceKind::compare));
  CHECK(learner.entries() == primary.entries());
  primary.put("b", "2");
  settle();
  CHECK(learner.value("b") == "2");
}

TEST_CASE("an old copy frees the changes of a catch-up that was broken off") {
  RequestMemory memory(1'000'000);
  Return back(state_at(7, 2), {.catch_up_memory = &memory});
  while (!has(back.settle_some(), wire::PieceKind::replace)) {
  }
  CHECK(memory.used_bytes() > 0);
  back.learner.keep_without_role();
  CHECK(memory.used_bytes() == 0);
  CHECK(back.learner.entries().empty());
}

TEST_CASE("a copy that has just begun is not usable") {
  Return back("");
  while (!has(back.settle_some(), wire::PieceKind::copy)) {
  }
  CHECK_FALSE(back.learner.replica().usable_at());
  CHECK_FALSE(Host(back.learner.disk.state).replica().usable_at());
}

TEST_CASE("an old copy at number zero is no prefix, since it may have begun with other entries") {
  Return back(state_at(1, 0));
  CHECK(has(back.settle(), wire::PieceKind::compare));
  CHECK(back.is_level());
}

TEST_CASE("a learner that is asked to resume but has no copy is sent one") {
  Return back("");
  const auto starts = back.settle();
  CHECK(has(starts, wire::PieceKind::resume));
  CHECK(has(starts, wire::PieceKind::copy));
  CHECK(back.is_level());
}

TEST_CASE("a backup that is sent a learner's stream becomes a learner, even before it has the map that says so") {
  Return back(state_at(9, 2));
  back.learner.back_up({.epoch = 9, .primary_term = 9, .backups = {kLearner}});
  REQUIRE(back.learner.replica().role() == Role::backup);
  back.settle();
  CHECK(back.is_level());
  CHECK(back.learner.replica().role() == Role::learner);
  CHECK(back.learner.replica().since() == 5);
}

TEST_CASE("a learner that has become a backup stays one when its stream is resumed") {
  Return back(state_at(9, 2));
  back.settle();
  const PartitionRecord record{.epoch = 10, .primary_term = 9, .backups = {kLearner}};
  back.primary.configure_as(record);
  back.learner.back_up(record);
  back.primary.on_follower_unreachable(kLearner);
  back.primary.check_followers(Instant{}, Duration{1});
  CHECK(has(back.settle(), wire::PieceKind::resume));
  CHECK(back.learner.replica().role() == Role::backup);
}

}  // namespace dht::replica
