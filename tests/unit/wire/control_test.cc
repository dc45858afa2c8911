#include "wire/control.h"

#include <cstdint>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "codec/tagged.h"

namespace dht::wire {

namespace {

ClusterMapPtr a_map() {
  return std::make_shared<const ClusterMap>(
      found_cluster(ClusterId{7}, {.partitions = 16}, NodeId{3}, "n3", {"localhost", 9876}));
}

template <typename Pointer>
bool same_pointee(const Pointer& a, const Pointer& b) {
  return a && b ? *a == *b : a == b;
}

bool same(const Call& a, const Call& b) {
  return a.id == b.id && a.kind == b.kind && a.hello.is_padded == b.hello.is_padded && a.node == b.node &&
         a.from == b.from && a.requested == b.requested && a.wall_ms == b.wall_ms &&
         a.heartbeat.revision == b.heartbeat.revision && a.report == b.report && a.hand_overs == b.hand_overs &&
         same_pointee(a.map, b.map) && a.voter == b.voter && a.heartbeat.lease_ask == b.heartbeat.lease_ask &&
         a.name == b.name && a.boot == b.boot && a.is_trial == b.is_trial && a.map_update == b.map_update &&
         a.known_digest == b.known_digest && a.hello.wants_no_map == b.hello.wants_no_map &&
         a.heartbeat.conditions_version == b.heartbeat.conditions_version;
}

bool same(const VoterReply& a, const VoterReply& b) {
  return a.yes == b.yes && a.promised == b.promised && a.accepted == b.accepted && a.revision == b.revision &&
         a.leader_term == b.leader_term && a.voters == b.voters && a.next_voters == b.next_voters &&
         same_pointee(a.map, b.map) && a.confirmed_ms_ago == b.confirmed_ms_ago;
}

bool same(const Answer& a, const Answer& b) {
  return a.id == b.id && a.error == b.error && a.hello.is_padded == b.hello.is_padded &&
         a.heartbeat.symptoms == b.heartbeat.symptoms && a.heartbeat.warnings == b.heartbeat.warnings &&
         a.heartbeat.least_room_bytes == b.heartbeat.least_room_bytes &&
         a.heartbeat.sync_median_ms == b.heartbeat.sync_median_ms &&
         a.heartbeat.write_pressure == b.heartbeat.write_pressure && a.try_later == b.try_later &&
         a.message == b.message && a.drop_copies == b.drop_copies && same_pointee(a.map, b.map) &&
         a.map_update == b.map_update && a.known_digest == b.known_digest &&
         a.heartbeat.conditions == b.heartbeat.conditions && a.heartbeat.eviction_ppm == b.heartbeat.eviction_ppm &&
         a.heartbeat.member_claims == b.heartbeat.member_claims &&
         a.heartbeat.entries_elsewhere == b.heartbeat.entries_elsewhere &&
         a.heartbeat.expiring_elsewhere == b.heartbeat.expiring_elsewhere && same_pointee(a.statistics, b.statistics) &&
         a.heartbeat.grant == b.heartbeat.grant && a.hello.who == b.hello.who && a.hello.boot == b.hello.boot &&
         a.remembered == b.remembered && a.hello.claims == b.hello.claims && a.hello.recovers == b.hello.recovers &&
         a.hello.holds_lease == b.hello.holds_lease && a.reopened == b.reopened && a.begun_empty == b.begun_empty &&
         a.use == b.use && a.heartbeat.lacks_reports == b.heartbeat.lacks_reports &&
         a.hello.has_left == b.hello.has_left && a.hello.serves_old_copy == b.hello.serves_old_copy &&
         a.reply.has_value() == b.reply.has_value() && (!a.reply || same(*a.reply, *b.reply));
}

bool is_for_voter(CallKind kind) {
  return kind == CallKind::prepare || kind == CallKind::accept || kind == CallKind::confirm;
}

class Maker {
 public:
  explicit Maker(std::uint64_t seed) : random_(seed) {}

  Call call() {
    Call call;
    call.id = number();
    call.kind = static_cast<CallKind>(1 + random_() % static_cast<std::uint64_t>(kLastCallKind));
    call.node = {
        NodeId{random_() | 1}, text(), {text(), static_cast<std::uint16_t>(random_())}, NodeState::leaving, coin()};
    call.from = ClusterId{number()};
    if (coin()) call.requested.partitions = static_cast<std::uint32_t>(number());
    if (coin()) call.requested.replicas = static_cast<std::uint32_t>(number());
    if (coin()) call.requested.when_full = coin() ? WhenFull::evict : WhenFull::refuse;
    if (coin()) call.requested.lease_ms = static_cast<std::uint32_t>(number());
    call.requested.partitioner = text();
    call.wall_ms = number();
    call.boot = number();
    call.heartbeat.revision = number();
    if (coin()) call.report = report();
    for (std::size_t n = random_() % 4; n > 0; --n)
      call.hand_overs.push_back({static_cast<PartitionId>(random_() % 16384), number()});
    if (coin() || call.kind == CallKind::push_map || call.kind == CallKind::accept) call.map = a_map();
    if (coin() || is_for_voter(call.kind)) {
      call.voter = {ClusterId{number()}, NodeId{number()}, ballot(), coin(), number(), number()};
    }
    if (coin()) call.heartbeat.lease_ask = {.number = number(), .echo = number(), .boot = number(), .claims = number()};
    call.name = text();
    call.is_trial = coin();
    if (coin()) call.map_update = map_update();
    call.known_digest = number();
    call.hello.wants_no_map = coin();
    call.heartbeat.conditions_version = number();
    return call;
  }

  Answer answer() {
    Answer answer;
    answer.id = number();
    if (coin()) answer.error = static_cast<Errc>(1 + random_() % static_cast<std::uint64_t>(kLastErrc));
    answer.try_later = coin();
    answer.message = text();
    answer.drop_copies = coin();
    if (coin()) answer.map = a_map();
    if (coin()) answer.map_update = map_update();
    if (coin()) answer.known_digest = number();
    if (coin()) answer.heartbeat.conditions = {number(), number(), {{NodeId{number()}, MemberCondition::full}}};
    answer.heartbeat.entries_elsewhere = number();
    answer.heartbeat.expiring_elsewhere = number();
    if (coin()) answer.heartbeat.warnings = {{Warning::kLastKind, NodeId{number()}, 3, number()}};
    if (coin()) answer.heartbeat.least_room_bytes = number();
    ClusterStatistics statistics;
    for (std::size_t n = random_() % 4; n > 0; --n) {
      statistics.members.push_back(
          {NodeId{number()}, {.entries = number(), .bytes = number()}, {number(), number(), number()}});
      statistics.operations.push_back({coin(), NodeId{number()}, text(), number(), number(), number(), number()});
      (coin() ? answer.heartbeat.eviction_ppm : answer.heartbeat.member_claims).push_back({NodeId{number()}, number()});
    }
    if (coin()) answer.statistics = std::make_shared<ClusterStatistics>(statistics);
    if (coin()) answer.reply = reply();
    if (coin()) answer.heartbeat.grant = {number(), static_cast<std::uint32_t>(number())};
    if (coin()) answer.hello.who = NodeId{number()};
    if (coin()) answer.hello.boot = number();
    if (coin()) answer.remembered = number();
    if (coin()) answer.hello.claims = number();
    answer.hello.recovers = coin();
    answer.hello.has_entries = coin();
    if (coin()) answer.use = static_cast<TableUse>(random_() % 3);
    answer.heartbeat.lacks_reports = coin();
    answer.hello.has_left = coin();
    answer.hello.serves_old_copy = coin();
    if (coin()) answer.hello.seeker = a_map()->nodes.front();
    answer.hello.holds_lease = coin();
    answer.heartbeat.symptoms = symptoms();
    answer.heartbeat.sync_median_ms = capped_ms(number());
    answer.heartbeat.write_pressure = static_cast<std::uint32_t>(answer.heartbeat.sync_median_ms % 1001);
    if (coin()) answer.reopened = static_cast<std::uint32_t>(number());
    if (coin()) answer.begun_empty = static_cast<std::uint32_t>(number());
    return answer;
  }

 private:
  bool coin() { return random_() % 2 == 0; }
  std::uint64_t number() { return random_() >> (random_() % 64); }
  std::string text() { return std::string(random_() % 20, static_cast<char>('a' + random_() % 26)); }
  MapUpdate map_update() { return {number(), number(), {{number(), text()}, {number(), text()}}}; }
  std::vector<LearnerRecord> learners() {
    std::vector<LearnerRecord> result;
    for (std::size_t n = random_() % 3; n > 0; --n)
      result.push_back({NodeId{number()}, number(), coin()});
    return result;
  }
  std::vector<Symptom> symptoms() {
    std::vector<Symptom> result;
    for (std::size_t n = random_() % 3; n > 0; --n) {
      const auto kind = static_cast<Symptom::Kind>(random_() % (static_cast<unsigned>(Symptom::kLastKind) + 1));
      result.push_back({kind, NodeId{number()}, NodeId{number()}, capped_ms(number())});
    }
    return result;
  }
  NodeReport report() {
    NodeReport report{.statistics = {.entries = number(), .bytes = number()}, .usage = {number(), number(), number()}};
    report.usage.free_disk_bytes = number();
    report.is_full = coin();
    report.use = static_cast<TableUse>(random_() % 3);
    if (coin()) report.usage.space = Space{coin(), number(), number(), number(), number(), number(), number()};
    report.usage.weight = static_cast<std::uint32_t>(1 + random_() % kMostWeight);
    if (coin()) report.copies = {5, number(), {{7, number()}}, number(), number(), number()};
    report.symptoms = symptoms();
    report.sync_pending_ms = capped_ms(number());
    report.sync_recent_ms = capped_ms(number());
    report.write_pressure = static_cast<std::uint32_t>(report.sync_recent_ms % 1001);
    report.eviction_ppm = static_cast<std::uint32_t>(number());
    for (std::size_t n = random_() % 3; n > 0; --n)
      report.copies_of.push_back(ClusterId{number()});
    for (std::size_t n = random_() % 4; n > 0; --n) {
      report.partitions.push_back(
          {static_cast<PartitionId>(random_() % 16384), number(), coin(), learners(), learners(), nodes()});
      if (coin()) report.partitions.back().sealed_at = position();
      if (coin()) report.partitions.back().backup_ahead = NodeId{number()};
    }
    for (std::size_t n = random_() % 4; n > 0; --n)
      report.old_copies.push_back({static_cast<PartitionId>(random_() % 16384), position()});
    return report;
  }
  ReplicaPosition position() { return {number(), number()}; }

  Ballot ballot() { return {number(), NodeId{number()}, number()}; }
  std::vector<NodeId> nodes() {
    std::vector<NodeId> result;
    for (std::size_t n = random_() % 6; n > 0; --n)
      result.push_back(NodeId{number()});
    return result;
  }
  VoterReply reply() {
    VoterReply reply{.yes = coin(),
                     .promised = ballot(),
                     .accepted = ballot(),
                     .revision = number(),
                     .leader_term = number(),
                     .voters = nodes(),
                     .next_voters = nodes()};
    if (coin()) reply.map = a_map();
    if (coin()) reply.confirmed_ms_ago = number();
    return reply;
  }

  std::mt19937_64 random_;
};

}  // namespace

TEST_CASE("calls are decoded as they were encoded") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const Call call = Maker(seed).call();
    const auto read = decode_call(encode(call));
    REQUIRE(read);
    CHECK(same(*read, call));
  }
}

TEST_CASE("answers are decoded as they were encoded") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    const Answer answer = Maker(seed).answer();
    const auto read = decode_answer(encode(answer));
    REQUIRE(read);
    CHECK(same(*read, answer));
  }
  CHECK(same(decode_answer("").value(), Answer{}));
}

TEST_CASE("padded messages are larger than a packet") {
  const std::string call = encode(Call{.node = {.id = NodeId{1}, .name = "a"}, .hello = {.is_padded = true}});
  const std::string answer = encode(Answer{.hello = {.is_padded = true}});
  CHECK(call.size() > kPaddingBytes);
  CHECK(answer.size() > kPaddingBytes);
  CHECK(decode_call(call).value().hello.is_padded);
  CHECK(decode_answer(answer).value().hello.is_padded);
}

TEST_CASE("a symptom of a later release is skipped") {
  const Symptom known{Symptom::Kind::broken_link, NodeId{1}, NodeId{2}, 3};
  const Symptom later{static_cast<Symptom::Kind>(200), NodeId{1}};
  CHECK(decode_answer(encode(Answer{.heartbeat = {.symptoms = {later, known}}})).value().heartbeat.symptoms ==
        std::vector{known});
}

TEST_CASE("a call without a kind, without a caller or without the map that it needs is malformed") {
  CHECK_FALSE(decode_call(""));
  Call call;
  CHECK_FALSE(decode_call(encode(call)));
  call.node.id = NodeId{1};
  CHECK(decode_call(encode(call)));
  call.kind = CallKind{};
  CHECK_FALSE(decode_call(encode(call)));
  call.kind = static_cast<CallKind>(static_cast<int>(kLastCallKind) + 1);
  CHECK_FALSE(decode_call(encode(call)));
  call.kind = CallKind::push_map;
  CHECK_FALSE(decode_call(encode(call)));
  call.map = a_map();
  CHECK(decode_call(encode(call)));
  for (const CallKind kind : {CallKind::prepare, CallKind::accept, CallKind::confirm}) {
    call.kind = kind;
    call.voter.reset();
    CHECK_FALSE(decode_call(encode(call)));
    call.voter.emplace();
    CHECK(decode_call(encode(call)));
  }
  call.kind = CallKind::accept;
  call.map = nullptr;
  CHECK_FALSE(decode_call(encode(call)));
}

TEST_CASE("an unsound map makes the message malformed") {
  ClusterMap map = *a_map();
  map.revision = 0;
  Answer answer;
  answer.map = std::make_shared<const ClusterMap>(map);
  CHECK_FALSE(decode_answer(encode(answer)));
  Call call;
  call.node.id = NodeId{1};
  call.map = answer.map;
  CHECK_FALSE(decode_call(encode(call)));
}

TEST_CASE("an unknown error code makes an answer malformed") {
  for (const int code : {0, static_cast<int>(kLastErrc) + 1}) {
    Answer answer;
    answer.error = static_cast<Errc>(code);
    CHECK_FALSE(decode_answer(encode(answer)));
  }
}

TEST_CASE("fields of a later version are skipped, also in nested messages") {
  TaggedWriter node;
  node.put_id(1, NodeId{5});
  node.put_bytes(200, "to come");
  TaggedWriter w;
  w.put_u64(1, 12);
  w.put_u64(2, static_cast<std::uint64_t>(CallKind::leave));
  w.put_message(3, node);
  w.put_bytes(100, "to come");
  const auto call = decode_call(w.view());
  REQUIRE(call);
  CHECK(call->id == 12);
  CHECK(call->kind == CallKind::leave);
  CHECK(call->node.id == NodeId{5});
}

TEST_CASE("a flood of empty list elements is refused") {
  Call call;
  call.kind = CallKind::heartbeat;
  call.node.id = NodeId{1};
  std::string bytes = encode(call);
  for (int i = 0; i < 70'000; ++i)
    bytes += std::string("\x0a\x00", 2);  // tag 10: an empty hand-over
  CHECK_FALSE(decode_call(bytes));
}

TEST_CASE("damaged messages are refused, or decode to a valid message") {
  for (std::uint64_t seed = 1; seed <= 200; ++seed) {
    std::mt19937_64 random(seed);
    Maker maker(seed);
    const std::string call = encode(maker.call());
    const std::string answer = encode(maker.answer());
    for (std::size_t cut = 0; cut < call.size(); cut += 1 + random() % 8)
      decode_call(std::string_view(call).substr(0, cut));
    for (int i = 0; i < 20; ++i) {
      std::string bytes = i % 2 == 0 ? call : answer;
      for (std::size_t n = 1 + random() % 4; n > 0; --n)
        bytes[random() % bytes.size()] = static_cast<char>(random());
      if (const auto read = decode_call(bytes)) CHECK(same(*decode_call(encode(*read)), *read));
      if (const auto read = decode_answer(bytes)) CHECK(same(*decode_answer(encode(*read)), *read));
    }
  }
}

}  // namespace dht::wire
