#include "membership/local_member.h"

#include <algorithm>
#include <utility>

#include <dht/error.h>
#include <dht/partitioner.h>

#include "base/random_id.h"
#include "leader/admission.h"
#include "leader/refusal.h"
#include "lease/rules.h"
#include "map/copy_rules.h"
#include "membership/map_log_lines.h"
#include "wire/handshake.h"

namespace dht::cluster {
namespace {

constexpr Duration kAskAgain = std::chrono::milliseconds(50);

/// In the year 2200. A later time could overflow as nanoseconds.
constexpr std::chrono::milliseconds kLatestEstimate = std::chrono::years(230);

ClusterMapPtr founded(const MemberOptions& options, Scheduler& scheduler) {
  const auto cluster = base::random_id<ClusterId>(scheduler);
  ClusterSettings settings;
  settings.scan_seed = scheduler.random();
  settings.partitions = options.requested.partitions.value_or(kDefaultPartitions);
  const std::uint32_t minimum = options.requested.min_copies.value_or(1);
  settings.replicas = options.requested.replicas.value_or(default_replicas(minimum));
  if (options.default_lease) settings.lease_ms = static_cast<std::uint32_t>(options.default_lease->count());
  settings.lease_ms = options.requested.lease_ms.value_or(settings.lease_ms);
  settings.when_full = options.requested.when_full.value_or(settings.when_full);
  if (!options.requested.partitioner.empty()) settings.partitioner = options.requested.partitioner;
  ClusterMap map = found_cluster(cluster, settings, options.id, options.name, options.address,
                                 options.storage != nullptr && options.storage->is_durable());
  set_first_minimum(map, minimum);
  // The node serves before its first heartbeat has told the metadata.
  NodeRecord self = map.nodes[0];
  self.metadata = options.metadata;
  map.nodes = std::vector<NodeRecord>{std::move(self)};
  return std::make_shared<const ClusterMap>(std::move(map));
}

}  // namespace

LocalMember::LocalMember(MemberOptions options, Scheduler& scheduler, Transport& transport)
    : options_(std::move(options)),
      scheduler_(scheduler),
      transport_(transport),
      calls_(
          scheduler, transport, filter_, [this](const Peer& peer) { on_silence(peer); },
          [this](const Peer& peer) -> MapHistory& { return history_for(peer); }),
      store_(options_.storage, scheduler),
      rollbacks_(options_.storage, scheduler),
      boot_(scheduler.random() | 1),
      clock_(scheduler.now(), estimate_time(scheduler.wall_ms())),
      map_(options_.past ? options_.past->map : founded(options_, scheduler)),
      history_(map_) {
  exclude_older_peers(*map_);
  if (!options_.past) return;
  store_.keep(*options_.past);
  set_least_protocol(least_protocol_of(*options_.past));
}

LocalMember::~LocalMember() = default;

std::vector<Address> LocalMember::seeds_and(const std::vector<Address>& others) const {
  std::vector<Address> all;
  for (const NamedAddress& seed : options_.join) {
    if (!options_.discovers_seeds) {
      all.push_back(seed.address);
    } else if (const auto found = resolved_seeds_.find(seed.address); found != resolved_seeds_.end()) {
      all.insert(all.end(), found->second.begin(), found->second.end());
    }
  }
  all.insert(all.end(), others.begin(), others.end());
  return all;
}

bool LocalMember::has_moved() {
  if (!options_.past) return false;
  if (const Address& last = restart_record_.content().address; last != Address{}) return last != options_.address;
  const NodeRecord* const listed = options_.past->map->find(id());
  return listed != nullptr ? listed->address != options_.address : options_.past->is_renewed;
}

void LocalMember::note_start() {
  RestartRecord::Content& stored = restart_record_.content();
  const auto& gaps = rollbacks_.restore_gaps(stored.gaps, has_moved(), boot_);
  stored.address = options_.address;
  if (std::exchange(stored.gaps, gaps) != gaps) restart_record_.note_change();
  confinement_.start();
}

ClusterMapPtr LocalMember::map() const {
  std::lock_guard lock(mutex_);
  return map_;
}

Duration LocalMember::lease() const { return lease::length_of(map()->settings); }

void LocalMember::set_map_handlers(Function<void()> on_adopted, Function<void()> on_forgotten) {
  on_adopted_ = std::move(on_adopted);
  on_forgotten_ = std::move(on_forgotten);
}

bool LocalMember::names_former_process(const ClusterMap& map) const {
  if (!has_past() || map.leader != id()) return false;
  const StoredMembership& past = *options_.past;
  const std::uint64_t accepted = past.voter.map ? past.voter.map->leader_term : 0;
  return map.cluster == past.map->cluster && map.leader_term <= std::max(past.map->leader_term, accepted);
}

bool LocalMember::adopt(const ClusterMapPtr& map) {
  const ClusterMapPtr before = this->map();  // only this strand changes the map
  if (!is_newer(*map, *before)) return false;
  if (map->find(id()) == nullptr && !expects_removal_) {
    on_forgotten_();
    return true;
  }
  {
    std::lock_guard lock(mutex_);
    map_ = map;
  }
  if (map->leader_term != before->leader_term) clock_.on_new_leader(scheduler_.now());
  if (map->leader == id()) clock_.begin_leading(scheduler_.now());
  exclude_older_peers(*map);
  history_.add(map);
  former_members_.follow(*before, *map);
  // A leader that has changed an address has heard from that node later than this node.
  std::erase_if(moved_, [&](const auto& item) {
    const NodeRecord* record = map->find(item.first);
    return record == nullptr || record->address != item.second.before;
  });
  store_.keep_map(map);
  rollbacks_.keep_only(*map);
  if (options_.log) {
    for (const MapLogLine& item : describe_changes(*before, *map, id()))
      log(item.level, item.line);
  }
  data_.apply([map](MembershipCallbacks& node) { node.on_map(map); });
  on_adopted_();
  return true;
}

ClusterTime LocalMember::cluster_time(Instant now, Instant lease_since) const noexcept {
  const auto lower = std::chrono::floor<std::chrono::milliseconds>(clock_.at(now));
  const auto upper = std::max(lower, std::chrono::ceil<std::chrono::milliseconds>(clock_.upper_bound_at(now)));
  return {.now_ms = static_cast<std::uint64_t>(lower.count()),
          .at = now,
          .lease_since = lease_since,
          .uncertainty_ms = static_cast<std::uint64_t>((upper - lower).count())};
}

void LocalMember::note_time(ClusterId cluster, const wire::Answer& answer, Instant asked) {
  if (answer.cluster_time_ns == 0) return;
  const std::chrono::nanoseconds told(static_cast<std::int64_t>(answer.cluster_time_ns));
  const Instant now = scheduler_.now();
  if (target_ && cluster == target_->cluster) {
    if (!target_clock_) target_clock_.emplace(now, told);
    target_clock_->on_told(told, asked, now);
  } else if (cluster == map()->cluster && map()->leader != id() && now - asked <= lease()) {
    // An older answer grants no lease, and would only set the lower bound back.
    clock_.on_told(told, asked, now);
    trust_clock();
  }
}

std::chrono::milliseconds LocalMember::target_time_ahead() const noexcept {
  if (!target_clock_) return std::chrono::milliseconds(0);
  const Instant now = scheduler_.now();
  return std::chrono::ceil<std::chrono::milliseconds>(target_clock_->upper_bound_at(now) - clock_.at(now));
}

void LocalMember::keep_time() {
  if (!clock_table_) return;  // an estimate may come from the wrong clock of another node
  const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(clock_.at(scheduler_.now()));
  store_.keep_time(time - std::chrono::milliseconds(scheduler_.wall_ms()));
  std::chrono::milliseconds& stored = restart_record_.content().cluster_time;
  if (std::chrono::abs(time - stored) < std::chrono::minutes(1)) return;
  stored = time;
  restart_record_.note_change();
}

/// The stored time limits the harm of a wall clock that was set back: the earlier of two estimates counts.
std::chrono::milliseconds LocalMember::estimate_time(std::uint64_t wall_ms) {
  const std::chrono::milliseconds wall(std::min(wall_ms, static_cast<std::uint64_t>(kLatestEstimate.count())));
  if (!options_.past) return wall;
  return std::min(std::max(wall + options_.past->time_ahead_of_wall, restart_record_.content().cluster_time),
                  kLatestEstimate);
}

void LocalMember::tell_time(wire::Sender& sender) const {
  const Instant now = scheduler_.now();
  if (clock_table_ && clock_table_ != map()->table()) return;
  sender.is_time_estimate = !clock_table_;
  // Never pass on the result of the poll, because one wrong clock would then count twice.
  sender.time_ns =
      static_cast<std::uint64_t>((clock_table_ ? clock_.at(now) : now.since_start + estimate_ahead_).count());
}

void LocalMember::poll_time(const wire::Sender& sender) {
  if (clock_table_ || sender.time_ns == 0) return;
  const ClusterMapPtr own = map();
  const std::chrono::nanoseconds told(static_cast<std::int64_t>(sender.time_ns));
  if (sender.cluster != own->cluster || told.count() < 0 || told > kLatestEstimate) return;
  const Instant now = scheduler_.now();
  time_poll_.note(sender.node, told, sender.is_time_estimate, now);
  time_poll_.note(id(), now.since_start + estimate_ahead_, true, now);
  if (const auto time = time_poll_.time_at(now, *own))
    clock_.continue_from({now, std::max<std::chrono::nanoseconds>(*time, restart_record_.content().cluster_time)}, now);
}

void LocalMember::poll_wall_clock(NodeId node, std::uint64_t wall_ms) {
  // A large offset may only make up for this node's own wrong clock.
  if (!options_.past || std::chrono::abs(options_.past->time_ahead_of_wall) > std::chrono::seconds(5)) return;
  if (wall_ms == 0 || !map()->is_voter(node)) return;
  const std::chrono::nanoseconds time = estimate_time(wall_ms);
  poll_time({.node = node,
             .cluster = map()->cluster,
             .time_ns = static_cast<std::uint64_t>(time.count()),
             .is_time_estimate = true});
}

Instant LocalMember::leader_heard(ClusterId cluster) const {
  const auto found = heard_.find(cluster);
  return found == heard_.end() ? Instant{Duration::min()} : found->second;
}

void LocalMember::become(const ClusterMapPtr& map) {
  const Instant now = scheduler_.now();
  if (target_ && target_clock_ && target_->is_or_was(map->cluster)) clock_.continue_from(*target_clock_, now);
  if (map->leader == id()) clock_.begin_leading(now);
  set_least_protocol(map->least_protocol);
  history_.add(map);
  former_members_.follow(*this->map(), *map);
  heard_.clear();
  note_leader_heard(map->cluster);
  // Forget the addresses of nodes outside the new cluster: nobody corrects these addresses any more, and other nodes
  // may get them.
  std::erase_if(moved_, [&](const auto& item) { return map->find(item.first) == nullptr; });
  std::lock_guard lock(mutex_);
  map_ = map;
}

void LocalMember::hand_over(std::vector<wire::HandOverOrder> orders) {
  data_.notify([orders = std::move(orders)](MembershipCallbacks& node) {
    for (const wire::HandOverOrder& order : orders)
      node.on_hand_over(order.partition, order.epoch);
  });
}

void LocalMember::set_target(ClusterMapPtr map) {
  if (!map) {
    target_history_.reset();
  } else if (target_) {
    target_history_->add(map);
    if (target_clock_ && map->leader_term != target_->leader_term) target_clock_->on_new_leader(scheduler_.now());
  } else {
    target_history_.emplace(map);
    target_clock_.reset();
  }
  target_ = std::move(map);
}

std::optional<wire::Answer> LocalMember::expand_map(wire::Call& call) {
  if (!call.map_update) return std::nullopt;
  const MapWithDigest& newest = history_.newest();
  const bool is_outdated = call.kind == wire::CallKind::push_map && call.map_update->revision <= newest.map->revision;
  call.map = is_outdated ? newest.map : history_.apply(*call.map_update, newest);
  if (call.map) return std::nullopt;
  wire::Answer refused = refusal_for_now(Errc::not_applied, "the differences do not apply to this node's map");
  refused.known_digest = newest.digest;
  return refused;
}

void LocalMember::shorten_map(wire::Answer& answer, std::uint64_t callers_digest) {
  if (answer.map) answer.map_update = history_.make_update(answer.map, callers_digest);
  if (answer.map_update) answer.map = nullptr;
}

MembershipView LocalMember::view() const {
  std::lock_guard lock(mutex_);
  return view_;
}

void LocalMember::set_view(MembershipView view) {
  std::lock_guard lock(mutex_);
  view_ = std::move(view);
}

wire::Call LocalMember::make_call(wire::CallKind kind) const {
  wire::Call call;
  call.kind = kind;
  call.node = {.id = options_.id,
               .name = options_.name,
               .address = options_.address,
               .state = NodeState::joining,
               .is_durable = store_.is_durable(),
               .metadata = options_.metadata,
               .zone = options_.zone};
  call.wall_ms = scheduler_.wall_ms();
  call.protocol = wire::kProtocolVersion;
  call.keeps_protocol = options_.keeps_protocol;
  call.skips_syncs = skips_syncs();
  return call;
}

Peer LocalMember::peer_of(const ClusterMap& map, NodeId node) const {
  const NodeRecord* record = map.find(node);
  if (record == nullptr) return {};
  const auto moved = moved_.find(node);
  const bool has_moved = moved != moved_.end() && !moved->second.is_silent;
  return {has_moved ? moved->second.address : record->address, map.cluster, node};
}

void LocalMember::note_address(NodeId node, const Address& address) {
  const NodeRecord* record = map()->find(node);
  if (record == nullptr || address.host.empty() || address.port == 0) return;
  if (record->address == address) {
    moved_.erase(node);
  } else {
    moved_[node] = {address, record->address};
  }
}

void LocalMember::on_silence(const Peer& peer) {
  for (auto& [node, moved] : moved_) {
    const bool is_called =
        peer.node ? peer.node == node : peer.address == moved.address || peer.address == moved.before;
    if (is_called) moved.is_silent = peer.address == moved.address;
  }
}

struct LocalMember::RetriedCall {
  ClusterMapPtr map;
  wire::Call call;
  Duration patience;
  Instant asked;
  AnswerHandler handler;
  std::uint64_t attempt = 0;      ///< counts the calls to this node itself, so that each has only one result
  bool may_have_arrived = false;  ///< true if an attempt may have reached a leader
};

void LocalMember::check_address(const NodeRecord& node, Duration timeout,
                                Function<void(std::optional<wire::Answer> refused)> handler) {
  const Peer advertised{.address = node.address};
  wire::Call hello = make_call(wire::CallKind::hello);
  hello.wants_no_map = true;
  calls_.call(advertised, std::move(hello), timeout,
              [this, advertised, node, handler = std::move(handler)](std::error_code error,
                                                                     const wire::Answer& answer) mutable {
                if (error == Errc::stopped) return handler(refusal_for_now(Errc::stopped, "the node is being stopped"));
                auto refused = judge_address(node, error ? NodeId{} : answer.who);
                // Disconnect after a refusal, so that the next check resolves the name again: the name may lead to the
                // right node later. Otherwise stay connected, because a call on a closing connection would fail.
                if (refused) transport_.disconnect(advertised);
                handler(std::move(refused));
              });
}

void LocalMember::ask_leader(ClusterMapPtr map, wire::Call call, Duration patience, AnswerHandler handler) {
  ask(std::make_shared<RetriedCall>(
      RetriedCall{std::move(map), std::move(call), patience, scheduler_.now(), std::move(handler)}));
}

void LocalMember::ask(std::shared_ptr<RetriedCall> question) {
  question->map = newest_of(question->map);
  auto on_answer = [this, question](std::error_code error, wire::Answer answer) {
    on_word(question, error, std::move(answer));
  };
  if (question->map->leader == id()) {
    const std::uint64_t attempt = ++question->attempt;
    const auto on_first_word = [question, attempt, on_answer](std::error_code error, wire::Answer answer) {
      if (question->attempt != attempt) return;
      ++question->attempt;
      on_answer(error, std::move(answer));
    };
    later(question->patience, [on_first_word] { on_first_word(Errc::outcome_unknown, {}); });
    // Post the answer: `handler` must not run inside `ask_leader`.
    return ask_self_(question->call, [this, on_first_word](wire::Answer answer) {
      later({}, [on_first_word, answer = std::move(answer)]() mutable { on_first_word({}, std::move(answer)); });
    });
  }
  // The leader answers some calls (settle, leave) only after long work. Such a call is repeated after each time-out, as
  // long as the leader answers heartbeats.
  calls_.call(peer_of(*question->map, question->map->leader), question->call, question->patience, on_answer);
}

void LocalMember::on_word(std::shared_ptr<RetriedCall> question, std::error_code error, wire::Answer answer) {
  if (error == Errc::stopped) return question->handler(refusal(Errc::stopped, "the node is being stopped"));
  const Instant now = scheduler_.now();
  // A leader that stops answers "try later" even if it has proposed the change already.
  if (!error || error == Errc::outcome_unknown) question->may_have_arrived = true;
  if (!error) {
    if (answer.map && is_newer(*answer.map, *question->map)) question->map = answer.map;
    if (!answer.error || !answer.try_later) return question->handler(std::move(answer));
  }
  // Wait for the length of a lease at least: even a live leader may be silent for that long.
  const Duration lease = std::chrono::milliseconds(question->map->settings.lease_ms);
  const Duration patience = std::max(question->patience, lease);
  if (now - std::max(question->asked, leader_heard(question->map->cluster)) > patience) {
    // A leader without a majority keeps these requests, and carries them out when the majority is back.
    const bool may_run_later =
        question->call.kind == wire::CallKind::forget || question->call.kind == wire::CallKind::leave;
    if (may_run_later && question->may_have_arrived)
      return question->handler(refusal(Errc::outcome_unknown, leader_unreachable(Errc::outcome_unknown).message));
    return question->handler(error ? leader_unreachable(error) : std::move(answer));
  }
  later(jittered(kAskAgain), [this, question] { ask(question); });
}

ClusterMapPtr LocalMember::newest_of(const ClusterMapPtr& known) const {
  ClusterMapPtr newest = known;
  for (const ClusterMapPtr& map : {this->map(), target_}) {
    if (map && is_newer(*map, *newest)) newest = map;
  }
  return newest;
}

void LocalMember::ask_other_node(const ClusterMap& map, Function<void(ClusterMapPtr)> handler) {
  std::vector<Address> others;
  for (const NodeRecord& node : map.nodes) {
    // Ask joining nodes, too: they may be members now, and the others may have new addresses or be gone.
    if (node.id != id()) others.push_back(peer_of(map, node.id).address);
  }
  if (others.empty()) return;
  // Set only the address, no node id: another member may have this address now, and its answer is as good.
  calls_.call(Peer{.address = others[scheduler_.random() % others.size()]}, make_call(wire::CallKind::hello), lease(),
              [handler = std::move(handler)](std::error_code error, wire::Answer answer) mutable {
                handler(error ? nullptr : std::move(answer.map));
              });
}

Duration LocalMember::jittered(Duration about) {
  const auto span = static_cast<std::uint64_t>(about.count()) + 1;
  return about / 2 + Duration(static_cast<Duration::rep>(scheduler_.random() % span));
}

void LocalMember::later(Duration delay, Function<void()> task) {
  const std::uint64_t number = ++last_task_;
  delayed_[number] = scheduler_.call_later(delay, [this, number, task = std::move(task)]() mutable {
    // Move the task out first: erasing the timer destroys this lambda with its captures.
    auto due = std::move(task);
    delayed_.erase(number);
    due();
  });
}

void LocalMember::log(LogLevel level, std::string_view line) const {
  if (options_.log) options_.log(level, line);
}

void LocalMember::stop() {
  calls_.stop();
  store_.stop();
  rollbacks_.stop();
  restart_record_.stop();
  data_.fall_silent();
  delayed_.clear();
}

}  // namespace dht::cluster
