#include "node/join/join_upload.h"

#include <algorithm>

#include <fmt/format.h>

#include <dht/error.h>
#include <dht/text.h>

#include "base/assert.h"
#include "base/random_id.h"
#include "model/tree/head.h"
#include "model/tree/paging.h"

namespace dht::node {
namespace {

constexpr std::size_t kChunkBytes = 64 * 1024;
constexpr std::size_t kWindowBytes = 4 * 1024 * 1024;
/// When at most this many written keys are left, they can be copied in a pause that clients do not notice.
constexpr std::size_t kFewKeys = 64;
/// The most rounds. There must be a limit, because clients may write faster than this node copies.
constexpr int kMaxRounds = 8;
constexpr Duration kDrainPoll = std::chrono::milliseconds(1);

wire::MergeMode mode_of(JoinConflicts conflicts) noexcept {
  return conflicts == JoinConflicts::refuse ? wire::MergeMode::check : wire::MergeMode::newer_wins;
}

bool is_marked_copy(const ScannedEntry& scanned) noexcept { return static_cast<bool>(scanned.entry.copy_of); }

/// True if `clock` is implausible, and the primary may be of release 0.8.0. Later releases ignore such a clock.
bool may_spread_wrong_clock(const ClusterMap& map, PartitionId partition, Version clock, std::uint64_t now_ms) {
  if (map.least_protocol >= kAutomaticMinimumProtocol) return false;
  base::HybridClock of_primary;
  of_primary.raise_floor(map.partitions[partition].floor);
  return of_primary.wrong_versions(now_ms).contains(clock);
}

}  // namespace

JoinUpload::JoinUpload(Scheduler& scheduler, OperationTable& operations, ClusterSession& own, ClusterSession& target,
                       const JoinCopyOptions& options, Duration step_timeout)
    : attempt_(base::random_id<NodeId>(scheduler)),
      scheduler_(scheduler),
      operations_(operations),
      own_(own),
      target_(target),
      options_(options),
      step_timeout_(step_timeout),
      sources_(own.map()->settings.partitions),
      targets_(target.map()->settings.partitions),
      alive_(std::make_shared<JoinUpload*>(this)) {}

JoinUpload::~JoinUpload() { own_.join_source().note_written_keys(false); }

void JoinUpload::start(StatusHandler ready) {
  handler_ = std::move(ready);
  if (options_.precondition != JoinPrecondition::none) {
    phase_ = Phase::rounds;
    return end({});
  }
  // Written keys are noted from the beginning, because the check may miss them. Read the versions first, then note
  // written keys. In the other order, a key written in between would look old to the scan. If a client then erased this
  // key, the target would keep it.
  for (PartitionId source = 0; source < sources_.size(); ++source)
    sources_[source].at_beginning = own_.join_source().last_version(source);
  own_.join_source().note_written_keys(true);
  options_.conflicts == JoinConflicts::refuse ? scan_on() : begin_copy();
}

void JoinUpload::begin_copy() {
  phase_ = Phase::scanning;
  next_source_ = 0;
  scan_on();
}

void JoinUpload::scan_on() {
  if (!is_scanning() || scan_under_way_ || bytes_under_way_ >= kWindowBytes) return;
  if (next_source_ == sources_.size()) return next_step();
  const PartitionId source = next_source_;
  if (cursor_ == 0) sources_[source].at_start = own_.join_source().last_version(source);
  scan_under_way_ = true;
  own_.join_source().scan(source, cursor_, kChunkBytes, phase_ == Phase::verifying ? 0 : most_tree_bytes(),
                          [alive = std::weak_ptr(alive_), source](StorageScanResult scanned) {
                            if (const auto copy = alive.lock())
                              (*copy)->on_scanned(source, scanned.error, std::move(scanned.chunk));
                          });
}

void JoinUpload::on_scanned(PartitionId source, std::error_code error, ScanChunk chunk) {
  scan_under_way_ = false;
  if (!is_scanning()) return;
  if (error) return fail(error);
  const bool is_check = phase_ == Phase::checking;
  cursor_ = chunk.next;
  if (cursor_ == kScanEnd) {
    cursor_ = 0;
    ++next_source_;
    sources_[source].scanned = phase_ == Phase::scanning;
  }
  if (phase_ == Phase::verifying) {
    if (!std::ranges::all_of(chunk.entries, is_marked_copy)) return refuse_used_table();
    return scan_on();
  }
  std::map<PartitionId, Batch> batches;
  for (ScannedEntry& scanned : chunk.entries) {
    if (target_.map()->is_or_was(scanned.entry.copy_of)) continue;
    if (own_.join_source().has_second_mark(scanned.key, scanned.entry.version, target_.cluster())) continue;
    if (base::head_in(scanned.entry) || is_too_new(scanned.entry)) return refuse_tree(scanned.key);
    if (is_check && scanned.entry.copy_of) continue;  // a copy never conflicts
    if (!is_check && scanned.entry.version > sources_[source].at_beginning)
      sent_writes_[scanned.key] = scanned.entry.version;
    Batch& batch = batches[target_.table().partition_of(scanned.key)];
    batch.source = source;
    batch.from_scan = true;
    batch.bytes += scanned.key.size() + scanned.entry.value.size();
    batch.changes.push_back({.kind = StorageChange::Kind::put,
                             .key = std::move(scanned.key),
                             .value = std::move(scanned.entry.value).release(),
                             .version = scanned.entry.version,
                             .copy_of = scanned.entry.copy_of,
                             .expires_at_ms = in_target_time(scanned.entry.expires_at_ms)});
  }
  if (!is_check) sources_[source].unacknowledged += batches.size();
  for (auto& [target, batch] : batches)
    add(target, std::move(batch));
  scan_on();
}

/// The clusters have different times. An entry that has expired in its own cluster must stay so.
std::uint64_t JoinUpload::in_target_time(std::uint64_t expires_at_ms) const noexcept {
  if (expires_at_ms == 0) return 0;
  return std::max<std::uint64_t>(expires_at_ms + static_cast<std::uint64_t>(options_.time_ahead.count()), 1);
}

void JoinUpload::next_step() {
  if (batches_under_way_ > 0 || reads_under_way_ > 0 || drops_under_way_ > 0) return;
  switch (phase_) {
    case Phase::checking:
      return begin_copy();
    case Phase::scanning:
      phase_ = Phase::rounds;
      [[fallthrough]];
    case Phase::rounds:
      if (own_.join_source().written_keys() <= kFewKeys || rounds_ == kMaxRounds) return end({});
      ++rounds_;
      return begin_round();
    case Phase::verifying:
    case Phase::finishing:
      if (own_.join_source().written_keys() > 0) return begin_round();
      phase_ = Phase::raising_clocks;
      if (has_served_) raise_clocks();
      return next_step();
    case Phase::raising_clocks:
      phase_ = Phase::dropping;
      return drop_copies();
    case Phase::dropping:
      phase_ = Phase::done;
      return end({});
    case Phase::done:
      return;
  }
}

void JoinUpload::finish(bool has_served, StatusHandler done) {
  DHT_ASSERT(own_.table().is_paused() && phase_ == Phase::rounds);
  if (!handler_) handler_ = std::move(done);
  has_served_ = has_served;
  if (operations_.has([](const Operation& one) { return one.state == Operation::State::in_replica; })) {
    // Wait for changes that are still running in the storage: their results must be copied, too.
    drain_timer_ = scheduler_.call_later(kDrainPoll, [this] { finish(has_served_, {}); });
    return;
  }
  if (options_.precondition != JoinPrecondition::none) return verify_precondition();
  phase_ = Phase::finishing;
  next_step();
}

void JoinUpload::verify_precondition() {
  phase_ = Phase::verifying;
  if (options_.precondition == JoinPrecondition::only_copies) return scan_on();
  for (PartitionId source = 0; source < sources_.size(); ++source) {
    if (own_.join_source().clock(source) != 0) return refuse_used_table();
  }
  next_step();
}

void JoinUpload::refuse_used_table() {
  phase_ = Phase::done;
  end({Errc::conflict, "clients have written to this node's table, so it joins only on request ('dht join')"});
}

void JoinUpload::begin_round() {
  const JoinSource::WrittenKeys keys = own_.join_source().take_written_keys();
  reads_under_way_ += keys.size();
  for (const auto& [key, written] : keys) {
    // The end of a mere copy must not erase the target's entry: the target ends it by its own time and grace.
    read_written(key, target_.map()->is_or_was(written.ended_copy_of) ? 0 : written.version_before);
  }
}

void JoinUpload::read_written(const std::string& key, Version before) {
  own_.join_source().peek(key, [scheduler = &scheduler_, alive = std::weak_ptr(alive_), key, before](
                                   std::error_code error, std::optional<StoredEntry> entry) {
    scheduler->post([alive, key, before, error, entry = std::move(entry)]() mutable {
      if (const auto copy = alive.lock()) (*copy)->copy_written(key, before, error, std::move(entry));
    });
  });
}

void JoinUpload::copy_written(const std::string& key, Version before, std::error_code error,
                              std::optional<StoredEntry> entry) {
  --reads_under_way_;
  const bool is_large = entry && entry->value.size() > std::max(most_tree_bytes(), own_.table().max_value_bytes());
  if (error == Errc::too_large || error == Errc::incomplete || (is_large && base::Collection::in(entry->value.view())))
    return refuse_tree(key);
  if (error) return fail(error);
  if (entry && is_too_new(*entry)) return refuse_tree(key);
  // The target may have the last version that was sent. If none is noted, it may have `before`, sent by the scan.
  const auto sent = sent_writes_.find(key);
  const Version at_target = sent != sent_writes_.end() ? sent->second : before;
  if (!entry && at_target == 0) return next_step();
  Batch batch{.replaced = at_target};
  wire::Change& change = batch.changes.emplace_back();
  change.key = key;
  change.kind = entry ? StorageChange::Kind::put : StorageChange::Kind::erase;
  change.version = entry ? entry->version : at_target;
  if (entry) {
    sent_writes_[key] = entry->version;
    change.expires_at_ms = in_target_time(entry->expires_at_ms);
    change.value = std::move(entry->value).release();
  } else {
    sent_writes_.erase(key);
  }
  batch.bytes = change.key.size() + change.value.size();
  add(target_.table().partition_of(key), std::move(batch));
}

void JoinUpload::add(PartitionId target, Batch batch) {
  if (phase_ == Phase::done) return;
  ++batches_under_way_;
  bytes_under_way_ += batch.bytes;
  targets_[target].waiting.push_back(std::move(batch));
  if (targets_[target].waiting.size() == 1) send_next(target);
}

void JoinUpload::send_next(PartitionId target) {
  Target& state = targets_[target];
  if (phase_ != Phase::checking) ++state.number;
  request::Merge merge{{.joiner = attempt_,
                        .from = own_.cluster(),
                        .number = state.number,
                        .changes = state.waiting.front().changes,
                        .by = target_.map()->revision,
                        .mode = mode_of(options_.conflicts),
                        .replaced = state.waiting.front().replaced}};
  submit(std::move(merge), target, [this, target](std::error_code error) { on_batch_done(target, error); });
}

template <typename Kind>
void JoinUpload::submit(Kind request, PartitionId target, std::function<void(std::error_code)> done) {
  const auto on_done = [scheduler = &scheduler_, alive = std::weak_ptr(alive_), done](std::error_code error, auto) {
    scheduler->post([alive, done, error] {
      if (alive.lock()) done(error);
    });
  };
  target_.requests().begin(
      make_operation(std::move(request), on_done, operations_.next_id(), scheduler_.now() + step_timeout_, target));
}

/// A primary's share of the room is renewed with each heartbeat, so a refusal need not be final.
bool JoinUpload::waits_for_room(PartitionId target) {
  const Duration lease = target_.table().lease();
  if (!refused_since_) refused_since_ = scheduler_.now();
  if (scheduler_.now() - *refused_since_ >= 2 * lease) return false;
  refused_.push_back(target);
  if (refused_.size() > 1) return true;
  room_timer_ = scheduler_.call_later(lease / 4, [this] {
    for (const PartitionId refused : std::exchange(refused_, {})) {
      if (!targets_[refused].is_checking()) --targets_[refused].number;
      if (phase_ != Phase::done) send_next(refused);
    }
  });
  return true;
}

void JoinUpload::on_batch_done(PartitionId target, std::error_code error) {
  if (error == Errc::out_of_memory && waits_for_room(target)) return;
  if (error == Errc::conflict) return refuse(targets_[target].waiting.front());
  if (error) return fail(error);
  refused_since_.reset();
  Target& state = targets_[target];
  const Batch batch = std::move(state.waiting.front());
  state.waiting.pop_front();
  --batches_under_way_;
  bytes_under_way_ -= batch.bytes;
  if (!state.is_checking()) note_acknowledged(batch);
  if (phase_ == Phase::done) return;
  if (!state.waiting.empty()) send_next(target);
  if (is_scanning()) {
    scan_on();
  } else {
    next_step();
  }
}

void JoinUpload::note_acknowledged(const Batch& batch) {
  if (!batch.from_scan) {
    for (const wire::Change& change : batch.changes) {
      if (change.kind == StorageChange::Kind::put) {
        acknowledged_writes_[change.key] = change.version;
      } else {
        acknowledged_writes_.erase(change.key);
      }
    }
    return;
  }
  Source& source = sources_[batch.source];
  for (const wire::Change& change : batch.changes) {
    if (change.version > source.at_beginning) acknowledged_writes_[change.key] = change.version;
  }
  --source.unacknowledged;
  if (source.is_complete()) {
    source.acknowledged = {};
    return;
  }
  for (const wire::Change& change : batch.changes)
    source.acknowledged.push_back({change.key, change.version, change.copy_of});
}

void JoinUpload::raise_clocks() {
  std::vector<Version> clocks(sources_.size());
  for (PartitionId source = 0; source < sources_.size(); ++source)
    clocks[source] = own_.join_source().clock(source);
  // With another number of partitions, a partition of the target may get keys from any of this table.
  if (clocks.size() != targets_.size()) clocks = std::vector<Version>(targets_.size(), std::ranges::max(clocks));
  const std::uint64_t now_ms = in_target_time(own_.table().cluster_time(scheduler_.now()).now_ms);
  for (PartitionId target = 0; target < targets_.size(); ++target) {
    if (clocks[target] == 0 || may_spread_wrong_clock(*target_.map(), target, clocks[target], now_ms)) continue;
    Batch batch;
    batch.changes.push_back(
        {.kind = StorageChange::Kind::erase, .key = std::string(wire::kMergeClockKey), .version = clocks[target]});
    add(target, std::move(batch));
  }
}

void JoinUpload::drop_copies() {
  if (!options_.drop_copies) return next_step();
  drops_under_way_ = targets_.size();
  for (PartitionId target = 0; target < targets_.size(); ++target) {
    submit(request::DropCopies{own_.cluster()}, target, [this](std::error_code error) {
      if (error) return fail(error);
      --drops_under_way_;
      next_step();
    });
  }
}

void JoinUpload::undo(Function<void()> done) {
  phase_ = Phase::done;
  undone_ = std::move(done);
  own_.origins().add(target_.cluster());
  for (const auto& [key, version] : acknowledged_writes_)
    own_.join_source().mark_copy(key, version, {}, target_.cluster());
  for (const Source& source : sources_) {
    for (const Acknowledged& entry : source.acknowledged)
      own_.join_source().mark_copy(entry.key, entry.version, entry.copy_of, target_.cluster());
  }
  mark_next(0, 0);
}

void JoinUpload::mark_next(PartitionId source, ScanCursor from) {
  while (source < sources_.size() && !sources_[source].is_complete())
    ++source;
  if (source == sources_.size()) {
    scheduler_.post(std::move(undone_));
    return;
  }
  auto on_chunk = [alive = std::weak_ptr(alive_), source](const StorageScanResult& scanned) {
    if (const auto copy = alive.lock()) (*copy)->mark_scanned(source, scanned);
  };
  own_.join_source().scan(source, from, kChunkBytes, 0, std::move(on_chunk));
}

void JoinUpload::mark_scanned(PartitionId source, const StorageScanResult& scanned) {
  for (const ScannedEntry& entry : scanned.chunk.entries) {
    if (entry.entry.version > sources_[source].at_start) continue;
    own_.join_source().mark_copy(entry.key, entry.entry.version, entry.entry.copy_of, target_.cluster());
  }
  const bool at_end = scanned.error || scanned.chunk.next == kScanEnd;
  mark_next(at_end ? source + 1 : source, at_end ? 0 : scanned.chunk.next);
}

void JoinUpload::refuse(const Batch& conflicting) {
  if (phase_ == Phase::done) return;
  const bool has_copied = std::exchange(phase_, Phase::done) != Phase::checking;
  constexpr std::size_t kMostNamed = 5;
  constexpr std::size_t kShownKeyBytes = 200;
  std::string keys = conflicting.changes.size() == 1 ? "the key" : "at least one key, among";
  for (std::size_t i = 0; i < std::min(conflicting.changes.size(), kMostNamed); ++i)
    keys += fmt::format(" \"{}\"", escape_as_text(conflicting.changes[i].key.substr(0, kShownKeyBytes), "\""));
  if (conflicting.changes.size() > kMostNamed) keys += " and others";
  end({Errc::conflict,
       fmt::format("this node and the cluster have different values for {}. {}Delete the wrong entries, or start this "
                   "node empty. To keep the newer value of each key, repeat the request with force=true (dht: --force; "
                   "C++: JoinGoal::one_peer_by_force)",
                   keys, has_copied ? "A client wrote during the join, so other entries were copied already. " : "")});
}

/// Pages are never merged, because both sides may have edited a kept copy. So a tree goes in its flat form.
std::size_t JoinUpload::most_tree_bytes() const noexcept {
  return target_.table().shares_keys() ? base::most_loaded_bytes(own_.table().max_value_bytes()) : 0;
}

/// A member of release 0.8.0 would take a sequence for a string.
bool JoinUpload::is_too_new(const StoredEntry& entry) const noexcept {
  return !target_.table().shares_keys() && base::is_sequence(type_of(entry.value.view()));
}

void JoinUpload::refuse_tree(const std::string& key) {
  if (std::exchange(phase_, Phase::done) == Phase::done) return;
  const std::string cause =
      most_tree_bytes() == 0
          ? "needs protocol version 7, which the cluster lacks. Raise it with 'dht raise-protocol', and join again"
          : fmt::format(
                "is incomplete, or larger than the {} MiB that a join takes. Save it with 'dht export', delete "
                "it, join again, and then use 'dht import'",
                most_tree_bytes() >> 20U);
  end({Errc::conflict, fmt::format("this node's collection \"{}\" {}", escape_as_text(key, "\""), cause)});
}

void JoinUpload::fail(std::error_code error) {
  if (phase_ == Phase::done) return;
  phase_ = Phase::done;
  if (error == Errc::out_of_memory) {
    return end({error,
                "the cluster has no room for all entries of this node, and may now refuse puts. Give its full members "
                "more room, or delete entries, and join again"});
  }
  end({error, fmt::format("copying this node's entries into the cluster failed ({})", error.message())});
}

void JoinUpload::end(Status status) {
  if (handler_) std::exchange(handler_, nullptr)(std::move(status));
}

}  // namespace dht::node
