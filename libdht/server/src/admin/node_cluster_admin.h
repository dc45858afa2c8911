// NodeClusterAdmin: a ClusterAdmin that calls a dht::Node.
//
// Thread rule: as in ClusterAdmin.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <dht/detail/node_hooks.h>

#include "admin/cluster_admin.h"
#include "admin/status_cache.h"

namespace dhtd {

class NodeClusterAdmin final : public ClusterAdmin {
 public:
  /// The node must outlive this object, or see `detach`. If `why_no_join` is not empty, every join is refused with this
  /// sentence. Otherwise `before_join` gets the list of peers, and may refuse it.
  NodeClusterAdmin(dht::Node& node, std::string why_no_join,
                   std::function<dht::Status(std::string_view)> before_join = {}) noexcept
      : node_(node), why_no_join_(std::move(why_no_join)), before_join_(std::move(before_join)) {}

  void join(std::string_view peers, dht::JoinGoal goal, dht::StatusHandler handler) override {
    if (!why_no_join_.empty()) return handler({dht::Errc::conflict, why_no_join_});
    if (const dht::Status refusal = before_join_ ? before_join_(peers) : dht::Status()) return handler(refusal);
    node_.join(peers, goal, std::move(handler));
  }
  void leave(dht::StatusHandler handler) override { node_.leave(std::move(handler)); }
  void leave_if_it_fits(dht::StatusHandler handler) override { node_.leave_if_it_fits(std::move(handler)); }
  void leave_for_good(dht::StatusHandler handler) override { node_.leave_for_good(std::move(handler)); }
  void step_aside(dht::StatusHandler handler) override { node_.step_aside(std::move(handler)); }
  void forget(std::string_view name, dht::StatusHandler handler) override { node_.forget(name, std::move(handler)); }
  void force_forget(std::string_view name, dht::StatusHandler handler) override {
    node_.force_forget(name, std::move(handler));
  }
  void recover(dht::StatusHandler handler) override { node_.recover(std::move(handler)); }
  void fetch_statistics(dht::StatisticsHandler handler) override { node_.fetch_statistics(std::move(handler)); }
  void raise_protocol(dht::StatusHandler handler) override { node_.raise_protocol(std::move(handler)); }
  void set_copies(dht::CopyCounts counts, dht::StatusHandler handler) override {
    node_.set_copies(counts, std::move(handler));
  }
  void find_cut(dht::CutHandler handler) override { dht::detail::NodeHooks::find_cut(node_, std::move(handler)); }
  dht::ScrubRequest verify() override { return node_.verify(); }
  dht::NodeId id() const override { return is_detached_ ? last_status_->id : node_.id(); }
  dht::NodeStatus status() const override { return is_detached_ ? *last_status_ : node_.status(); }
  std::shared_ptr<const dht::NodeStatus> recent_status() const override {
    return status_cache_.get(std::chrono::steady_clock::now(), [this] { return status(); });
  }
  dht::ClusterMapPtr map() const override { return is_detached_ ? last_map_ : node_.map(); }
  bool is_ready() const override { return !is_detached_ && node_.is_ready(); }
  bool has_cluster() const override { return is_detached_ || node_.has_cluster(); }
  bool has_left() const override { return !is_detached_ && node_.has_left(); }
  std::vector<std::string> peers() const override { return node_.peers(); }
  std::chrono::milliseconds lease() const noexcept override {
    return lease_ != nullptr && !is_detached_ ? lease_->load(std::memory_order_relaxed)
                                              : std::chrono::milliseconds(map()->settings.lease_ms);
  }
  std::uint64_t cluster_time_ms() const override {
    return is_detached_ ? 0 : dht::detail::NodeHooks::cluster_time_ms(node_);
  }
  dht::detail::OutcomeFinder* outcome_finder() const override {
    return is_detached_ ? nullptr : &dht::detail::NodeHooks::outcome_finder(node_);
  }
  /// Saves a look at the map for each request. `lease` must outlive this object.
  void read_lease_from(const std::atomic<std::chrono::milliseconds>& lease) noexcept { lease_ = &lease; }
  /// Call this before the node is destroyed. Unfinished commands go on afterwards, and still ask for its state.
  void detach() {
    last_status_ = node_.status();
    last_map_ = node_.map();
    is_detached_ = true;
  }

 private:
  dht::Node& node_;
  const std::atomic<std::chrono::milliseconds>* lease_ = nullptr;
  std::string why_no_join_;
  std::function<dht::Status(std::string_view)> before_join_;
  mutable StatusCache status_cache_;
  std::optional<dht::NodeStatus> last_status_;
  dht::ClusterMapPtr last_map_;
  std::atomic<bool> is_detached_ = false;
};

}  // namespace dhtd
