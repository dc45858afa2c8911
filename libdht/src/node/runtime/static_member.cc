#include "node/runtime/static_member.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <optional>
#include <stdexcept>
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

/// The least version of a node that no earlier process has raised.
std::uint16_t first_protocol(const ClusterMap& given, bool is_new, bool keeps_protocol) {
  if (keeps_protocol && given.has_cross_partition_transactions()) {
    throw std::invalid_argument(
        "NodeOptions::keep_protocol is set, but the static membership has a raised protocol version; nothing was "
        "changed. Remove one of the two");
  }
  // Such a node has no older peer, and no release to go back to.
  if (is_new && given.nodes.size() == 1 && !keeps_protocol) return kTransactionsProtocol;
  return given.least_protocol;
}

class StaticMember final : public MembershipDecorator {
 public:
  StaticMember(const cluster::ListCheck::Parts& parts, Storage& storage, cluster::ProtocolFloor& floor,
               bool keeps_protocol)
      : MembershipDecorator(&parts.membership),
        strand_(parts.strand),
        floor_(floor),
        lists_(parts),
        stored_(&storage, cluster::kStaticRecord, strand_, [this] { return cluster::encode_static_record(record_); }) {
    const ClusterMapPtr given = parts.membership.map();
    const auto past = cluster::decode_static_record(stored_.stored());
    const StoredPartitions partitions = read_stored_partitions(storage, *given, parts.self);
    check_static_fit(partitions, past, *given, parts.self, parts.log);
    const bool has_entries = !partitions.with_entries.empty();
    // A node without entries may correct its list, and then begins a new table.
    const bool has_new_list = past && past->primaries_digest != wire::primaries_digest(*given);
    was_raised_ = floor_.is_raised_for(given->table()) && (has_entries || !has_new_list);
    ClusterMap map = *given;
    map.least_protocol =
        was_raised_ ? kTransactionsProtocol : first_protocol(map, !past && !has_entries, keeps_protocol);
    map_ = with_new_terms(std::move(map), partitions, parts.self);
    lists_.set_own_map(*map_);
    record_ = {.cluster = map_->table(),
               .primaries_digest = wire::primaries_digest(*map_),
               .partitioner = map_->settings.partitioner,
               .scan_seed = map_->settings.scan_seed,
               .is_adopted = has_entries && (!past || past->is_adopted)};
    if (has_entries && !awaits_first_raise()) lists_.note_entries();
    set_clock(past, partitions.may_have_ttls, parts.log);
    is_recorded_ = !stored_.is_durable();
    if (is_recorded_ && map_->nodes.size() == 1) raise_floor();
    update_lease();
  }

  void start(MembershipCallbacks& client) override {
    MembershipDecorator::start(client);
    strand_.post([this, &client] {
      client_ = &client;
      if (!was_raised_) floor_.forget();
      if (was_raised_ || map_->nodes.size() == 1) raise_floor();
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

  enum class FloorState : std::uint8_t { low, syncing, raised };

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
    if (client_ == nullptr || lists_.has_entries() || awaits_first_raise()) return;
    if (client_->report().statistics.entries != 0) lists_.note_entries();
  }

  /// Such a node claims no entries, so that a start with the wrong version does not stop its peers.
  bool awaits_first_raise() const { return map_->has_cross_partition_transactions() && !was_raised_; }

  /// From then on the list keeps its version.
  void raise_floor() {
    if (!map_->has_cross_partition_transactions() || floor_state_ != FloorState::low) return;
    floor_failure_ = floor_.follow(*map_);
    if (!floor_failure_.empty()) return;
    was_raised_ = true;
    floor_state_ = FloorState::syncing;
    floor_.when_durable([this] {
      floor_state_ = FloorState::raised;
      update_lease();
    });
  }

  void update_lease() {
    // The first raise waits until the lists agree, so that a start with the wrong version can be undone.
    if (client_ != nullptr && !is_silent_ && lists_.outage().empty()) raise_floor();
    std::string outage = lists_.outage();
    if (outage.empty()) outage = floor_failure_;
    const bool awaits_floor = map_->has_cross_partition_transactions() && floor_state_ != FloorState::raised;
    if (outage.empty() && (!is_recorded_ || awaits_floor))
      outage = "The node is waiting for the first sync of its storage.";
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
  cluster::ProtocolFloor& floor_;
  cluster::ListCheck lists_;
  ClusterMapPtr map_;
  Milliseconds clock_shift_{0};
  MembershipCallbacks* client_ = nullptr;
  bool is_recorded_ = false;  ///< no entry may be on disk before the record that describes it
  bool is_silent_ = false;
  bool was_raised_ = false;  ///< this process or an earlier one has raised the floor
  FloorState floor_state_ = FloorState::low;
  std::string floor_failure_;
  std::atomic<bool> has_lease_ = false;
  std::atomic<Instant> lease_since_{Instant{}};
  mutable base::Mutex mutex_;
  std::string outage_ DHT_GUARDED_BY(mutex_);
  std::unique_ptr<Scheduler::Timer> timer_;
  cluster::StaticRecord record_;
  cluster::DurableRecord stored_;
};

}  // namespace

std::unique_ptr<Membership> make_static_member(const cluster::ListCheck::Parts& parts, Storage& storage,
                                               cluster::ProtocolFloor& floor, bool keeps_protocol) {
  return std::make_unique<StaticMember>(parts, storage, floor, keeps_protocol);
}

}  // namespace dht::node
