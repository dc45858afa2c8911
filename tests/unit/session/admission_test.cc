// Admission, as clients meet it. Node 1 is the primary of partition 0, and node 2 of partition 1.
#include <algorithm>
#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "session_bench.h"

namespace dht::testing::admission_test {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kLargeBytes = std::size_t{1} << 20U;
constexpr std::size_t kLargeInWindow = node::Admission::kWindowBytes / kLargeBytes;

/// Each call is one turn of this client.
struct Client {
  template <typename Call>
  SessionBench::Answer does(Call call) {
    base::Flow::set_current(flow.get());
    SessionBench::Answer answer = call();
    base::Flow::set_current(nullptr);
    flow->turn_bytes = 0;
    return answer;
  }
  SessionBench::Answer put(const std::string& key, const std::string& value) {
    return does([&] { return node.put(key, value); });
  }
  SessionBench::Answer get(const std::string& key) {
    return does([&] { return node.get(key); });
  }

  SessionBench& node;
  std::shared_ptr<base::Flow> flow = std::make_shared<base::Flow>();
};

struct TwoNodes {
  static constexpr SessionBench::Options kOptions{.request_memory_bytes = 100 * kLargeBytes};

  void deliver_all() {
    for (one.scheduler.run_until_idle(); !one.transport.sent.empty(); one.scheduler.run_until_idle())
      one.deliver_to(two);
  }

  SessionBench one{1, even_map(2, 2), kOptions};
  SessionBench two{2, even_map(2, 2), kOptions};
  const std::string here = one.key_in(0);
  const std::string there = one.key_in(1);
  const std::string large = std::string(kLargeBytes, 'v');
  Client heavy{one};
  Client light{one};
};

TEST_CASE_FIXTURE(TwoNodes, "Admission: reads of large values wait on their node, and a light client passes them") {
  two.put(there, large);
  heavy.get(there);
  deliver_all();
  std::vector<SessionBench::Answer> answers;
  while (answers.size() < 50)
    answers.push_back(heavy.get(there));
  CHECK(one.transport.sent.size() == kLargeInWindow);
  light.put(there, "v");
  CHECK(one.transport.sent.size() == kLargeInWindow + 1);
  deliver_all();
  CHECK(std::ranges::all_of(answers, has_succeeded));
}

TEST_CASE_FIXTURE(TwoNodes, "Admission: a light write does not pass an earlier one of its client") {
  for (std::size_t i = 0; i < 2 * kLargeInWindow; ++i)
    heavy.put(there, large);
  const auto last = heavy.put(there, "last");
  CHECK(one.transport.sent.size() == kLargeInWindow);
  deliver_all();
  CHECK(has_succeeded(last));
  std::string stored;
  GetHandler keep = [&stored](std::error_code, const std::optional<Entry>& entry) { stored = entry.value().value; };
  two.session.requests().submit(request::Get{there}, 1s, keep, {});
  CHECK(stored == "last");
}

TEST_CASE_FIXTURE(TwoNodes, "Admission: a write whose deadline passes while it waits is not applied") {
  for (std::size_t i = 0; i < kLargeInWindow; ++i)
    heavy.put(there, large);
  const auto late = heavy.put(there, large);
  for (const node::OperationPtr& operation : one.operations.take_expired(one.scheduler.now() + 1min))
    operation->fail(operation->given_up(Errc::not_applied));
  CHECK(*late == Errc::not_applied);
}

TEST_CASE_FIXTURE(TwoNodes, "Admission: write pressure slows heavy writes to its rate, and no light one") {
  one.admission.pace_writes(kLargeBytes);
  std::vector<SessionBench::Answer> answers;
  while (answers.size() < 4)
    answers.push_back(heavy.put(here, large));
  CHECK(has_succeeded(light.put(here, "v")));
  one.scheduler.run_for(1500ms);
  CHECK(std::ranges::count_if(answers, has_succeeded) == 2);
  one.admission.pace_writes(0);
  one.scheduler.run_until_idle();
  CHECK(std::ranges::all_of(answers, has_succeeded));
}

TEST_CASE_FIXTURE(TwoNodes, "Admission: light writes at twice the rate do not starve a heavy one") {
  one.admission.pace_writes(kLargeBytes);
  heavy.put(here, large);
  const auto second = heavy.put(here, large);
  for (int ms = 0; ms < 3000; ++ms) {
    light.put(here, std::string(2000, 'v'));
    one.scheduler.run_for(1ms);
  }
  CHECK(has_succeeded(second));
}

TEST_CASE_FIXTURE(TwoNodes, "Admission: waiting writes count as request memory, and use no pace once they have ended") {
  one.admission.pace_writes(kLargeBytes);
  for (int i = 0; i < 20; ++i)
    heavy.put(here, large);
  CHECK(one.request_memory.used_bytes() > 18 * kLargeBytes);
  one.operations.take_all(false);
  const auto next = heavy.put(here, large);
  one.scheduler.run_for(1100ms);
  CHECK(has_succeeded(next));
}

/// Nobody answers node 1. The primary is node 1 or 2. Node 3 is a backup of partition 0, node 4 of partition 1, and
/// node 5 of both.
struct SilentBackup {
  static ClusterMap map_with(NodeId primary) {
    ClusterMap map = copied_map(5, 3, 2);
    for (const PartitionId partition : {0U, 1U}) {
      map.partitions.edit(partition).primary = primary;
      map.partitions.edit(partition).backups = {NodeId{3 + partition}, NodeId{5}};
    }
    return map;
  }
  explicit SilentBackup(std::uint64_t primary) : one(1, map_with({primary}), TwoNodes::kOptions) {
    // A primary serves only after its backups have answered once.
    const std::vector<SentFrame> first_pieces = one.transport.sent;
    for (const std::uint64_t id : {3U, 4U, 5U}) {
      SessionBench backup(id, map_with({primary}));
      one.transport.sent = first_pieces;
      one.deliver_to(backup);
    }
  }

  /// Each write has a client of its own.
  void put(PartitionId partition, int count, std::size_t bytes = kLargeBytes) {
    for (int i = 0; i < count; ++i)
      Client{one}.put(one.key_in(partition), std::string(bytes, 'v'));
    one.scheduler.run_for(1ms);
  }
  /// Ends the operations that have begun, and returns their number.
  std::size_t end_begun(PartitionId partition) {
    const auto has_begun = [partition](const node::Operation& operation) {
      return operation.partition == partition && operation.state != node::Operation::State::parked;
    };
    const std::size_t count = one.operations.take_if(has_begun).size();
    one.scheduler.run_for(1ms);
    return count;
  }

  SessionBench one;
};

TEST_CASE("Admission: a silent backup delays only its own keys, and the bytes in flight keep a bound") {
  for (const std::uint64_t primary : {1U, 2U}) {
    CAPTURE(primary);
    SilentBackup bench(primary);
    bench.put(0, 2 * kLargeInWindow);
    bench.put(1, 3, 8000);
    CHECK(bench.end_begun(1) == 3);
    bench.put(1, 5, node::Admission::kSpareBytes / 2);
    for (const std::size_t expected : {2U, 2U, 1U})
      CHECK(bench.end_begun(1) == expected);
    CHECK(bench.end_begun(0) == kLargeInWindow);
    CHECK(bench.end_begun(0) == kLargeInWindow);
    CHECK(bench.one.operations.size() == 0);
  }
}

TEST_CASE("Admission: a pipeline of tiny writes passes those for a silent backup") {
  SilentBackup bench(2);
  Client stuck{bench.one};
  Client passing{bench.one};
  for (int i = 0; i < 4100; ++i)
    stuck.put(bench.one.key_in(0), "v");
  for (int i = 0; i < 1030; ++i)
    passing.put(bench.one.key_in(1), "v");
  CHECK(bench.end_begun(1) == 1024);
  CHECK(bench.end_begun(1) == 6);
  CHECK(bench.end_begun(0) == 4096);
  CHECK(bench.end_begun(0) == 4);
}

TEST_CASE("Admission: a window that several backups share does not grow") {
  SilentBackup bench(2);
  for (PartitionId i = 0; i < 10; ++i)
    bench.put(i % 2, 1);
  CHECK(bench.one.transport.sent.size() == kLargeInWindow);
}

TEST_CASE("Admission: writes that pass a silent backup keep the pace") {
  SilentBackup bench(2);
  bench.put(0, kLargeInWindow + 1);
  bench.one.admission.pace_writes(100'000);
  bench.put(1, 5, 100'000);
  bench.one.scheduler.run_for(1500ms);
  CHECK(bench.end_begun(1) == 2);
}

/// An Admission whose operations have the size of a window. Each has a client of its own.
struct FullWindows {
  void ask(OperationId id, node::MemberMask followers, base::Tenant tenant = nullptr) {
    const auto flow = std::make_shared<base::Flow>();
    flow->tenant = tenant;
    admission.wait(*flow, {NodeId{2}, followers, true, true, node::Admission::kWindowBytes}, id);
    scheduler.run_until_idle();
  }
  void end(OperationId id) {
    REQUIRE(begun.erase(id) == 1);
    scheduler.run_until_idle();
  }

  ManualScheduler scheduler;
  node::Admission admission{scheduler, [this](OperationId id, node::Admission::Ticket ticket, Instant) {
                              return begun.emplace(id, std::move(ticket)).second;
                            }};
  std::map<OperationId, node::Admission::Ticket> begun;
};

TEST_CASE_FIXTURE(FullWindows, "Admission: clients that pass each other do not starve one that needs both followers") {
  ask(1, 0b01);
  ask(2, 0b11);
  ask(3, 0b10);
  ask(4, 0b01);
  CHECK(begun.contains(3));
  end(1);
  CHECK(begun.contains(2));
  ask(5, 0b10);
  CHECK(begun.size() == 3);  // a window, and one operation that passes each follower
}

TEST_CASE_FIXTURE(FullWindows, "Admission: tenants pass a silent backup in turn, and the passed keep their order") {
  for (OperationId id = 1; id < 10; ++id)
    ask(id, id < 4 ? 0b01 : 0b10);
  ask(10, 0b10, this);
  ask(11, 0b10, this);
  end(4);
  end(10);
  end(5);
  CHECK(begun.contains(11));
  end(1);
  end(2);
  end(3);
}

TEST_CASE("FairQueue: skipping a group takes no time for each item") {
  base::FairQueue<unsigned> queue(1);
  for (unsigned item = 0; item <= 5000; ++item)
    queue.push(item, nullptr, 1, false, item / 5000);
  int questions = 0;
  const auto is_second = [&questions](std::uint64_t group) {
    ++questions;
    return group == 1;
  };
  CHECK(queue.pop(is_second) == 5000);
  CHECK(questions <= 4);
  CHECK(queue.pop() == 0);
}

TEST_CASE("FairQueue: passes do not change the order of the skipped items") {
  const auto order_with = [](std::int64_t pass_cost) {
    base::FairQueue<char> queue(1);
    for (int i = 0; i < 4; ++i) {
      queue.push('h', nullptr, 2);
      queue.push('l', nullptr, 1);
      queue.push('o', &queue, 3);
    }
    std::string order;
    while (!queue.empty()) {
      if (pass_cost != 0) {
        queue.push('p', nullptr, pass_cost, false, 1);
        REQUIRE(queue.pop([](std::uint64_t group) { return group == 1; }) == 'p');
      }
      order += queue.pop();
    }
    return order;
  };
  CHECK(order_with(1) == order_with(0));
  CHECK(order_with(100) == order_with(0));
}

TEST_CASE("MemberBits: members keep their bits, and a new one gets that of a removed one") {
  node::MemberBits bits;
  ClusterMap map = copied_map(3);
  for (std::uint64_t id = 3; id < 100; ++id) {
    map.nodes.edit(2).id = NodeId{id};
    map.partitions.edit(1).backups = {NodeId{id}};
    CHECK(bits.followers_of(0, map) == 1);
    CHECK(bits.followers_of(1, map) == 2);
  }
}

TEST_CASE("Admission: the rate of heavy writes falls with the pressure") {
  CHECK(node::write_bytes_per_s(0) == 0);
  CHECK(node::write_bytes_per_s(1) > 100 * kLargeBytes);
  CHECK(node::write_bytes_per_s(kMostWritePressure) == kLargeBytes);
  CHECK(node::write_bytes_per_s(2 * kMostWritePressure) == kLargeBytes);
}

}  // namespace
}  // namespace dht::testing::admission_test
