// FakeAdmin: a ClusterAdmin that does what the test tells it. At first it is a ready cluster of one.
//
// Thread rule: one thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "admin/cluster_admin.h"

namespace dhtd::testing {

class FakeAdmin final : public ClusterAdmin {
 public:
  FakeAdmin() {
    node_status.name = "this";
    node_status.id = dht::NodeId{1};
    node_status.address = {"localhost", 9876};
    node_status.map = std::make_shared<const dht::ClusterMap>(
        dht::found_cluster(dht::ClusterId{1}, {}, node_status.id, node_status.name, node_status.address));
    node_status.health.resize(node_status.map->partitions.size());
    node_status.ready = true;
  }

  void join(std::string_view peers, dht::JoinGoal goal, dht::StatusHandler handler) override {
    joins.emplace_back(peers);
    goals.push_back(goal);
    join_handlers.push_back(std::move(handler));
  }
  void leave(dht::StatusHandler handler) override { leave_handlers.push_back(std::move(handler)); }
  void leave_if_it_fits(dht::StatusHandler handler) override {
    ++checked_leaves;
    leave(std::move(handler));
  }
  void leave_for_good(dht::StatusHandler handler) override { last_leave_handlers.push_back(std::move(handler)); }
  void step_aside(dht::StatusHandler handler) override { aside_handlers.push_back(std::move(handler)); }
  void forget(std::string_view name, dht::StatusHandler handler) override {
    forgotten.emplace_back(name);
    forget_handlers.push_back(std::move(handler));
  }
  void recover(dht::StatusHandler handler) override { recover_handlers.push_back(std::move(handler)); }
  void fetch_statistics(dht::StatisticsHandler handler) override {
    handler(statistics ? std::error_code() : dht::Errc::unreachable, statistics);
  }
  void set_copies(dht::CopyCounts /*counts*/, dht::StatusHandler handler) override { handler({}); }
  void raise_protocol(dht::StatusHandler handler) override { handler(protocol_status); }
  dht::Status protocol_status{};
  /// The cut is after all changes of a FakeTable.
  void find_cut(dht::CutHandler handler) override { handler({}, {{.revision = 1}}); }
  dht::ScrubRequest verify() override { return node_status.holds_lease ? ++node_status.scrub.requested : 0; }
  dht::NodeId id() const override { return node_status.id; }
  dht::NodeStatus status() const override { return node_status; }
  dht::ClusterMapPtr map() const override { return node_status.map; }
  bool is_ready() const override { return node_status.ready; }
  bool has_cluster() const override { return !node_status.search; }
  std::vector<std::string> peers() const override { return peer_names; }
  std::vector<std::string> joins;
  std::vector<dht::JoinGoal> goals;
  std::vector<dht::StatusHandler> join_handlers;
  std::vector<dht::StatusHandler> leave_handlers;
  int checked_leaves = 0;
  std::vector<dht::StatusHandler> aside_handlers;
  std::vector<dht::StatusHandler> last_leave_handlers;  ///< of leaves for good
  std::vector<std::string> forgotten;
  std::vector<dht::StatusHandler> forget_handlers;
  std::vector<dht::StatusHandler> recover_handlers;
  dht::NodeStatus node_status;
  dht::ClusterStatisticsPtr statistics;
  std::vector<std::string> peer_names{"this"};
};

}  // namespace dhtd::testing
