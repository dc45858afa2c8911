// The way of a request: PartitionTable, RequestRouter, Forwarder and PeerServer. Node 1 is the primary of partition 0,
// and node 2 of partition 1.
#include <algorithm>
#include <chrono>
#include <set>

#include <doctest/doctest.h>

#include <dht/collections.h>

#include "session_bench.h"

namespace dht::testing {

using namespace std::chrono_literals;

TEST_CASE("PartitionTable: a partition is served only with a lease, and not during a pause") {
  SessionBench one(1, even_map(2, 2));
  node::PartitionTable& table = one.session.table();
  CHECK(table.serving() == std::vector<PartitionId>{0});
  CHECK_FALSE(table.serves_all());
  SUBCASE("no lease") { one.membership.holds_lease = false; }
  SUBCASE("a pause") { table.pause(); }
  CHECK(table.serving().empty());
}

TEST_CASE("PartitionTable: a prefetch takes any number of keys, also equal ones, and releases its locks") {
  SessionBench one(1, even_map(2, 2));
  const std::string here = one.key_in(0);
  const std::string there = one.key_in(1);
  std::vector<std::string_view> keys(100, here);
  keys[1] = keys[3] = there;
  one.session.table().expect(keys);
  CHECK(has_succeeded(one.put(here)));
  CHECK_FALSE(one.entries_in(1));
}

TEST_CASE("RequestRouter: a waiting write owns its bytes, whatever their size") {
  for (const std::size_t size : std::vector<std::size_t>{0, 127, 128, kLeastSharedBytes}) {
    SessionBench one(1, even_map(1, 1));
    one.session.table().pause();
    std::string value(size, 'v');
    one.put("k", value);
    value.assign(size + 1, 'x');
    one.session.resume();
    GetHandler keep = [&value](std::error_code, const std::optional<Entry>& entry) { value = entry.value().value; };
    one.session.requests().submit(request::Get{"k"}, 1s, keep, {});
    CHECK(value == std::string(size, 'v'));
  }
}

TEST_CASE("RequestRouter: the primary answers inside the call, and keeps no operation") {
  SessionBench one(1, even_map(2, 2));
  CHECK(has_succeeded(one.put(one.key_in(0))));
  CHECK(one.entries_in(0) == 1);
  CHECK(one.operations.size() == 0);
  CHECK(one.transport.sent.empty());
}

TEST_CASE("RequestRouter: a parked write runs when the node serves again") {
  SessionBench one(1, even_map(2, 2));
  one.session.table().pause();
  const auto answer = one.put(one.key_in(0));
  CHECK_FALSE(answer->has_value());
  CHECK(one.entries_in(0) == 0);
  one.session.resume();
  CHECK(has_succeeded(answer));
  CHECK(one.entries_in(0) == 1);
}

TEST_CASE("RequestRouter: parked operations that time out leave no memory behind, and the others still run") {
  SessionBench one(1, even_map(2, 2), {.request_memory_bytes = 100'000});
  const auto places = [&] {
    return one.session.table().with_slot(0,
                                         [](node::PartitionSlot& slot) { return slot.parked.operations.capacity(); });
  };
  one.session.table().pause();
  const auto patient = one.put(one.key_in(0), "v", {.deadline = 1min});
  for (int round = 0; round < 2; ++round) {
    for (int i = 0; i < 100; ++i)
      one.put(one.key_in(0), "v", {.deadline = 50ms});
    one.tick_after(1s);
    CHECK(places() > 100);
    CHECK(one.operations.take_expired(one.scheduler.now()).size() == 100);
    one.tick_after(1s);
    CHECK(places() == 1);
  }
  one.session.resume();
  CHECK(has_succeeded(patient));
}

TEST_CASE("Primary: the requests that wait for a hanging disk have a limit, also after their deadlines") {
  SessionBench one(1, even_map(1, 1), {.is_durable = true, .request_memory_bytes = 100'000});
  const std::string value(10'000, 'v');
  for (int outage = 0; outage < 2; ++outage) {
    one.disk.hang(DiskCalls::all);
    int waiting = 0;
    for (int i = 0; i < 100; ++i) {
      const auto answer = one.put("k", value, {.deadline = 50ms});
      waiting += answer->has_value() ? 0 : 1;
      CHECK(answer->value_or(Errc::overloaded) == Errc::overloaded);
      one.scheduler.run_for(100ms);
      one.operations.take_expired(one.scheduler.now());
    }
    CHECK(waiting == 10);  // the first one did not have to wait for another
    one.disk.resume();
    one.scheduler.run_for(1s);
  }
}

TEST_CASE("RequestRouter: the parked operations of a retired session go on in the current one") {
  SessionBench one(1, even_map(2, 2));
  one.session.table().pause();
  const auto answer = one.get(one.key_in(0));
  one.session.retire();
  CHECK(one.routed_elsewhere.size() == 1);
  CHECK_FALSE(answer->has_value());
}

TEST_CASE("RequestRouter: waiting requests beyond the limit of bytes are refused") {
  SessionBench one(1, even_map(2, 2));
  const std::string value(600, 'v');
  CHECK_FALSE(one.put(one.key_in(1), value)->has_value());
  CHECK(*one.put(one.key_in(1), value) == Errc::overloaded);
}

TEST_CASE("Forwarder: a write goes to its primary, and ends with the reply") {
  SessionBench one(1, even_map(2, 2));
  SessionBench two(2, even_map(2, 2));
  const auto answer = one.put(one.key_in(1));
  CHECK(one.transport.sent.size() == 1);
  one.deliver_to(two);
  CHECK(has_succeeded(answer));
  CHECK(two.entries_in(1) == 1);
}

TEST_CASE("Forwarder: after a broken connection a read is sent again, but a write is not") {
  SessionBench one(1, even_map(2, 2));
  const auto write = one.put(one.key_in(1));
  const auto read = one.get(one.key_in(1));
  one.transport.sent.clear();
  one.session.forwarder().on_broken(RecordingTransport::kConnection, Errc::outcome_unknown);
  CHECK(*write == Errc::outcome_unknown);
  CHECK_FALSE(read->has_value());
  one.session.retry();
  CHECK(one.transport.sent.size() == 1);
}

TEST_CASE("Forwarder: a peer that is out of reach is reported, and tried again at the next retry") {
  SessionBench one(1, even_map(2, 2));
  one.transport.is_unreachable = true;
  one.put(one.key_in(1));
  CHECK(one.session.unresponsive_peers(one.scheduler.now()) == std::set<NodeId>{NodeId{2}});
  one.transport.is_unreachable = false;
  one.put(one.key_in(1));
  CHECK(one.transport.sent.empty());
  one.session.retry();
  CHECK(one.transport.sent.size() == 2);
}

TEST_CASE("Forwarder: the first edit goes to its primary at once, also if the transport tells no version") {
  SessionBench one(1, even_map(2, 2));
  SessionBench two(2, even_map(2, 2));
  const std::string key = one.key_in(1);
  const Edit edit(Edit::Kind::put_fields, {"field", "value"});
  const TransactionStep step = edit.on(key);
  std::optional<std::error_code> answer;
  TransactionHandler handler = [&answer](std::error_code error, const TransactionResult&) { answer = error; };
  one.session.requests().submit(request::Transact{{&step, 1}}, 5s, handler, {});
  CHECK(one.transport.sent.at(0).type == static_cast<std::uint16_t>(wire::MessageType::transact));
  one.deliver_to(two);
  CHECK((answer == std::error_code()));
}

TEST_CASE("Forwarder: a malformed reply to a write is an unknown outcome") {
  SessionBench one(1, even_map(2, 2));
  const auto answer = one.put(one.key_in(1));
  const wire::ReplyHeader header{wire::decode_request_header(one.transport.sent.at(0).payload).value().request};
  one.session.on_reply({}, Lane::request, {static_cast<std::uint16_t>(wire::MessageType::write_reply), encode(header)});
  CHECK(*answer == Errc::outcome_unknown);
}

TEST_CASE("PeerServer: a request waits for the lease, but is refused before its deadline") {
  SessionBench one(1, even_map(2, 2));
  SessionBench two(2, even_map(2, 2));
  two.membership.holds_lease = false;
  const auto answer = one.put(one.key_in(1), "v", {.deadline = 2000ms});
  one.deliver_to(two);
  two.tick_after(1700ms);
  CHECK(two.transport.replies.empty());
  SUBCASE("the lease comes") {
    two.membership.holds_lease = true;
    two.session.resume();
    one.deliver_to(two);
    CHECK(has_succeeded(answer));
  }
  SUBCASE("it does not") {
    two.tick_after(100ms);
    one.deliver_to(two);
    CHECK(*answer == Errc::not_applied);
    CHECK(two.entries_in(1) == 0);
  }
}

TEST_CASE("a write that meets damage waits for the hand-over, but is refused before its deadline") {
  for (const Duration disk_time : {0ms, 1ms}) {
    for (const bool is_forwarded : {false, true}) {
      SessionBench one(1, durable(copied_map(2)), {.is_durable = true, .disk_times = {disk_time, disk_time}});
      SessionBench two(2, durable(copied_map(2)), {.is_durable = true});
      const auto run_for = [&](Duration time) {
        for (; time > 0ms; time -= 20ms) {
          one.tick_after(20ms);
          two.tick_after(20ms);
          one.deliver_to(two);
          two.deliver_to(one);
        }
      };
      const std::string key = one.key_in(0);
      one.put(key);
      run_for(100ms);
      one.disk.flip_bit({one.session.table().id(), 0}, key);
      const auto hasty = (is_forwarded ? two : one).put(key, "hasty", {.deadline = 1s});
      const auto patient = (is_forwarded ? two : one).put(key, "patient");
      run_for(400ms);
      CHECK_FALSE(hasty->has_value());
      run_for(400ms);
      CHECK(*hasty == Errc::not_applied);
      ClusterMap map = *one.session.map();
      ++map.revision;
      PartitionRecord& record = map.partitions.edit(0);
      record.primary = two.self;
      record.backups.clear();
      record.primary_term = ++record.epoch;
      one.scheduler.run_for(10ms);
      for (SessionBench* const member : {&one, &two})
        member->session.follower().adopt(std::make_shared<const ClusterMap>(map));
      run_for(200ms);
      CHECK(has_succeeded(patient));
      CHECK(two.disk.entries().at({two.session.table().id(), 0}).at(key).value == "patient");
    }
  }
}

TEST_CASE("a write that meets damage waits in a window, and is refused if no hand-over comes") {
  SessionBench one(1, durable(copied_map(2)), {.is_durable = true, .disk_times = {0ms, 0ms}});
  SessionBench two(2, durable(copied_map(2)), {.is_durable = true});
  const std::string key = one.key_in(0);
  one.put(key);
  for (int i = 0; i < 5; ++i) {
    one.tick_after(20ms);
    two.tick_after(20ms);
    one.deliver_to(two);
  }
  one.disk.flip_bit({one.session.table().id(), 0}, key);
  const auto flow = std::make_shared<base::Flow>();
  const base::FlowScope scope(*flow);
  const auto first = one.put(key, "v", {.deadline = 1min});
  CHECK(flow->in_flight == 1);
  one.tick_after(2 * one.session.table().lease());
  CHECK(*first == Errc::not_applied);
  CHECK(*one.put(key, "v", {.deadline = 1min}) == Errc::not_applied);
}

TEST_CASE("RequestRouter: a write that waits for the disk keeps a copy only within the request memory") {
  SessionBench one(1, even_map(1, 1), {.is_durable = true});
  one.disk.hang(DiskCalls::all);
  const std::string value(600, 'v');
  one.put("k", value);
  const auto second = one.put("k", value);
  CHECK(one.request_memory.used_bytes() > value.size());
  CHECK(one.operations.has([&](const node::Operation& write) { return write.request_bytes() < value.size(); }));
  one.disk.resume();
  one.scheduler.run_for(1s);
  CHECK(has_succeeded(second));
  CHECK(one.request_memory.used_bytes() == 0);
}

TEST_CASE("WokenReads: other work runs between the slices, and every read gets the value") {
  constexpr std::size_t kReads = 200;
  SessionBench one(1, even_map(1, 1));
  std::string value = "tiny";
  std::size_t slice = node::WokenReads::kSliceReads;
  RequestMemory::Reservation of_others;
  void (node::ClusterSession::*end)() = nullptr;
  SUBCASE("a tiny value") {}
  SUBCASE("a large value") {
    slice = 8;
    value.resize(node::WokenReads::kSliceBytes / slice);
  }
  SUBCASE("no memory to keep the value") { of_others = one.request_memory.take(1000); }
  SUBCASE("the session ends") { end = &node::ClusterSession::retire; }
  SUBCASE("the node leaves") { end = &node::ClusterSession::detach; }
  std::size_t answered = 0;
  for (std::size_t i = 0; i < kReads; ++i) {
    GetHandler count = [&](std::error_code, const std::optional<Entry>& entry) {
      if (entry && entry->value == value) ++answered;
    };
    one.session.requests().submit(request::Get{"k", 0}, 1min, count, {});
  }
  CHECK(has_succeeded(one.put("k", value)));
  CHECK(answered == slice);
  CHECK(one.operations.take_expired(one.scheduler.now() + 2min).empty());
  if (end != nullptr) (one.session.*end)();
  one.scheduler.post([&] { CHECK(answered == (end != nullptr ? kReads : std::min(2 * slice, kReads))); });
  one.scheduler.run_until_idle();
  CHECK(answered == kReads);
  CHECK(one.request_memory.used_bytes() == (of_others ? 1000 : 0));
}

TEST_CASE("WokenReads: a read that has ended takes no bytes of a slice") {
  SessionBench one(1, even_map(1, 1));
  std::size_t bytes = 0;
  for (int i = 0; i < 10; ++i) {
    one.operations.take_all(false);
    GetHandler count = [&](std::error_code, const std::optional<Entry>& entry) { bytes += entry.value().value.size(); };
    one.session.requests().submit(request::Get{"k", 0}, 1min, count, {});
  }
  one.put("k", std::string(node::WokenReads::kSliceBytes, 'v'));
  CHECK(bytes == node::WokenReads::kSliceBytes);
}

TEST_CASE("PeerServer: a malformed request closes its connection") {
  SessionBench two(2, even_map(2, 2));
  two.session.on_request({.link = 1, .cluster = two.session.cluster(), .lane = Lane::request},
                         {.type = 9999, .payload = "x"});
  CHECK(two.transport.closed_links == 1);
  CHECK(two.transport.replies.empty());
}

}  // namespace dht::testing
