// SessionBench: one ClusterSession without a node. The test plays its membership, its network and its housekeeping.
#pragma once

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <dht/testing/manual_scheduler.h>
#include <dht/testing/simulated_disk.h>

#include "../map/maps.h"
#include "map/map_change.h"
#include "node/session/session.h"

namespace dht::testing {

struct SentFrame {
  Lane lane = Lane::request;
  std::uint16_t type = 0;
  std::string payload{};
};

inline std::string all_bytes_of(Frame frame) {
  return std::string(frame.payload).append(frame.rest != nullptr ? frame.rest->bytes : "");
}

struct RecordingTransport final : Transport {
  static constexpr ConnectionId kConnection = 7;

  SendResult send(const Peer& /*peer*/, Lane lane, Frame frame) override {
    if (is_unreachable) return {.error = Errc::unreachable};
    sent.push_back({lane, frame.type, all_bytes_of(frame)});
    return {.connection = kConnection};
  }
  std::error_code reply(LinkId link, Frame frame) override {
    replies.push_back({static_cast<Lane>(link), frame.type, all_bytes_of(frame)});
    return {};
  }
  bool is_congested(const Peer& /*peer*/, Lane /*lane*/) override { return has_full_queues; }
  void close_link(LinkId /*link*/) override { ++closed_links; }
  void start(const LocalIdentity& /*identity*/, TransportReceiver& /*receiver*/) override {}
  void set_identity(const LocalIdentity& /*identity*/) override {}
  void disconnect(const Peer& /*peer*/) override {}
  void stop() override {}

  std::vector<SentFrame> sent;
  std::vector<SentFrame> replies;  ///< the id of a link is its lane
  bool is_unreachable = false;
  bool has_full_queues = false;
  int closed_links = 0;
};

struct LeaseSwitch final : Membership {
  bool may_serve(Instant /*now*/) const override {
    if (on_check) on_check();
    return holds_lease;
  }
  Instant reserve_lease(Instant /*now*/, Instant until) override { return std::min(until, lease_end); }
  void start(MembershipCallbacks&) override {}
  void fall_silent() override {}
  void stop() override {}
  ClusterMapPtr map() const override { return nullptr; }
  MembershipView view() const override { return {}; }
  void report_within(Duration) override {}
  void heard_of(ClusterId, Revision) override {}
  void join(std::vector<NamedAddress>, JoinGoal, StatusHandler) override {}
  void leave(StatusHandler) override {}
  void leave_for_good(StatusHandler) override {}
  void step_aside(StatusHandler) override {}
  void forget(std::string, StatusHandler) override {}
  void recover(StatusHandler) override {}
  void on_request(const LinkInfo&, std::uint16_t, std::string) override {}
  void on_reply(const Peer&, std::uint16_t, std::string) override {}
  void on_broken(const Peer&, ConnectionId, std::error_code) override {}

  bool holds_lease = true;
  Instant lease_end{Duration::max()};
  std::function<void()> on_check;
};

struct SessionBench final : node::SessionHost {
  /// Set when the operation has ended.
  using Answer = std::shared_ptr<std::optional<std::error_code>>;
  struct Options {
    bool is_durable = false;
    std::uint64_t max_memory_bytes = 0;
    std::size_t request_memory_bytes = 1000;
    DiskTimes disk_times{};
  };

  SessionBench(std::uint64_t id, const ClusterMap& map) : SessionBench(id, map, Options()) {}
  SessionBench(std::uint64_t id, const ClusterMap& map, const Options& options)
      : self{id},
        storage(options.is_durable ? disk.open(scheduler, options.disk_times) : make_memory_storage()),
        request_memory(options.request_memory_bytes),
        memory(options.max_memory_bytes, 1024, *storage),
        session({self,
                 *this,
                 scheduler,
                 transport,
                 *storage,
                 drops,
                 partitioner,
                 membership,
                 operations,
                 admission,
                 memory,
                 request_memory,
                 metrics,
                 log,
                 view,
                 index_prefixes,
                 {}},
                std::make_shared<const ClusterMap>(map)) {
    memory.set_when_full(map.settings.when_full);
    session.follower().begin_empty_table();
    scheduler.run_until_idle();
  }

  void route_in_current_session(OperationId id) override { routed_elsewhere.push_back(id); }
  void route_in(ClusterId /*cluster*/, OperationId id) override { session.requests().route(id); }
  void wake_housekeeping() override {}
  void wake_eviction() override {}
  void wake_placement() override {}
  void wake_copies() override {}
  void wake_read_grants() override {}
  bool limits_copies(Instant /*now*/) const override { return false; }
  void hold(ClusterId /*cluster*/, request::Hold /*hold*/, node::PartitionHold::Handler /*handler*/) override {}

  std::string key_in(PartitionId partition) {
    std::string key = "k";
    while (session.table().partition_of(key) != partition)
      key += "k";
    return key;
  }
  Answer put(std::string_view key, std::string_view value = "v", const WriteOptions& options = {}) {
    Answer answer = std::make_shared<Answer::element_type>();
    WriteHandler handler = [answer](std::error_code error, WriteResult) { *answer = error; };
    session.requests().submit(request::Write{{.key = key, .value = value}, {}, options.ttl}, options.deadline, handler,
                              {});
    return answer;
  }
  Answer get(std::string_view key) {
    Answer answer = std::make_shared<Answer::element_type>();
    GetHandler handler = [answer](std::error_code error, const std::optional<Entry>&) { *answer = error; };
    session.requests().submit(request::Get{key}, ReadOptions().deadline, handler, {});
    return answer;
  }
  /// Lets the time pass, and returns the pause that the session then asks for.
  Duration tick_after(Duration time) {
    scheduler.run_for(time);
    return session.tick(scheduler.now()) - scheduler.now();
  }
  /// The entries of this node's copy, or nullopt if it has none.
  std::optional<std::uint64_t> entries_in(PartitionId partition) {
    return session.table().with_slot(partition, [](const node::PartitionSlot& slot) {
      return slot.replica ? std::optional(slot.replica->statistics().entries) : std::nullopt;
    });
  }
  /// Adopts the map that `edit(change)` makes.
  template <typename Edit>
  void adopt(Edit edit) {
    cluster::MapChange change(*session.map());
    edit(change);
    session.follower().adopt(std::make_shared<const ClusterMap>(std::move(change).finish()));
  }
  /// Delivers what this node has sent to `other`, and the replies, until nothing is left.
  void deliver_to(SessionBench& other) {
    while (!transport.sent.empty() || !other.transport.replies.empty()) {
      for (const SentFrame& frame : std::exchange(transport.sent, {}))
        other.session.on_request({static_cast<LinkId>(frame.lane), self, session.cluster(), frame.lane},
                                 {frame.type, frame.payload});
      for (const SentFrame& frame : std::exchange(other.transport.replies, {}))
        session.on_reply({.cluster = session.cluster(), .node = other.self}, frame.lane, {frame.type, frame.payload});
    }
  }

  NodeId self;
  ManualScheduler scheduler;
  RecordingTransport transport;
  LeaseSwitch membership;
  SimulatedDisk disk{1};
  std::unique_ptr<Storage> storage;
  node::PartitionDropper drops{*storage, scheduler};
  HashSlotPartitioner partitioner;
  RequestMemory request_memory;
  node::Admission admission{scheduler, [this](OperationId id, node::Admission::Ticket ticket, Instant) {
                              const bool is_under_way = operations.visit(
                                  id, [&](node::Operation& operation) { operation.ticket = std::move(ticket); });
                              session.requests().route(id);
                              return is_under_way;
                            }};
  node::OperationTable operations;
  node::MemoryLimit memory;
  NodeMetrics metrics;
  LogSink log;
  node::SessionView view;
  std::vector<std::string> index_prefixes;
  std::vector<OperationId> routed_elsewhere;
  node::ClusterSession session;
};

inline bool has_succeeded(const SessionBench::Answer& answer) { return *answer == std::error_code(); }

}  // namespace dht::testing
