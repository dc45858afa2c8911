// Replica: the streams from a primary to its learners. The chunks of a copy and the live writes go over one ordered
// lane. A write is answered when all learners that count have it. A read waits for the writes of its key that were
// pending when it arrived.
#include <doctest/doctest.h>

#include "support.h"

namespace dht::replica {
namespace {

using testing::deliver;
using testing::Host;
using testing::kLearner;

/// Small chunks, so that a few entries need several of them.
constexpr ReplicaOptions kSmall{.chunk_bytes = 10, .window_bytes = 100};

/// A primary in epoch 1, and its learner, which is level.
struct Pair {
  Host primary{kSmall};
  Host learner{kSmall};

  Pair() {
    primary.serve(1);
    primary.put("a", "0");
    primary.configure({{kLearner, 5}});
    deliver(primary, learner);
    REQUIRE(primary.replica().report().level.size() == 1);
  }
  /// Lets the learner apply and acknowledge everything.
  void settle() { deliver(primary, learner); }
};

wire::StreamAck ack(const wire::StreamPiece& piece) { return {piece.stream, piece.index, false}; }

}  // namespace

TEST_CASE("a stream brings an empty learner level, with only as many chunks under way as the window allows") {
  Host primary(kSmall);
  Host learner(kSmall);
  primary.serve(1);
  for (int i = 0; i < 50; ++i)
    primary.put("key" + std::to_string(i), "value");
  primary.configure({{kLearner, 5}});
  CHECK(primary.pieces.size() < 10);  // the window is full
  CHECK(primary.replica().report().level.empty());
  deliver(primary, learner);
  CHECK(primary.replica().report().level == std::vector<LearnerRecord>{{kLearner, 5}});
  CHECK(learner.entries() == primary.entries());
  CHECK(learner.replica().epoch() == 1);
  CHECK(learner.replica().since() == 5);
  CHECK(learner.replica().last_version() == primary.replica().last_version());
}

TEST_CASE("a copy asks for one chunk at a time, and goes on when it is given one") {
  Host primary(kSmall);
  Host learner(kSmall);
  primary.serve(1);
  for (int i = 0; i < 10; ++i)
    primary.put("key" + std::to_string(i), "value");
  primary.gives_chunks = false;
  primary.configure({{kLearner, 5}});
  for (int round = 0; round < 3; ++round) {
    deliver(primary, learner);
    CHECK(learner.entries().size() == 2 * static_cast<std::size_t>(round));
    REQUIRE(primary.chunk_asks.size() == 1);
    const auto ask = primary.chunk_asks.front();
    primary.chunk_asks.pop_front();
    primary.give_chunk(ask);
  }
  primary.put("late", "value");  // live writes do not wait for chunks
  deliver(primary, learner);
  CHECK(learner.value("late") == "value");
  CHECK(primary.replica().report().level.empty());
}

TEST_CASE("requests do not wait while a chunk is read, and the chunk undoes none of them") {
  Host primary;
  Host learner(std::string_view{});
  primary.serve(1);
  primary.put("stays", "0");
  primary.put("changes", "0");
  primary.disk.slow = primary.disk.early_effect = true;
  primary.configure({{kLearner, 5}});
  REQUIRE(primary.disk.waiting() == 1);
  primary.disk.slow = false;
  CHECK(primary.get("stays")->is_there());
  CHECK(primary.put("changes", "1")->is_there());
  CHECK(primary.put("new", "1")->is_there());
  primary.disk.complete();
  deliver(primary, learner);
  CHECK(learner.value("changes") == "1");
  CHECK(learner.entries() == primary.entries());
}

TEST_CASE("a durable learner skips the writes before its first chunk, and syncs a staged copy only at its end") {
  for (const bool stages : {false, true}) {
    Host primary(kSmall);
    Host learner(std::string_view{});
    learner.disk.stages_copies = stages;
    primary.serve(1);
    primary.gives_chunks = false;
    primary.configure({{kLearner, 5}});
    for (int i = 0; i < 50; ++i)
      primary.put("key" + std::to_string(i), "value");
    deliver(primary, learner);
    CHECK(learner.entries().empty());
    learner.disk.sync();

    primary.gives_chunks = true;
    primary.give_chunk(std::exchange(primary.chunk_asks, {}).front());
    deliver(primary, learner);
    CHECK((learner.entries() == primary.entries()) == stages);
    CHECK(primary.replica().report().level.empty());
    if (!stages) continue;
    CHECK(learner.disk.waiting_syncs() == 1);
    learner.disk.sync();
    deliver(primary, learner);
    CHECK(primary.replica().report().level.size() == 1);
  }
}

TEST_CASE("a complete learner without room refuses a write, unless the write waits for it") {
  for (const bool is_counted : {false, true}) {
    Host primary;
    Host learner;
    primary.serve(1);
    primary.put("a", "0");
    primary.configure({{kLearner, 5}});
    for (auto& sent : std::exchange(primary.pieces, {}))
      learner.on_piece(std::move(sent.piece));
    REQUIRE(learner.replica().usable_at());
    if (is_counted) deliver(primary, learner);
    learner.has_room = false;
    CHECK(primary.put("b", "1")->is_there() == !is_counted);
    deliver(primary, learner);
    CHECK(learner.value("b") == (is_counted ? "1" : "(none)"));
    CHECK(primary.replica().report().level.empty() == !is_counted);
    CHECK(primary.replica().report().lost.empty() == is_counted);
  }
}

TEST_CASE("a chunk for a stream that has ended meanwhile is not read") {
  Host primary(kSmall);
  primary.serve(1);
  primary.put("key", "value");
  primary.gives_chunks = false;
  primary.configure({{kLearner, 5}});
  REQUIRE(primary.chunk_asks.size() == 1);
  const auto ask = primary.chunk_asks.front();
  SUBCASE("the map names the learner no longer") { primary.configure({}); }
  SUBCASE("the map names the learner with a newer revision") { primary.configure({{kLearner, 6}}); }
  SUBCASE("the connection broke") { primary.on_follower_unreachable(kLearner); }
  primary.pieces.clear();
  primary.give_chunk(ask);
  CHECK(primary.pieces.empty());
}

TEST_CASE("the windows of all moves to a node leave room in the queue of its connection") {
  constexpr std::size_t kMoves = 64;
  constexpr std::size_t kQueueBytes = 64u * 1024 * 1024;
  Host primary;
  primary.serve(1);
  for (int i = 0; i < 100; ++i)
    primary.put("key" + std::to_string(i), std::string(16 * 1024, 'v'));
  primary.configure({{kLearner, 5}});
  std::size_t bytes = 0;
  for (const ReplicaActions::Piece& sent : primary.pieces)
    bytes += sent.piece.changes.size() * 16 * 1024;
  CHECK(kMoves * bytes < kQueueBytes * 2 / 3);
}

TEST_CASE("the first piece of a stream has all merge marks and the clock") {
  Host primary;
  primary.serve(1);
  primary.merge({.joiner = NodeId{3}, .from = ClusterId{4}, .number = 1, .changes = {}});
  primary.put("a", "1");
  primary.configure({{kLearner, 5}});
  const auto& first = primary.pieces.front().piece;
  CHECK(first.index == 1);
  CHECK(first.merges == std::vector<wire::LastMergedBatch>{{NodeId{3}, 1}});
  CHECK(first.last_version == primary.replica().last_version());
}

TEST_CASE("for a partition without entries, the first and the last piece make the learner level") {
  Host primary;
  Host learner;
  primary.serve(1, {{kLearner, 1}});
  CHECK(primary.pieces.size() == 2);
  deliver(primary, learner);
  CHECK(primary.replica().report().level.size() == 1);
}

TEST_CASE("the window limits chunks, but not live writes") {
  Host primary(kSmall);
  primary.serve(1);
  for (int i = 0; i < 50; ++i)
    primary.put("key" + std::to_string(i), "value");
  primary.configure({{kLearner, 5}});
  const std::size_t in_window = primary.pieces.size();
  for (int i = 0; i < 20; ++i)
    CHECK(primary.put("live", std::to_string(i))->is_there());  // the learner is not counted yet
  CHECK(primary.pieces.size() == in_window + 20);
  primary.on_ack(kLearner, ack(primary.pieces.front().piece));
  CHECK(primary.pieces.size() == in_window + 20);
  primary.on_ack(kLearner, ack(primary.pieces.back().piece));
  CHECK(primary.pieces.size() > in_window + 20);
}

TEST_CASE("a write is answered when every counted learner has it") {
  Pair pair;
  const auto put = pair.primary.put("a", "1");
  CHECK_FALSE(put->is_there());
  pair.settle();
  CHECK_FALSE(put->error());
  CHECK(pair.learner.value("a") == "1");
}

TEST_CASE("a read waits for the writes of its key that were pending when it arrived, and for no later ones") {
  Pair pair;
  const auto other = pair.primary.get("b");
  CHECK(other->is_there());
  const auto first = pair.primary.put("a", "1");
  const auto read = pair.primary.get("a");
  const auto second = pair.primary.put("a", "2");
  CHECK(pair.primary.get("b")->is_there());
  CHECK_FALSE(read->is_there());
  pair.primary.on_ack(kLearner, ack(pair.primary.pieces.front().piece));
  CHECK(first->is_there());
  REQUIRE(read->is_there());
  CHECK(read->outcome.entry->value.view() == "1");
  CHECK_FALSE(second->is_there());
}

TEST_CASE("an answer that depends on a pending write waits for that write") {
  Pair pair;
  const auto erase = pair.primary.erase("a");
  const auto failed = pair.primary.put("a", "1", Precondition::present());
  const auto nothing_to_erase = pair.primary.erase("a");
  const auto absent = pair.primary.get("a");
  CHECK_FALSE(failed->is_there());
  CHECK_FALSE(nothing_to_erase->is_there());
  CHECK_FALSE(absent->is_there());
  pair.settle();
  CHECK(erase->outcome.result.existed);
  CHECK(failed->error() == Errc::precondition_failed);
  CHECK_FALSE(nothing_to_erase->outcome.result.existed);
  CHECK_FALSE(absent->outcome.entry);
}

TEST_CASE("erasing an absent key changes nothing, and is not sent to learners") {
  Pair pair;
  CHECK(pair.primary.erase("absent")->is_there());
  CHECK(pair.primary.pieces.empty());
}

TEST_CASE("a learner counts when it has acknowledged the scan, and is level when it has all that was sent by then") {
  Host primary;
  primary.serve(1);
  primary.put("a", "0");
  primary.configure({{kLearner, 5}});
  REQUIRE(primary.pieces.size() == 3);       // piece 1, the whole scan, and that it ends
  CHECK(primary.put("a", "1")->is_there());  // the learner does not count yet
  primary.on_ack(kLearner, ack(primary.pieces[0].piece));
  CHECK(primary.replica().report().level.empty());
  const int reports = primary.reports;
  primary.on_ack(kLearner, ack(primary.pieces[2].piece));
  const auto put = primary.put("a", "2");
  CHECK_FALSE(put->is_there());
  CHECK(primary.replica().report().level.empty());  // it lacks the write that was answered before it counted
  primary.on_ack(kLearner, ack(primary.pieces[3].piece));
  CHECK(primary.replica().report().level.size() == 1);
  CHECK(primary.reports > reports);
  CHECK_FALSE(put->is_there());
  primary.on_ack(kLearner, ack(primary.pieces[4].piece));
  CHECK(put->is_there());
}

TEST_CASE("a learner that has acknowledged everything when the scan ends is level at once") {
  Host primary({.chunk_bytes = 1, .window_bytes = 1});
  Host learner;
  primary.serve(1);
  primary.configure({{kLearner, 5}});
  deliver(primary, learner);
  CHECK(primary.replica().report().level.size() == 1);
  primary.stop(1);
  CHECK(primary.replica().report().stopped);
}

TEST_CASE("a copy ends although live writes always fill the window") {
  Host primary(kSmall);
  Host learner(kSmall);
  primary.serve(1);
  for (int i = 0; i < 50; ++i)
    primary.put("key" + std::to_string(i), "value");
  primary.configure({{kLearner, 5}});
  for (int round = 0; round < 100; ++round) {
    for (; !primary.pieces.empty(); primary.pieces.pop_front())
      learner.on_piece(std::move(primary.pieces.front().piece));
    primary.put("hot", std::string(kSmall.window_bytes, 'v'));
    for (; !learner.acks.empty(); learner.acks.pop_front())
      primary.on_ack(kLearner, learner.acks.front());
  }
  CHECK(primary.replica().report().level.size() == 1);
}

TEST_CASE("writes wait for a lost learner that counted, until a newer map no longer names it") {
  Pair pair;
  const auto put = pair.primary.put("a", "1");
  pair.primary.on_follower_unreachable(kLearner);
  CHECK(pair.primary.replica().report().level.empty());
  pair.primary.check_followers({}, std::chrono::seconds(1));  // its one probe fails, too
  pair.primary.on_follower_unreachable(kLearner);
  const auto report = pair.primary.replica().report();
  CHECK(report.level.empty());
  CHECK(report.lost == std::vector<LearnerRecord>{{kLearner, 5}});
  pair.primary.pieces.clear();
  const auto next = pair.primary.put("b", "1");
  CHECK(pair.primary.pieces.empty());  // nothing is sent any more
  pair.primary.configure({{kLearner, 5}});
  CHECK_FALSE(put->is_there());
  pair.primary.configure({});
  CHECK(put->is_there());
  CHECK(next->is_there());
  CHECK(pair.primary.replica().report().lost.empty());
}

TEST_CASE("a learner that refuses a piece, or acknowledges one that was never sent, is lost") {
  for (const wire::StreamAck& bad : {wire::StreamAck{{0, 1, 5}, 0, true}, wire::StreamAck{{0, 1, 5}, 1000, false}}) {
    Pair pair;
    pair.primary.on_ack(kLearner, bad);
    CHECK(pair.primary.replica().report().lost.size() == 1);
  }
}

TEST_CASE("acknowledgements of other streams are ignored") {
  Pair pair;
  const auto put = pair.primary.put("a", "1");
  for (const wire::StreamId other : {wire::StreamId{0, 1, 4}, wire::StreamId{0, 2, 5}}) {
    pair.primary.on_ack(kLearner, {other, 1000, false});
    pair.primary.on_ack(kLearner, {other, 0, true});
  }
  pair.primary.on_ack(NodeId{99}, {{0, 1, 5}, 1000, false});
  CHECK_FALSE(put->is_there());
  CHECK(pair.primary.replica().report().level.size() == 1);
}

TEST_CASE("a learner that the map names with another revision gets a new stream from the beginning") {
  Pair pair;
  pair.primary.on_follower_unreachable(kLearner);
  pair.primary.configure({{kLearner, 8}});
  pair.primary.put("b", "1");
  pair.settle();
  CHECK(pair.primary.replica().report().level == std::vector<LearnerRecord>{{kLearner, 8}});
  CHECK(pair.learner.entries() == pair.primary.entries());
}

TEST_CASE("writes wait for all learners that count") {
  constexpr NodeId kSecond{8};
  Host primary;
  Host learner;
  Host second;
  primary.serve(1, {{kLearner, 1}, {kSecond, 1}});
  for (auto& [to, piece] : std::exchange(primary.pieces, {}))
    primary.on_ack(to, ack(piece));
  const auto put = primary.put("a", "1");
  REQUIRE(primary.pieces.size() == 2);
  primary.on_ack(primary.pieces[0].follower, ack(primary.pieces[0].piece));
  CHECK_FALSE(put->is_there());
  primary.on_ack(primary.pieces[1].follower, ack(primary.pieces[1].piece));
  CHECK(put->is_there());
}

TEST_CASE("a merge and a drop of copies are answered when every counted learner has them") {
  Pair pair;
  const ClusterId theirs{4};
  const auto merged = pair.primary.merge({NodeId{3}, theirs, 1, {{StorageChange::Kind::put, "m", "1", 9, theirs}}});
  const auto again = pair.primary.merge({NodeId{3}, theirs, 1, {}});
  const auto dropped = pair.primary.drop_copies(theirs);
  CHECK_FALSE(merged->is_there());
  CHECK_FALSE(again->is_there());
  CHECK_FALSE(dropped->is_there());
  pair.settle();
  CHECK_FALSE(merged->error());
  CHECK_FALSE(again->error());
  CHECK_FALSE(dropped->error());
  CHECK(pair.learner.value("m") == "(none)");
}

TEST_CASE("with a slow storage a chunk waits for the earlier writes, and no later write waits for it") {
  Host primary;
  Host learner;
  primary.serve(1);
  primary.put("a", "0");
  primary.disk.slow = true;
  const auto before = primary.put("a", "1");
  primary.configure({{kLearner, 5}});  // the chunk waits for the write that is with the storage
  const auto after = primary.put("a", "2");
  CHECK(primary.disk.waiting() == 1);
  primary.disk.complete();  // reads for the first write
  primary.disk.complete();  // the first write is applied
  CHECK(before->is_there());
  CHECK(primary.disk.waiting() == 2);  // the chunk, and the second write
  primary.disk.complete();
  CHECK(primary.disk.waiting() == 1);  // the second write
  primary.disk.complete_all();
  deliver(primary, learner);
  CHECK(after->is_there());
  CHECK(learner.value("a") == "2");
}

TEST_CASE("a scan that fails loses the learner, and does not disturb clients") {
  Host primary;
  primary.serve(1);
  primary.put("a", "0");
  primary.disk.error = Errc::corrupt;
  primary.configure({{kLearner, 5}});
  CHECK(primary.replica().report().lost.size() == 1);
  primary.disk.error = {};
  CHECK(primary.put("a", "1")->is_there());
}

TEST_CASE("a chunk that was read for a learner no longer named is dropped") {
  Host primary;
  primary.serve(1);
  primary.put("a", "0");
  primary.disk.slow = true;
  primary.configure({{kLearner, 5}});
  primary.configure({});
  primary.pieces.clear();
  primary.disk.complete_all();
  CHECK(primary.pieces.empty());
  const auto get = primary.get("a");
  primary.disk.complete_all();
  CHECK(get->is_there());
}

}  // namespace dht::replica
