// make_cluster_membership: makes the membership that a Node has by default, with a leader, leases and failover. A
// program needs this function only to wrap the membership. examples/parts/four_parts.cc shows how.
//
// Thread rule: as in dht/membership.h.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <dht/membership.h>
#include <dht/node.h>

namespace dht {

struct MembershipWithId {
  NodeId id{};  ///< for `NodeOptions::id`: the id in the storage, or a new random id if nothing is stored
  std::unique_ptr<Membership> membership{};
};

/// Give the Node the same options, with the returned id, and the same parts, with the returned membership or a wrapper
/// around it. The membership serves one Node, and must outlive it. `parts` must have a scheduler, a transport and a
/// storage, which must outlive the membership. `options.advertise`, or else `options.listen`, must have the transport's
/// real port. Throws std::invalid_argument if a part is missing, `options.id` is set, or an option is impossible.
MembershipWithId make_cluster_membership(const NodeOptions& options, const NodeParts& parts);

/// Passes every call on to another membership. Derive a wrapper from this class: it then also passes on the methods
/// that have a default in Membership, and those that later releases add.
class MembershipDecorator : public Membership {
 public:
  explicit MembershipDecorator(std::unique_ptr<Membership> inner) noexcept
      : owned_(std::move(inner)), inner_(owned_.get()) {}
  /// `inner` must outlive this object.
  explicit MembershipDecorator(Membership* inner) noexcept : inner_(inner) {}

  void start(MembershipCallbacks& client) override { inner_->start(client); }
  void fall_silent() override { inner_->fall_silent(); }
  void stop() override { inner_->stop(); }
  ClusterMapPtr map() const override { return inner_->map(); }
  MembershipView view() const override { return inner_->view(); }
  MembershipOrigin origin() const override { return inner_->origin(); }
  bool may_serve(Instant now) const override { return inner_->may_serve(now); }
  Instant lease_until(Instant now) const override { return inner_->lease_until(now); }
  Instant reserve_lease(Instant now, Instant until) override { return inner_->reserve_lease(now, until); }
  ClusterTime cluster_time(Instant now) const override { return inner_->cluster_time(now); }
  void report_within(Duration time) override { inner_->report_within(time); }
  void heard_of(ClusterId cluster, Revision revision) override { inner_->heard_of(cluster, revision); }
  void when_map_is_stored(Function<void()> then) override { inner_->when_map_is_stored(std::move(then)); }
  void join(std::vector<NamedAddress> peers, JoinGoal goal, StatusHandler handler) override {
    inner_->join(std::move(peers), goal, std::move(handler));
  }
  void leave(StatusHandler handler) override { inner_->leave(std::move(handler)); }
  void leave_if_it_fits(StatusHandler handler) override { inner_->leave_if_it_fits(std::move(handler)); }
  void leave_for_good(StatusHandler handler) override { inner_->leave_for_good(std::move(handler)); }
  void step_aside(StatusHandler handler) override { inner_->step_aside(std::move(handler)); }
  void forget(std::string names, StatusHandler handler) override {
    inner_->forget(std::move(names), std::move(handler));
  }
  void force_forget(std::string names, StatusHandler handler) override {
    inner_->force_forget(std::move(names), std::move(handler));
  }
  void recover(StatusHandler handler) override { inner_->recover(std::move(handler)); }
  void raise_protocol(StatusHandler handler) override { inner_->raise_protocol(std::move(handler)); }
  void set_copies(CopyCounts counts, StatusHandler handler) override { inner_->set_copies(counts, std::move(handler)); }
  void fetch_statistics(StatisticsHandler handler) override { inner_->fetch_statistics(std::move(handler)); }
  void on_request(const LinkInfo& from, std::uint16_t type, std::string payload) override {
    inner_->on_request(from, type, std::move(payload));
  }
  void on_reply(const Peer& peer, std::uint16_t type, std::string payload) override {
    inner_->on_reply(peer, type, std::move(payload));
  }
  void on_broken(const Peer& peer, ConnectionId connection, std::error_code reason) override {
    inner_->on_broken(peer, connection, reason);
  }

 private:
  std::unique_ptr<Membership> owned_;
  Membership* inner_;
};

}  // namespace dht
