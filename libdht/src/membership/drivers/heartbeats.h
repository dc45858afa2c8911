// Heartbeats: sends heartbeats to the leader of this node's cluster, and to the leader of a cluster that the node is
// joining. A heartbeat renews the node's lease and carries its report. The answer may bring a newer map.
//
// A durable node makes a claim with each heartbeat (rollback_detector.h). If its disk is slow, the heartbeat goes out
// without the claim. Otherwise slow disks would end all leases.
//
// Requests see a renewal only after the node has applied each map that came before it. Otherwise a member that returns
// would serve partitions that it has lost. A node that is too busy to report still renews its lease: the heartbeat
// repeats the last report.
//
// Thread rule: the membership's strand; `may_serve` and `lease_since` from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "leader/health/condition_list.h"
#include "lease/node_lease.h"
#include "membership/drivers/known_use.h"
#include "membership/drivers/leader_driver.h"
#include "membership/member/survey.h"
#include "membership/probes/symptom_monitor.h"

namespace dht::cluster {

class Heartbeats {
 public:
  /// `learn` receives the map in each answer, from either cluster. `on_beat` is called with each regular heartbeat:
  /// other regular work costs less while the process is awake anyway. `on_superseded` is called when the leader knows a
  /// later process of this node.
  Heartbeats(LocalMember& member, LeaderDriver& leader, Function<void(const ClusterMapPtr&)> learn,
             Function<void()> on_beat, Function<void()> on_superseded);
  ~Heartbeats();

  /// Sends the first heartbeat, then goes on at regular intervals.
  void start();
  /// Drops the lease of the former cluster, because this node has entered another one.
  void begin();
  /// Takes a newer map of this node's cluster. If the map names a new leader, sends that leader a heartbeat soon.
  void follow(const ClusterMap& map);
  /// Sends an extra heartbeat soon. Several calls in a short time cause only one heartbeat.
  void send_soon() { send_within(Duration::zero()); }
  void send_within(Duration time);
  /// Call this when the leader has asked this voter for confirmation. If the next heartbeat is due soon, sends it now,
  /// so that both nodes wake up only once.
  void keep_pace();
  void stop();
  /// Stops the heartbeats and drops the lease.
  void give_up();
  /// Drops the lease and requests no new one. The heartbeats continue, because their answers bring newer maps.
  void give_lease_back();
  /// See `Membership::reserve_lease`. May be called from any thread.
  Instant reserve_lease(Instant now, Instant until);
  /// While this is set, the lease is not reserved any further. Returns the end of the last reservation.
  Instant set_departing(bool is_departing);
  bool has_given_lease_back() const noexcept { return has_given_lease_back_; }

  SymptomMonitor& symptoms() noexcept { return symptoms_; }
  const SymptomMonitor& symptoms() const noexcept { return symptoms_; }
  /// True if any member had entries at its last heartbeat.
  bool cluster_has_entries() const { return has_own_entries_ || member_.view().entries_elsewhere > 0; }
  TableUse table_use() const { return use_.of(member_.map()->table()); }

  bool holds_lease() const { return member_.scheduler().now() < lease_.until(); }
  /// True if this process has held a lease in its present cluster, and has not given it up.
  bool has_had_lease() const { return lease_.until() > Instant{Duration::min()}; }
  /// The entries that a join would bring into the cluster of `target`. None if some may be copies from there.
  StorageStatistics entries_for(const ClusterMap& target) const;
  /// Call this when the node has another table than the one of its last report.
  void forget_report() noexcept { report_.reset(); }
  /// True if requests see a lease at `now`.
  bool may_serve(Instant now) const {
    return now.since_start.count() < lease_until_ns_.load(std::memory_order_acquire);
  }
  Instant lease_until() const noexcept { return {Duration{lease_until_ns_.load(std::memory_order_relaxed)}}; }
  /// Call this after `may_serve`. The start of the present lease: since then the lease had no gap.
  Instant lease_since() const noexcept { return {Duration{lease_since_ns_.load(std::memory_order_relaxed)}}; }

 private:
  struct Report {
    ClusterMapPtr map{};  ///< the map that the node followed
    NodeReport content{};
  };

  void beat();
  /// If the lease has ended, logs once that the node refuses all requests.
  void log_loss();
  std::string describe_loss() const;
  void log_new_warnings(const std::vector<Warning>& warnings);
  void send();
  wire::LeaseRequest ask_with(lease::NodeLease& lease);
  void ask_for_report();
  void send_own();
  /// `claims`: the node's number of claims, as in `call`. Zero if `call` has no claim.
  void send_call(const ClusterMapPtr& map, wire::Call call, std::uint64_t claims);
  void send_to_target(const ClusterMapPtr& target);
  /// `map` is the map by which this node has sent the heartbeat, at the moment `asked`.
  void on_answer(const ClusterMapPtr& map, Instant asked, std::error_code error, const wire::Answer& answer);
  void on_own_answer(const wire::Answer& answer);
  void update_view(const wire::Answer& answer);
  void drop_lease();
  /// Lets requests see a lease that ends at `until`.
  void publish(Instant until);

  LocalMember& member_;
  RollbackDetector& rollbacks_ = member_.identity().rollbacks;
  LeaderDriver& leader_;
  Function<void(const ClusterMapPtr&)> learn_;
  Function<void()> on_beat_;
  Function<void()> on_superseded_;
  NodeId leader_id_{};  ///< the leader that got the last heartbeat
  Instant leader_since_{Duration::min() / 2};
  std::uint64_t last_ask_ = 0;  ///< the number of the last lease request, in any cluster
  lease::NodeLease lease_;
  ClusterId target_;               ///< the cluster that the node is joining
  lease::NodeLease target_lease_;  ///< only echoes the grants of the target's leader; gives no right to serve
  std::optional<Instant> due_;     ///< when the next extra heartbeat is due
  Instant last_beat_{Duration::min() / 2};
  std::uint64_t last_sent_ask_ = 0;
  std::uint64_t sent_claims_ = 0;  ///< the highest count in a heartbeat
  std::optional<Report> report_;   ///< the last one that the node has given
  bool is_asking_ = false;         ///< for a report
  bool asks_again_ = false;        ///< the report that is on its way may lack the latest news
  std::uint64_t drops_ = 0;  ///< counts the calls of `drop_lease`, which void the renewals that requests do not see yet
  Survey survey_{member_};
  KnownConditions conditions_;
  SymptomMonitor symptoms_{member_, [this] { send_soon(); }};
  /// A node that is alone has all replicas, so it needs no knowledge of an earlier process.
  KnownUse use_{member_.has_past() && member_.map()->nodes.size() > 1 ? member_.map()->table() : ClusterId{}};
  bool has_own_entries_ = false;
  bool has_told_symptoms_ = false;  ///< the last view for the node had symptoms
  bool is_running_ = false;
  bool logged_loss_ = false;
  bool has_given_lease_back_ = false;
  std::unique_ptr<Scheduler::Timer> timer_;
  std::unique_ptr<Scheduler::Timer> report_timer_;  ///< set while a heartbeat waits for a report
  std::atomic<std::int64_t> lease_until_ns_;
  std::atomic<std::int64_t> lease_since_ns_;  ///< written before `lease_until_ns_`
  base::Mutex reservation_mutex_;
  Instant reserved_until_ DHT_GUARDED_BY(reservation_mutex_){Duration::min()};
  bool is_departing_ DHT_GUARDED_BY(reservation_mutex_) = false;
};

}  // namespace dht::cluster
