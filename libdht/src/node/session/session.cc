#include "node/session/session.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "wire/message_type.h"

namespace dht::node {
namespace {

/// The delay before the node reports that a learner has everything. So several learners share one map change, which is
/// costly.
constexpr Duration kLearnersTogether = std::chrono::milliseconds(10);
/// The time between two checks of peers' parked requests, of old copies and of the memory limit.
constexpr Duration kSweepInterval = std::chrono::milliseconds(100);
/// The shortest pause between two runs that end expired entries. Other work gets at least half of the time.
constexpr Duration kShortestPause = std::chrono::milliseconds(1);
/// How long the session sleeps if there is no work. New work wakes it.
constexpr Duration kIdleInterval = std::chrono::seconds(1);
constexpr Duration kDrainInterval = std::chrono::milliseconds(5);

bool has_type(const Frame& frame, wire::MessageType type) { return frame.type == static_cast<std::uint16_t>(type); }

}  // namespace

void ClusterSession::on_request(const LinkInfo& from, Frame frame) {
  const bool is_of_former_cluster = from.cluster != table_.cluster();
  if (from.lane == Lane::request) {
    if (is_of_former_cluster) return peers_.refuse(from, frame);
    if (!peers_.on_request(from, frame)) close_malformed(from, "request");
    return;
  }
  if (!has_type(frame, wire::MessageType::stream_piece)) {
    if (!is_of_former_cluster && !read_grants_.on_request(from, frame)) close_malformed(from, "grant");
    return;
  }
  evictor_.note_copy(frame.payload.size());
  if (is_of_former_cluster) return streams_.refuse_piece(from, frame.payload);
  if (!streams_.on_piece(from, frame.payload)) return close_malformed(from, "stream");
  // If this node has become full, report it immediately, so that the primaries of its copies soon refuse puts or evict.
  if (parts_.memory.must_report()) parts_.membership.report_within(Duration::zero());
  if (parts_.memory.must_evict()) parts_.host.wake_eviction();
}

void ClusterSession::close_malformed(const LinkInfo& from, std::string_view what) {
  log_(LogLevel::warning,
       fmt::format(
           "closed a connection of node {}: it sent a malformed {}. A program's own transport must deliver "
           "Frame::payload and Frame::rest unchanged, and its own partitioner must give the same results on all nodes",
           to_string(from.node), what));
  parts_.transport.close_link(from.link);
}

void ClusterSession::on_reply(const Peer& peer, Lane lane, Frame frame) {
  if (lane == Lane::request) {
    for (const OperationId again : forwarder_.on_reply(peer, frame))
      requests_.route(again);
  } else if (has_type(frame, wire::MessageType::stream_ack)) {
    streams_.on_ack(peer, frame.payload);
  } else if (peer.cluster == table_.cluster()) {
    read_grants_.on_reply(peer, frame);
  }
}

void ClusterSession::on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) {
  forwarder_.note_failed_connection(peer.node);
  lane == Lane::request ? forwarder_.on_broken(connection, reason) : streams_.on_broken(peer.node);
}

void ClusterSession::before_unlock(PartitionSlot& slot, ReplicaActions& effects) {
  if (effects.recalls) read_grants_.recall(slot, effects);
  if (effects.ack) streams_.send_ack(slot.stream_link, *std::exchange(effects.ack, std::nullopt));
  if (effects.opened) slot.as_primary()->expiry().begin_grace(parts_.scheduler.now());
  if (effects.opened || effects.is_due_earlier) {
    expiry_.look_again();
    if (slot.as_primary() != nullptr && slot.as_primary()->has_waiting_reads())
      expiry_.note_waiting_read(slot.replica->partition());
  }
  if (effects.has_garbage) trees_.note_garbage(slot.replica->partition());
  if (effects.has_corrupt_tree && slot.as_primary() != nullptr)
    trees_.note_corrupt(slot.as_primary()->transactions().corrupt_key());
  if (effects.has_ledger_work) ledgers_.note_work(slot.replica->partition());
  if (effects.unblocks) effects.unblocks = !slot.parked.empty();
  if (effects.grown_bytes != 0) evictor_.note_write(slot.replica->partition(), effects.grown_bytes);
  if (!effects.written_keys.empty()) join_source_.add_written_keys(std::exchange(effects.written_keys, {}));
  if (!effects.chunk_asks.empty()) copies_.queue(std::exchange(effects.chunk_asks, {}));
  if (!effects.pieces.empty()) streams_.send_pieces(slot, effects);
}

void ClusterSession::after_unlock(ReplicaActions& effects) {
  if (effects.expired != 0) parts_.metrics.expired += effects.expired;
  if (effects.evicted != 0) parts_.metrics.evicted += effects.evicted;
  if (effects.copied_bytes != 0) parts_.metrics.copied_bytes += effects.copied_bytes;
  if (!effects.writes.empty() || !effects.transactions.empty()) measure_waits(effects);
  evictor_.keep_up();
  if (table_.journal_budget().is_tight()) parts_.host.wake_housekeeping();
  if (!effects.reads.empty())
    effects.reads.size() == 1 ? effects.reads.front().answer() : woken_->answer(effects.reads);
  for (auto& write : effects.writes)
    write.handler(write.outcome.error, write.outcome.result);
  for (auto& transaction : effects.transactions)
    transaction.handler(transaction.outcome.error, std::move(transaction.outcome.result));
  for (auto& done : effects.done)
    done.handler(done.error);
  for (auto& scan : effects.scans)
    scan.handler(std::move(scan.scanned));
  if (effects.has_dropped_patch) {
    log_(LogLevel::error,
         "a transaction has lost its change of one entry, because the copies of that entry differed. Its other changes "
         "are applied. Run `dht verify`, and check the disks and the memory of the members that it names");
  }
  if (effects.doubts != replica::MergeConflicts{}) {
    const base::Lock lock(mutex_);
    doubts_ += effects.doubts;
  }
  if (effects.learner_is_level || effects.has_read_chunk) parts_.host.wake_copies();  // another copy may go on
  if (effects.opened || effects.report_changed) parts_.host.wake_placement();
  if (effects.report_changed) {
    parts_.membership.report_within(Duration::zero());
  } else if (effects.learner_is_level && !copies_.has_more_to_rebalance()) {
    // While more copies of a rebalancing wait, the next regular heartbeat reports the learner soon enough.
    parts_.membership.report_within(kLearnersTogether);
  }
}

void ClusterSession::measure_waits(const ReplicaActions& effects) {
  std::optional<Instant> now;
  const auto add_waits = [&](const auto& answers) {
    for (const auto& answered : answers) {
      if (!answered.waited_since) continue;
      if (!now) now = parts_.scheduler.now();
      parts_.metrics.replication_wait.add(*now - *answered.waited_since);
    }
  };
  add_waits(effects.writes);
  add_waits(effects.transactions);
}

void ClusterSession::rerun(Parked parked) {
  std::size_t routed = 0;
  const auto route_up_to = [&](std::size_t end) {
    while (routed < std::min(end, parked.operations.size()))
      requests_.route(parked.operations[routed++]);
  };
  for (Parked::Request& request : parked.requests) {
    route_up_to(request.earlier_operations);
    peers_.on_request(request.from, {request.type, request.payload}, std::move(request.memory), request.wait);
  }
  route_up_to(parked.operations.size());
}

Instant ClusterSession::tick(Instant now) {
  retry();
  count_missed_time(now);
  streams_.check(now, parts_.view.disk_allowance);
  forwarder_.end_writes_to_down_members(now, parts_.view.excluded);
  journals_.run(now);
  indexes_.run();
  ledgers_.run(now);
  const bool has_more_garbage = trees_.run(now);
  Duration until_expiry = kSweepInterval;
  if (now >= next_expiry_run_) {
    until_expiry = expiry_.run(now);
    next_expiry_run_ = until_expiry == Duration{0} ? now : now + kSweepInterval;
  }
  if (now >= next_sweep_) {
    peers_.expire_parked_requests(now);
    retained_.drop_old_copies(now);
    copies_.watch(now, parts_.view.disk_allowance > Duration{0} || parts_.host.limits_copies(now));
    log_merge_doubts();
    if (const auto news = parts_.memory.news()) log_(news->level, news->line);
    next_sweep_ = now + kSweepInterval;
  }
  if (now >= next_cache_sweep_) {
    table_.sweep_caches();
    next_cache_sweep_ = now + replica::kRecordRetention;
  }
  if (now >= next_parked_check_) {
    table_.forget_parked([this](OperationId id) { return !parts_.operations.visit(id, [](Operation&) {}); });
    next_parked_check_ = now + kIdleInterval;
  }
  const Instant end = table_.now();
  return end + (until_expiry == Duration{0} || has_more_garbage
                    ? std::clamp(end - now, kShortestPause, kHouseInterval)
                    : std::clamp(until_expiry, kSweepInterval, kIdleInterval));
}

/// If this node's clock has stood still with its machine, only a jump of the cluster's time shows the pause.
void ClusterSession::count_missed_time(Instant now) {
  if (parts_.missed_time == nullptr || (!cluster_time_ahead_ && !parts_.membership.may_serve(now))) return;
  const Duration ahead = std::chrono::milliseconds(table_.cluster_time(now).now_ms) - now.since_start;
  const Duration jump = ahead - std::exchange(cluster_time_ahead_, ahead).value_or(ahead);
  if (jump >= base::LoopPulse::kLongStall) *parts_.missed_time = parts_.missed_time->load() + jump;
}

void ClusterSession::retry() {
  follower_.retry_beginnings();
  requests_.retry();
}

bool ClusterSession::has_put_off() const {
  return peers_.has_parked_requests() || streams_.awaits_followers() || !retries_.is_empty() ||
         follower_.has_beginnings() || forwarder_.has_former_members() || indexes_.has_work() || ledgers_.has_work() ||
         trees_.has_work();
}

NodeReport ClusterSession::report() {
  NodeReport report = reporter_.report();
  const MemoryLimit::Report memory = parts_.memory.report();
  report.is_full = memory.is_full;
  report.eviction_ppm = memory.eviction_ppm;
  if (const std::optional<Instant> since = copies_.stalled_since()) {
    const auto stalled_ms = (parts_.scheduler.now() - *since) / std::chrono::milliseconds(1);
    report.symptoms.push_back({Symptom::Kind::stalled_copies, parts_.self, {}, static_cast<std::uint64_t>(stalled_ms)});
  }
  report.copies.given_up = gate_.given_up();
  report.copies.sent_bytes = parts_.metrics.copied_bytes;
  parts_.memory.set_stored_bytes(report.copies.held_bytes + report.copies.incoming_bytes);
  report.usage.space = parts_.memory.space();
  report.write_pressure = parts_.storage.write_pressure();
  report.usage.memory_bytes = parts_.memory.used_bytes() + parts_.storage.cache_bytes();
  report.usage.free_disk_bytes = parts_.storage.free_disk_bytes();
  report.usage.memory_limit_bytes = parts_.memory.max_bytes();
  report.usage.operations_per_s = copies_.operations_per_s();
  report.suspect_for_ms = suspects_.waited_ms();
  report.copies_of = origins_.all();
  return report;
}

std::set<NodeId> ClusterSession::unresponsive_peers(Instant now) {
  std::set<NodeId> peers = streams_.silent_followers();
  forwarder_.add_unresponsive_peers(now, peers);
  return peers;
}

void ClusterSession::log_merge_doubts() {
  replica::MergeConflicts doubts;
  {
    const base::Lock lock(mutex_);
    if (doubts_ == replica::MergeConflicts{} || std::exchange(last_doubts_, doubts_) != doubts_) return;
    doubts = std::exchange(doubts_, {});
    last_doubts_ = {};
  }
  log_(LogLevel::warning,
       fmt::format(
           "a join found values from a wrong clock, so it is not known which of two values is the newer one. For {} "
           "keys the cluster's value was kept, for {} the joining node's",
           doubts.kept, doubts.replaced));
}

void ClusterSession::resume() {
  expiry_.look_again();  // while this node did not serve, it could not look for entries that end
  table_.resume();
}

void ClusterSession::drain(Function<void()> done) {
  table_.step_primaries(std::mem_fn(&PrimaryRole::stop_alone));
  bool is_drained = true;
  table_.for_each_slot([&is_drained](PartitionId, const PartitionSlot& slot) {
    if (slot.has_role(replica::Role::primary)) is_drained &= slot.as_primary()->is_drained() && slot.replica->is_idle();
  });
  if (is_drained) return done();
  drain_timer_ = parts_.scheduler.call_later(
      kDrainInterval, [this, done = std::move(done)]() mutable { drain(std::exchange(done, nullptr)); });
}

void ClusterSession::detach() {
  woken_->close();
  hold_.end();
  table_.detach();
  retained_.drop_followers();
  // This session gets no newer map, which would route parked operations. So put this node's operations on the retry
  // list. Refuse the peers' parked requests: the peers then look for the primary on another node.
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    Parked parked = table_.with_slot(partition, [](PartitionSlot& slot) { return std::exchange(slot.parked, {}); });
    for (const OperationId id : std::exchange(parked.operations, {}))
      retries_.add(id);
    rerun(std::move(parked));
  }
}

void ClusterSession::retire() {
  table_.retire();
  woken_->close();
  hold_.end();
  std::vector<OperationId> waiting = retries_.take();
  std::vector<std::pair<PartitionId, std::unique_ptr<Replica>>> dropped;
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    Parked parked = table_.with_slot(partition, [&](PartitionSlot& slot) {
      if (slot.replica) dropped.emplace_back(partition, table_.give_up(partition, slot));
      return std::exchange(slot.parked, {});
    });
    waiting.insert(waiting.end(), parked.operations.begin(), parked.operations.end());
    rerun({.requests = std::move(parked.requests)});
  }
  for (const OperationId id : waiting)
    parts_.host.route_in_current_session(id);
  // Drop the data last, because no client waits for this.
  for (auto& [partition, replica] : dropped)
    table_.close_and_drop(partition, std::move(replica));
}

}  // namespace dht::node
