#include "node/runtime/static_member.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include <dht/cluster_membership.h>

#include "base/mutex.h"
#include "membership/context/member_clock.h"
#include "membership/store/durable_record.h"
#include "membership/store/static_record.h"
#include "node/runtime/stored_partitions.h"
#include "wire/message_type.h"

namespace dht::node {
namespace {

/// Peers need not learn the new terms, because only backups compare terms.
ClusterMapPtr with_new_terms(ClusterMap map, const StoredPartitions& stored, NodeId self) {
  for (const auto& [partition, term] : stored.terms) {
    if (partition >= map.partitions.size() || map.partitions[partition].primary != self) continue;
    PartitionRecord& record = map.partitions.edit(partition);
    record.primary_term = std::max(record.primary_term, term + 1);
    record.epoch = std::max(record.epoch, record.primary_term);
  }
  return std::make_shared<const ClusterMap>(std::move(map));
}

class StaticMember final : public MembershipDecorator {
 public:
  StaticMember(const cluster::ListCheck::Parts& parts, Storage& storage)
      : MembershipDecorator(&parts.membership),
        strand_(parts.strand),
        lists_(parts),
        stored_(&storage, cluster::kStaticRecord, strand_, [this] { return cluster::encode_static_record(record_); }) {
    const ClusterMapPtr given = parts.membership.map();
    const auto past = cluster::decode_static_record(stored_.stored());
    const StoredPartitions partitions = read_stored_partitions(storage, *given, parts.self);
    check_static_fit(partitions, past, *given, parts.self, parts.log);
    map_ = with_new_terms(*given, partitions, parts.self);
    record_ = {.cluster = map_->table(),
               .primaries_digest = wire::primaries_digest(*map_),
               .partitioner = map_->settings.partitioner,
               .scan_seed = map_->settings.scan_seed,
               .is_adopted = !partitions.with_entries.empty() && (!past || past->is_adopted)};
    if (!partitions.with_entries.empty()) lists_.note_entries();
    set_clock(past, partitions.may_have_ttls, parts.log);
    is_recorded_ = !stored_.is_durable();
    update_lease();
  }

  void start(MembershipCallbacks& client) override {
    MembershipDecorator::start(client);
    strand_.post([this, &client] {
      client_ = &client;
      store_record();
      stored_.when_durable([this] {
        is_recorded_ = true;
        update_lease();
      });
      tick();
    });
  }
  void fall_silent() override {
    is_silent_ = true;
    stop_timers();
    update_lease();
    MembershipDecorator::fall_silent();
  }
  void stop() override {
    stop_timers();
    MembershipDecorator::stop();
  }

  ClusterMapPtr map() const override {
    const ClusterMapPtr given = MembershipDecorator::map();
    return given->revision > map_->revision ? given : map_;
  }
  MembershipView view() const override {
    MembershipView view = MembershipDecorator::view();
    const base::Lock lock(mutex_);
    if (!outage_.empty()) view.outage = outage_;
    return view;
  }
  /// Never restored, because a restored node drops the partitions that its map does not name.
  MembershipOrigin origin() const override { return {.is_static = true}; }
  bool may_serve(Instant now) const override { return has_lease_ && MembershipDecorator::may_serve(now); }
  ClusterTime cluster_time(Instant now) const override {
    ClusterTime time = MembershipDecorator::cluster_time(now);
    time.now_ms += static_cast<std::uint64_t>(clock_shift_.count());
    time.lease_since = std::max(time.lease_since, lease_since_.load());
    return time;
  }

  void on_request(const LinkInfo& from, std::uint16_t type, std::string payload) override {
    look_for_entries();
    if (!is_silent_ && wire::MessageType{type} == wire::MessageType::call) lists_.on_call(from.link, payload);
    update_lease();
    MembershipDecorator::on_request(from, type, std::move(payload));
  }
  void on_reply(const Peer& peer, std::uint16_t type, std::string payload) override {
    if (wire::MessageType{type} == wire::MessageType::answer) lists_.on_answer(payload);
    update_lease();
    MembershipDecorator::on_reply(peer, type, std::move(payload));
  }
  void on_broken(const Peer& peer, ConnectionId connection, std::error_code reason) override {
    lists_.on_broken(peer, reason);
    update_lease();
    MembershipDecorator::on_broken(peer, connection, reason);
  }

 private:
  using Milliseconds = std::chrono::milliseconds;

  static constexpr Milliseconds kTick{1000};
  static constexpr Milliseconds kStoreInterval{60'000};
  static constexpr Milliseconds kLeastWallJump{1000};

  Milliseconds time_now() const { return Milliseconds(cluster_time(strand_.now()).now_ms); }
  Milliseconds wall_now() const { return Milliseconds(strand_.wall_ms()); }

  void set_clock(const std::optional<cluster::StaticRecord>& past, bool may_have_ttls, const LogSink& log) {
    const Instant now = strand_.now();
    const Milliseconds given(cluster_time(now).now_ms);
    const bool is_uptime = std::chrono::abs(given - now.since_start) <= Milliseconds(1);
    if (!is_uptime) return;              // the membership has a clock of its own
    if (may_have_ttls && !past) return;  // release 0.4.0 has stored expiries as uptimes
    Milliseconds time = wall_now();
    if (may_have_ttls && past) {
      const Milliseconds downtime = std::max(time - past->wall, Milliseconds(0));
      if (log) log(LogLevel::info, cluster::describe_downtime(time - past->wall));
      time = past->time + downtime;
    }
    clock_shift_ = time - given;
  }

  void store_record() {
    record_.time = time_now();
    record_.wall = wall_now();
    stored_.note_change();
  }

  void tick() {
    if (is_silent_) return;
    const Milliseconds age = time_now() - record_.time;
    // The next process would take a jump of the wall clock for downtime.
    if (age >= kStoreInterval || std::chrono::abs(wall_now() - record_.wall - age) >= kLeastWallJump) store_record();
    look_for_entries();
    lists_.ask_peers();
    update_lease();
    timer_ = strand_.call_later(kTick, [this] { tick(); });
  }

  void look_for_entries() {
    if (client_ != nullptr && !lists_.has_entries() && client_->report().statistics.entries != 0) lists_.note_entries();
  }

  void update_lease() {
    std::string outage = lists_.outage();
    if (outage.empty() && !is_recorded_) outage = "The node is waiting for the first sync of its storage.";
    if (is_silent_) outage = "The node's storage has failed.";
    const bool has_lease = outage.empty();
    {
      const base::Lock lock(mutex_);
      outage_ = std::move(outage);
    }
    const bool begins = has_lease && !has_lease_;
    if (begins) lease_since_ = strand_.now();
    has_lease_ = has_lease;
    if (!begins) return;
    lists_.note_serving();
    if (client_ != nullptr) client_->on_lease();
  }

  void stop_timers() {
    timer_.reset();
    stored_.stop();
  }

  Scheduler& strand_;
  cluster::ListCheck lists_;
  ClusterMapPtr map_;
  Milliseconds clock_shift_{0};
  MembershipCallbacks* client_ = nullptr;
  bool is_recorded_ = false;  ///< no entry may be on disk before the record that describes it
  bool is_silent_ = false;
  std::atomic<bool> has_lease_ = false;
  std::atomic<Instant> lease_since_{Instant{}};
  mutable base::Mutex mutex_;
  std::string outage_ DHT_GUARDED_BY(mutex_);
  std::unique_ptr<Scheduler::Timer> timer_;
  cluster::StaticRecord record_;
  cluster::DurableRecord stored_;
};

}  // namespace

std::unique_ptr<Membership> make_static_member(const cluster::ListCheck::Parts& parts, Storage& storage) {
  return std::make_unique<StaticMember>(parts, storage);
}

}  // namespace dht::node
