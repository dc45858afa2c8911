// StopSequence, ClosableTable: how dhtd stops, and what clients are told meanwhile.
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>
#include <dht/testing/manual_scheduler.h>

#include "lifecycle/closable_table.h"
#include "lifecycle/stop_sequence.h"
#include "support/fake_admin.h"
#include "support/held_table.h"

using namespace dhtd;
using namespace dhtd::testing;
using namespace std::chrono_literals;

namespace {

struct Lines {
  dht::LogSink sink() {
    return [this](dht::LogLevel, std::string_view line) { lines.emplace_back(line); };
  }
  bool mention(std::string_view part) const {
    for (const auto& line : lines) {
      if (line.find(part) != std::string::npos) return true;
    }
    return false;
  }
  std::vector<std::string> lines;
};

struct Stop {
  explicit Stop(bool comes_back = false, std::optional<std::chrono::milliseconds> timeout = 10s,
                std::chrono::seconds copy_pause = 0s, bool waits_for_members = false)
      : comes_back_(comes_back), timeout_(timeout), copy_pause_(copy_pause), waits_for_members_(waits_for_members) {
    admin.node_status.members = {{admin.node_status.id, "this", {}, "", dht::NodeState::active, true, 1},
                                 {dht::NodeId{2}, "other", {}, "", dht::NodeState::active, true, 1}};
  }

  const bool comes_back_;
  const std::optional<std::chrono::milliseconds> timeout_;
  const std::chrono::seconds copy_pause_;
  const bool waits_for_members_;
  std::uint64_t copied_bytes = 0;
  FakeAdmin admin;
  Lines log;
  SharedServiceState state{ServiceState::serving};
  std::size_t connections = 0;
  bool accepts = false;
  int finished = 0;
  std::vector<std::error_code> ends;
  dht::testing::ManualScheduler scheduler{1};
  StopSequence sequence{StopSequence::Parts{admin,
                                            scheduler,
                                            state,
                                            log.sink(),
                                            [this] { ++finished; },
                                            [this] { return !accepts && connections == 0; },
                                            [this] { return connections; },
                                            [this](const dht::Status& end) { ends.push_back(end.code); },
                                            comes_back_,
                                            [this] { return copied_bytes; },
                                            copy_pause_,
                                            {},
                                            waits_for_members_},
                        timeout_};
};

}  // namespace

TEST_CASE("stopping leaves the cluster, then refuses, then ends without an error") {
  Stop stop;
  stop.connections = 2;
  stop.sequence.begin();
  CHECK(stop.state == ServiceState::leaving);
  REQUIRE(stop.admin.last_leave_handlers.size() == 1);
  stop.scheduler.run_for(1s);
  CHECK(stop.ends.empty());
  stop.admin.last_leave_handlers[0]({});
  stop.scheduler.run_for(1ms);
  CHECK(stop.state == ServiceState::left);
  CHECK(stop.finished == 0);  // clients that are still connected are refused first
  stop.scheduler.run_for(300ms);
  CHECK(stop.finished == 1);
  CHECK(stop.ends.empty());
  stop.connections = 0;
  stop.scheduler.run_for(50ms);
  CHECK(stop.ends == std::vector{std::error_code()});
}

TEST_CASE("a stopping process waits only for a moment for clients that do not disconnect") {
  Stop stop;
  stop.connections = 2;
  stop.sequence.begin();
  stop.admin.last_leave_handlers[0]({});
  stop.scheduler.run_for(3s);
  CHECK(stop.ends == std::vector{std::error_code()});
}

TEST_CASE("a stop without clients gives other members a moment to get their answers") {
  Stop stop;
  stop.sequence.begin();
  stop.admin.last_leave_handlers[0]({});
  stop.scheduler.run_for(1ms);
  CHECK(stop.ends.empty());
  stop.scheduler.run_for(50ms);
  CHECK(stop.ends == std::vector{std::error_code()});
}

TEST_CASE("a leave that is refused is tried again") {
  Stop stop;
  stop.sequence.begin();
  stop.admin.last_leave_handlers[0]({dht::Errc::conflict, "a join is under way"});
  stop.scheduler.run_for(1s);
  REQUIRE(stop.admin.last_leave_handlers.size() == 2);
  stop.admin.last_leave_handlers[1]({});
  stop.scheduler.run_for(1s);
  CHECK(stop.ends == std::vector{std::error_code()});
}

TEST_CASE("past the stop time-out the end is an error, and the log names the partitions that lack another copy") {
  Stop stop;
  const dht::NodeId self = stop.admin.node_status.id;
  dht::ClusterMap map;
  map.nodes = {{.id = self, .state = dht::NodeState::leaving},
               {.id = dht::NodeId{2}, .state = dht::NodeState::active},
               {.id = dht::NodeId{3}, .state = dht::NodeState::down},
               {.id = dht::NodeId{4}, .state = dht::NodeState::leaving}};
  std::vector<dht::PartitionRecord> partitions{{.primary = self, .backups = {dht::NodeId{2}}},
                                               {.primary = dht::NodeId{2}, .backups = {self}},
                                               {.primary = dht::NodeId{3}}};
  std::string expected = "Each of this node's 2 partitions has a copy on another member. Nothing is lost unless";
  stop.admin.node_status.holds_lease = true;
  SUBCASE("all have a copy") {}
  SUBCASE("without a lease the map may name members that have crashed") {
    stop.admin.node_status.holds_lease = false;
    expected = "it cannot tell which other members still run";
  }
  SUBCASE("the others have no room") {
    stop.admin.node_status.warnings = {{dht::Warning::Kind::no_room_for_copies, {}, 1, 2048}};
    stop.admin.node_status.statistics = {.entries = 7, .bytes = 700};
    expected = "no room for about 2.0 KiB of copies. This node is still the primary of 7 entries (700 B).";
  }
  SUBCASE("some have none") {
    partitions.push_back({.primary = self, .learners = {{.node = dht::NodeId{2}}}});
    partitions.push_back({.primary = self, .backups = {dht::NodeId{3}}});
    partitions.push_back({.primary = dht::NodeId{3}, .backups = {self}});
    partitions.push_back({.primary = self, .backups = {dht::NodeId{4}}});
    expected = "4 of this node's 6 partitions have no copy on a member that stays. Their entries are lost";
  }
  for (const dht::PartitionRecord& partition : partitions)
    map.partitions.push_back(partition);
  stop.admin.node_status.map = std::make_shared<const dht::ClusterMap>(map);
  stop.sequence.begin();
  for (int second = 0; second < 9; ++second) {
    ++stop.copied_bytes;  // progress does not extend a given time-out
    stop.scheduler.run_for(1s);
  }
  CHECK(stop.ends.empty());
  stop.scheduler.run_for(2s);
  CHECK(stop.ends == std::vector{std::make_error_code(std::errc::timed_out)});
  CHECK(stop.log.mention(expected));
  stop.admin.last_leave_handlers[0]({});
  stop.scheduler.run_for(10s);
  CHECK(stop.ends.size() == 1);
}

TEST_CASE("without a time-out a hand-over goes on while it makes progress, and ends a minute after that") {
  Stop stop(false, std::nullopt);
  dht::MemberStatus& own = stop.admin.node_status.members.front();
  own.primary = 10;
  stop.admin.node_status.statistics = {.entries = 1, .bytes = 1'000'000};
  stop.sequence.begin();
  for (int step = 0; step < 10; ++step) {
    stop.scheduler.run_for(50s);
    if (step < 5) {
      stop.copied_bytes += 100'000;
    } else {
      --own.primary;
      ++own.backup;
    }
  }
  stop.scheduler.run_for(59s);
  CHECK(stop.ends.empty());
  stop.scheduler.run_for(3s);
  CHECK(stop.ends == std::vector{std::make_error_code(std::errc::timed_out)});
  CHECK(stop.log.mention("no progress for 60 s"));
}

TEST_CASE("a stopping node waits while another member that leaves before it makes progress") {
  Stop stop(false, std::nullopt);
  dht::MemberStatus& other = stop.admin.node_status.members.back();
  other.state = dht::NodeState::leaving;
  stop.sequence.begin();
  for (other.primary = 5; other.primary > 0; --other.primary)
    stop.scheduler.run_for(50s);
  CHECK(stop.ends.empty());
}

TEST_CASE("a stopping node waits while another primary makes a copy for the minimum, but not for ever") {
  Stop stop(true, std::nullopt);
  dht::NodeStatus& status = stop.admin.node_status;
  const dht::NodeId primary{2};
  const dht::NodeId learner{3};
  dht::ClusterMap map;
  map.copies.minimum = 2;
  for (const dht::NodeId id : {status.id, primary, learner})
    map.nodes.push_back({.id = id, .state = dht::NodeState::active});
  map.partitions.push_back({.primary = primary, .backups = {status.id, learner}});
  map.partitions.push_back({.primary = primary, .backups = {status.id}, .learners = {{.node = learner}}});
  status.map = std::make_shared<const dht::ClusterMap>(map);
  status.holds_lease = true;
  stop.sequence.begin();
  stop.scheduler.run_for(10min);
  CHECK(stop.ends.empty());
  SUBCASE("the copy stalls") { status.symptoms = {{dht::Symptom::Kind::stalled_copies, primary}}; }
  SUBCASE("the copy never ends") { stop.scheduler.run_for(50min); }
  stop.scheduler.run_for(62s);
  CHECK(stop.ends == std::vector{std::make_error_code(std::errc::timed_out)});
  CHECK(stop.log.mention("below the minimum of 2 copies, and are not served until they have these copies: 1."));
}

TEST_CASE("the wait for a member that is down is no stall, if the option asks for it") {
  for (const bool waits : {false, true}) {
    Stop stop(true, std::nullopt, 0s, waits);
    dht::NodeStatus& status = stop.admin.node_status;
    status.ready = status.holds_lease = true;
    status.members.push_back({dht::NodeId{3}, "dead", {}, "", dht::NodeState::down});
    stop.sequence.begin();
    stop.scheduler.run_for(10min);
    CHECK(stop.ends.empty() == waits);
    status.members.pop_back();
    stop.scheduler.run_for(62s);
    CHECK(stop.ends == std::vector{std::make_error_code(std::errc::timed_out)});
  }
}

TEST_CASE("a stop waits for a join as long as the node gets partitions") {
  Stop stop(true, std::nullopt);
  stop.admin.node_status.ready = true;
  stop.sequence.begin();
  for (int step = 0; step < 5; ++step) {
    stop.scheduler.run_for(50s);
    ++stop.admin.node_status.members[0].backup;
  }
  stop.scheduler.run_for(50s);
  CHECK(stop.ends.empty());
  stop.scheduler.run_for(12s);
  CHECK(stop.ends == std::vector{std::make_error_code(std::errc::timed_out)});
}

TEST_CASE("the pause that a low rate makes after a large value is no stall") {
  Stop stop(false, std::nullopt, 128s);
  stop.sequence.begin();
  stop.scheduler.run_for(187s);
  CHECK(stop.ends.empty());
  stop.scheduler.run_for(2s);
  CHECK(stop.ends == std::vector{std::make_error_code(std::errc::timed_out)});
}

TEST_CASE("copies that fail and begin again do not keep a stopping node for ever") {
  Stop stop(false, std::nullopt);
  stop.admin.node_status.statistics = {.entries = 1, .bytes = 1'000'000};
  stop.sequence.begin();
  for (int second = 0; second < 90; ++second) {
    stop.copied_bytes += 100'000;
    stop.scheduler.run_for(1s);
  }
  CHECK(stop.ends == std::vector{std::make_error_code(std::errc::timed_out)});
}

TEST_CASE("a second signal says that data is lost only while this node still has some to hand over") {
  Stop stop;
  stop.sequence.begin();
  CHECK(stop.sequence.cut_short("signal 15 again").code == dht::Errc::cancelled);
  CHECK(stop.log.mention("are lost"));
  stop.log.lines.clear();
  stop.admin.last_leave_handlers[0]({});
  stop.scheduler.run_for(1ms);
  CHECK_FALSE(stop.sequence.cut_short("signal 15 again"));
  CHECK_FALSE(stop.log.mention("are lost"));
  CHECK(stop.log.mention("signal 15 again"));
}

TEST_CASE("while serving, the table passes all calls on") {
  dht::testing::FakeTable inner;
  SharedServiceState state{ServiceState::serving};
  ClosableTable table(inner, state);
  table.put("k", "v");
  CHECK(table.get("k")->value.view() == "v");
  CHECK(table.erase("k").existed);
}

TEST_CASE("the table has the time of the table that it wraps, and its clock outlives that table") {
  std::optional<dht::testing::FakeTable> inner(std::in_place);
  SharedServiceState state{ServiceState::serving};
  ClosableTable table(*inner, state);
  const dht::Scheduler* const clock = table.time_source();
  REQUIRE(clock != nullptr);
  const dht::Instant began = clock->now();
  inner->advance_time(std::chrono::seconds(1));
  CHECK(clock->now() == inner->time_source()->now());
  state = ServiceState::left;
  inner.reset();
  CHECK(clock->now() == began);
}

TEST_CASE("after the leave all requests fail without a call of the table") {
  HeldTable inner;
  SharedServiceState state{ServiceState::left};
  ClosableTable table(inner, state);
  std::error_code error;
  CHECK_FALSE(table.get("k", error).has_value());
  CHECK(error == dht::Errc::stopped);
  table.put("k", "v", error);
  CHECK(error == dht::Errc::stopped);
  CHECK(inner.gets.empty());
  CHECK(inner.writes.empty());
}

TEST_CASE("a node that comes back hands over, and serves connected clients until they have their answers") {
  Stop stop(true);
  stop.connections = 1;
  stop.accepts = true;
  stop.sequence.begin();
  CHECK(stop.admin.last_leave_handlers.empty());
  REQUIRE(stop.admin.aside_handlers.size() == 1);
  stop.admin.aside_handlers[0]({dht::Errc::not_applied, "no leader"});
  stop.scheduler.run_for(1s);
  REQUIRE(stop.admin.aside_handlers.size() == 2);
  CHECK(stop.sequence.cut_short("signal 15 again").code == dht::Errc::cancelled);
  CHECK(stop.log.mention("on disk, and served again after a restart"));
  stop.admin.aside_handlers[1]({});
  stop.scheduler.run_for(2s);
  CHECK(stop.state == ServiceState::leaving);  // requests are not refused
  CHECK(stop.finished == 1);
  CHECK(stop.ends.empty());
  stop.connections = 0;
  stop.scheduler.run_for(50ms);
  CHECK(stop.ends.empty());  // one more may be waiting to be accepted
  stop.accepts = false;
  stop.scheduler.run_for(50ms);
  CHECK(stop.ends == std::vector{std::error_code()});
}

TEST_CASE("if a node that comes back cannot hand over in time, the log says that nothing is lost") {
  Stop stop(true);
  stop.sequence.begin();
  stop.scheduler.run_for(11s);
  CHECK(stop.ends == std::vector{std::make_error_code(std::errc::timed_out)});
  CHECK(stop.log.mention("not served until this node is started again; nothing is lost"));
}

TEST_CASE("an excluded node hands over while it has a lease, and then names the cause") {
  Stop stop(true, 60s);
  dht::NodeStatus& status = stop.admin.node_status;
  status.ready = false;
  status.symptoms = {{dht::Symptom::Kind::excluded, status.id}};
  stop.sequence.begin();
  stop.scheduler.run_for(6s);
  CHECK(stop.ends.empty());
  status.members[1].lease = false;
  stop.scheduler.run_for(6s);
  CHECK(stop.ends == std::vector{std::error_code()});
  CHECK(stop.log.mention("this excluded: its disk is slow"));
}

TEST_CASE("a durable node that is stopped during its leave goes on with the leave while it has a lease") {
  Stop stop(true, 60s);
  dht::NodeStatus& status = stop.admin.node_status;
  status.ready = false;
  status.holds_lease = true;
  status.members[0].state = dht::NodeState::leaving;
  stop.sequence.begin();
  stop.scheduler.run_for(20s);
  CHECK(stop.ends.empty());
  status.holds_lease = false;
  stop.scheduler.run_for(6s);
  CHECK(stop.ends == std::vector{std::error_code()});
}

TEST_CASE("a node that comes back waits for members that are silent for a moment, but not for those that are gone") {
  Stop stop(true);
  stop.sequence.begin();
  bool by_leases = true;
  SUBCASE("by their leases") {}
  SUBCASE("without a lease of its own") { by_leases = false; }
  const auto set_seen = [&](bool is_seen) {
    (by_leases ? stop.admin.node_status.members[1].lease : stop.admin.node_status.ready) = is_seen;
  };
  set_seen(false);
  stop.scheduler.run_for(3s);
  set_seen(true);
  stop.scheduler.run_for(500ms);
  set_seen(false);
  stop.scheduler.run_for(4s);
  CHECK(stop.ends.empty());
  stop.scheduler.run_for(2s);
  CHECK(stop.ends == std::vector{std::error_code()});
  CHECK(stop.log.mention("no other member answers"));
  stop.admin.aside_handlers[0]({dht::Errc::not_applied, "no leader"});
  stop.scheduler.run_for(10s);
  CHECK(stop.ends.size() == 1);
  CHECK(stop.admin.aside_handlers.size() == 1);
}

TEST_CASE("a node that leaves for good waits for silent members, since it has data to hand over") {
  Stop stop;
  stop.sequence.begin();
  stop.admin.node_status.ready = false;
  stop.scheduler.run_for(9s);
  CHECK(stop.ends.empty());
}

TEST_CASE("the last node of a cluster in memory ends after a short wait for the crashed members") {
  dht::NodeRecord other{.id = dht::NodeId{2}, .state = dht::NodeState::down};
  bool holds_lease = true;
  std::optional<std::chrono::milliseconds> timeout;
  bool is_last = false;
  SUBCASE("all others have crashed") { is_last = true; }
  SUBCASE("another member may return with its directory") { other.is_durable = true; }
  SUBCASE("without a lease it knows nothing of the others") { holds_lease = false; }
  SUBCASE("the operator allows a longer wait") { timeout = 10min; }
  Stop stop(false, timeout);
  dht::ClusterMap map;
  map.nodes = {{.id = stop.admin.node_status.id}, other};
  stop.admin.node_status.holds_lease = holds_lease;
  stop.admin.node_status.map = std::make_shared<const dht::ClusterMap>(map);
  stop.sequence.begin();
  stop.scheduler.run_for(14s);
  CHECK(stop.ends.empty());
  stop.scheduler.run_for(2s);
  CHECK(stop.ends == std::vector<std::error_code>(is_last ? 1 : 0));
  CHECK(stop.log.mention("the entries end with this node") == is_last);
}
