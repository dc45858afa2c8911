#include <algorithm>
#include <list>
#include <map>
#include <random>
#include <set>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/error.h>
#include <dht/storage_decorator.h>
#include <dht/testing/simulated_disk.h>

#include "base/assert.h"
#include "checked_storage.h"
#include "disk_log.h"
#include "disk_partition.h"
#include "late_calls.h"
#include "simulated_syncer.h"

namespace dht::testing {
namespace {

/// With group commit, about one call in this many writes the open batch: the batch is full, or a read misses the cache.
constexpr std::uint64_t kCallsPerEarlyWrite = 4;

}  // namespace

struct SimulatedDisk::Contents {
  struct Delay {
    DiskCalls calls = DiskCalls::syncs;
    Duration extra{0};
    bool hangs = false;
  };

  Contents(std::uint64_t seed, const DiskStorage& storage) : random(seed), checked(storage) {}

  std::uint64_t draw(std::uint64_t most) { return random() % (most + 1); }
  Partition& at(const StoredPartitionId& name) {
    auto& place = partitions[name];
    if (!place) place = std::make_unique<Partition>();
    return *place;
  }
  void sync_batches(storage::BatchNumber batch) {
    for (const StoredPartitionId& name : log.sync(batch)) {
      Partition& partition = at(name);
      partition.sync(partition.position() - partition.unsynced() + 1);
    }
  }
  void lose_unsynced() {
    if (log.newest() != 0) {
      for (const StoredPartitionId& name : log.lose_tail(random()))
        at(name).undo(1);
      return;
    }
    for (auto& [name, partition] : partitions)
      partition->undo(draw(partition->unsynced()));
  }
  /// Makes everything durable, and forgets empty partitions.
  void settle() {
    log = {};
    fails_next_sync = false;
    for (auto& [name, partition] : partitions) {
      partition->sync(partition->position());
      partition->lose_staged(random);
    }
    std::erase_if(partitions, [](const auto& item) { return item.second->is_empty(); });
  }

  std::mt19937_64 random;
  CheckedStorage checked;
  std::map<StoredPartitionId, std::unique_ptr<Partition>> partitions;
  std::uint64_t use = 0;  ///< grows with each open and crash; older storages then do nothing
  Delay delay{};
  std::vector<LateCalls*> hanging;  ///< the calls of the open partitions that wait for `resume`
  DiskLog log{};                    ///< empty without group commit
  bool fails_next_sync = false;
  std::uint64_t premature_syncs = 0;
  /// What a copy of the disk has besides the partitions.
  struct Marks {
    std::map<StoredPartitionId, std::set<std::string, std::less<>>> flipped{};
    bool is_damage_known = false;
    bool skips_syncs = false;  ///< a process that skips syncs has the disk open
    bool may_have_lost_writes = false;
    bool is_open = false;
    bool stopped_uncleanly = false;
    bool is_set_aside = false;
    ReplacementStatus replacement{.keeps_origin = true};
    std::uint64_t kept_bytes = 0;  ///< the part of the old files that is from earlier replacements
  } marks;
};

/// The storage of one process.
class SimulatedDisk::Opened final : public Storage, private SimulatedSyncer::Device {
 public:
  Opened(std::shared_ptr<Contents> contents, Scheduler& scheduler, const DiskTimes& times)
      : contents_(std::move(contents)),
        scheduler_(scheduler),
        times_(times),
        use_(contents_->use),
        flushes_(scheduler),
        syncer_(contents_->log, *this, scheduler) {
    for (const auto& [name, partition] : contents_->partitions)
      stored_.push_back(name);
  }
  ~Opened() override {
    DHT_ASSERT(open_.empty());
    if (is_in_use() && !failure_) contents_->marks.skips_syncs = contents_->marks.is_open = false;
    if (is_in_use()) contents_->checked.close();
    std::erase(contents_->hanging, &flushes_);
  }

  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& partition, const PartitionOptions& options) override;
  bool is_durable() const noexcept override { return true; }
  bool syncs_answers() const noexcept override { return times().syncs_answers; }
  std::vector<StoredPartitionId> stored() const override { return stored_; }
  void scrub_files(std::uint64_t /*cursor*/, std::uint64_t bytes_per_s) override {
    std::uint64_t bytes = 0;
    for (const auto& [name, partition] : contents_->partitions)
      bytes += partition->statistics().bytes;
    scrub_ = {.is_running = true, .total_bytes = bytes};
    scrub_timer_ = scheduler_.call_later(std::chrono::milliseconds(bytes * 1000 / bytes_per_s), [this, bytes] {
      if (is_in_use() && !contents_->marks.flipped.empty()) contents_->marks.is_damage_known = true;
      scrub_ = {.done_bytes = bytes, .total_bytes = bytes};
    });
  }
  FileScrub file_scrub() const override { return scrub_; }
  std::string damage() const override { return contents_->marks.is_damage_known ? "a bit has flipped" : ""; }
  bool may_have_lost_writes() const noexcept override { return contents_->marks.may_have_lost_writes; }
  void note_copies_compared() override {
    if (is_in_use()) contents_->marks.may_have_lost_writes = contents_->marks.stopped_uncleanly = false;
  }
  bool stopped_uncleanly() const noexcept override { return contents_->marks.stopped_uncleanly; }
  ReplacementStatus replacement() const noexcept override { return contents_->marks.replacement; }
  void note_origin(const DataOrigin& origin) noexcept override {
    if (is_in_use()) contents_->marks.replacement.origin = origin;
  }
  void remove_old_files() noexcept override {
    if (!is_in_use()) return;
    contents_->marks.replacement.has_old_files = false;
    contents_->marks.replacement.old_bytes = contents_->marks.kept_bytes;
  }
  std::error_code request_set_aside() noexcept override {
    if (is_in_use()) contents_->marks.is_set_aside = true;
    return {};
  }
  void on_failure(Function<void(std::string)> handler) override {
    on_failure_ = std::move(handler);
    if (failure_) report_failure();
  }

  std::error_code failure() const noexcept { return failure_; }
  SimulatedSyncer& syncer() noexcept { return syncer_; }
  bool is_in_use() const noexcept override { return contents_->use == use_; }
  Contents& contents() noexcept { return *contents_; }
  std::set<StoredPartitionId>& open_ones() noexcept { return open_; }
  const DiskTimes& times() const noexcept { return times_; }
  Scheduler& scheduler() noexcept { return scheduler_; }
  /// Gives the result after `time` (zero: inline) and the delay of a fault, but never after the disk has crashed or was
  /// opened again.
  template <typename Result>
  std::optional<Result> after(Duration time, bool is_sync, Function<Result()> result, Function<void(Result)> later,
                              LateCalls& calls) {
    if (!is_in_use()) return std::nullopt;
    const Contents::Delay delay = contents_->delay.calls != (is_sync ? DiskCalls::reads : DiskCalls::syncs)
                                      ? contents_->delay
                                      : Contents::Delay{};
    if (!delay.hangs && time + delay.extra == Duration{0}) return result();
    Function<void()> answer = [this, result = std::move(result), later = std::move(later)]() mutable {
      if (is_in_use()) later(result());
    };
    if (delay.hangs) {
      calls.hold(std::move(answer));
      contents_->hanging.push_back(&calls);
    } else {
      calls.answer_after(time + delay.extra, std::move(answer));
    }
    return std::nullopt;
  }

 private:
  void flush(storage::BatchNumber batch, storage::SyncQueue::Done done) override {
    Function<std::error_code()> outcome = [this, batch] {
      contents_->fails_next_sync ? fail() : contents_->sync_batches(batch);
      return failure_;
    };
    const Duration time = std::max(Duration{1}, flushes_.draw(times_.sync_min, times_.sync_max));
    after(time, /*is_sync=*/true, std::move(outcome), std::move(done), flushes_);
  }
  void fail() {
    failure_ = std::make_error_code(std::errc::io_error);
    contents_->lose_unsynced();
    flushes_.answer_after(Duration{0}, [this] { report_failure(); });
  }
  void report_failure() {
    if (on_failure_ && is_in_use()) std::exchange(on_failure_, nullptr)("the simulated disk cannot sync its log");
  }

  std::shared_ptr<Contents> contents_;
  Scheduler& scheduler_;
  const DiskTimes times_;
  const std::uint64_t use_;
  std::vector<StoredPartitionId> stored_;
  std::set<StoredPartitionId> open_;
  std::error_code failure_;
  Function<void(std::string)> on_failure_;
  LateCalls flushes_;
  SimulatedSyncer syncer_;
  FileScrub scrub_;
  std::unique_ptr<Scheduler::Timer> scrub_timer_;
};

class SimulatedDisk::Unreadable final : public StorageDecorator {
 public:
  explicit Unreadable(std::shared_ptr<Contents> contents)
      : StorageDecorator(make_memory_storage()), contents_(std::move(contents)) {}

  std::string damage() const override { return "the log cannot be read"; }
  ReplacementStatus replacement() const noexcept override { return contents_->marks.replacement; }
  std::error_code request_set_aside() noexcept override {
    contents_->marks.is_set_aside = true;
    return {};
  }

 private:
  std::shared_ptr<Contents> contents_;
};

/// A call takes effect when it is made; only its answer comes later.
class SimulatedDisk::OpenedPartition final : public PartitionStorage {
 public:
  OpenedPartition(Opened& owner, const StoredPartitionId& name, const PartitionOptions& options)
      : owner_(owner), name_(name), calls_(owner.scheduler()) {
    content().set_scan_seed(options.scan_seed);
    const bool is_new = owner_.open_ones().insert(name_).second;
    DHT_ASSERT(is_new);
    if (is_checked()) checked().open_partition(name_, options);
    if (content().unsynced() != 0) last_batch_ = owner_.contents().log.newest();
  }
  ~OpenedPartition() override {
    if (is_checked()) checked().close_partition(name_);
    owner_.open_ones().erase(name_);
    std::erase(owner_.contents().hanging, &calls_);
  }

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
    if (writes_early()) write_own_changes();
    if (meets_damage(key)) return answer<StorageReadResult>({.error = Errc::corrupt}, std::move(later));
    if (is_checked()) checked().get(name_, key);
    return answer<StorageReadResult>({.entry = content().get(key)}, std::move(later));
  }
  std::optional<StorageReadResult> get_from_memory(std::string_view key) override {
    if (!owner_.is_in_use() || owner_.failure()) return std::nullopt;
    if (meets_damage(key)) return StorageReadResult{.error = Errc::corrupt};
    if (is_checked()) checked().get(name_, key);
    return StorageReadResult{.entry = content().get(key)};
  }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override {
    if (!owner_.is_in_use()) return std::nullopt;
    if (owner_.failure()) return StorageWriteResult{owner_.failure()};
    const StorageWriteResult written = staged_state_ ? content().stage(changes) : content().apply(changes, state);
    if (written.error) return written;
    if (staged_state_) staged_state_ = state;
    if (is_checked()) checked().apply(name_, changes, state);
    add_to_batch();
    if (!std::exchange(expects_chunk_, false) || changes.empty()) return answer(written, std::move(later));
    // No sync paces a staged copy, so each chunk takes as long as one.
    return after_sync_time([] { return StorageWriteResult{}; }, std::move(later));
  }
  std::optional<StorageWriteResult> sync(SyncPurpose purpose, StorageWriteHandler later) override {
    if (owner_.failure()) return StorageWriteResult{owner_.failure()};
    if (staged_state_ && owner_.is_in_use()) {
      content().apply({}, *std::exchange(staged_state_, std::nullopt));
      add_to_batch();
    }
    if (purpose == SyncPurpose::answer && !owner_.times().syncs_answers) return StorageWriteResult{};
    if (is_checked()) checked().sync(name_, purpose);
    if (owner_.times().group_commit) return sync_batch(std::move(later));
    Function<StorageWriteResult()> settle = [this, position = content().position()] {
      content().sync(position);
      return StorageWriteResult{};
    };
    return after_sync_time(std::move(settle), std::move(later));
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
    write_own_changes();
    StorageScanResult result{.chunk = content().scan(from, max_bytes)};
    if (is_checked()) checked().scan(name_, from, max_bytes, result.chunk);
    std::vector<ScannedEntry>& entries = result.chunk.entries;
    const auto hole = std::ranges::find_if(entries, [this](const ScannedEntry& one) { return meets_damage(one.key); });
    if (hole != entries.end()) {
      result.error = Errc::corrupt;
      result.chunk.next = hole->at + 1;
      entries.erase(hole, entries.end());
    }
    return answer(std::move(result), std::move(later));
  }
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler later) override {
    write_own_changes();
    StorageScanResult result{.chunk = content().scan_expired(up_to_ms, most)};
    if (is_checked()) checked().scan_expired(name_, up_to_ms, most, result.chunk);
    return answer(std::move(result), std::move(later));
  }
  std::uint64_t next_expiry_ms() const noexcept override { return content().next_expiry_ms(); }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override {
    if (!owner_.is_in_use()) return std::nullopt;
    if (owner_.failure()) return StorageWriteResult{owner_.failure()};
    const StorageWriteResult dropped = content().drop();
    staged_state_.reset();
    if (is_checked()) checked().drop(name_);
    owner_.contents().marks.flipped.erase(name_);
    add_to_batch();
    return answer<StorageWriteResult>(dropped, std::move(later));
  }
  StorageStatistics statistics() const override { return content().statistics(); }
  bool is_durable() const noexcept override { return true; }
  std::string state() const override { return staged_state_.value_or(content().state()); }
  /// Stages every other partition, so that a run has both kinds of copies. A DiskStorage gets no hint.
  bool expect_chunk() noexcept override {
    if (!staged_state_ && name_.partition % 2 == 0 && !checked().is_open() && statistics().entries == 0)
      staged_state_ = content().state();
    expects_chunk_ = staged_state_.has_value();
    return expects_chunk_;
  }

 private:
  Partition& content() const { return owner_.contents().at(name_); }
  CheckedStorage& checked() const { return owner_.contents().checked; }
  bool is_checked() const { return checked().is_open() && owner_.is_in_use() && !owner_.failure(); }
  bool meets_damage(std::string_view key) {
    Contents::Marks& marks = owner_.contents().marks;
    const auto found = marks.flipped.find(name_);
    if (found == marks.flipped.end() || !found->second.contains(key)) return false;
    return marks.is_damage_known = true;
  }
  bool writes_early() { return owner_.times().group_commit && owner_.contents().draw(kCallsPerEarlyWrite - 1) == 0; }
  void write_own_changes() {
    if (owner_.is_in_use() && !owner_.syncer().is_written(last_batch_)) owner_.syncer().write_batch();
  }
  void add_to_batch() {
    if (!owner_.times().group_commit) return;
    last_batch_ = owner_.contents().log.add(name_);
    if (!owner_.times().syncs_answers || writes_early()) write_own_changes();
  }
  std::optional<StorageWriteResult> after_sync_time(Function<StorageWriteResult()> result, StorageWriteHandler later) {
    const Duration time = calls_.draw(owner_.times().sync_min, owner_.times().sync_max);
    return owner_.after(time, /*is_sync=*/true, std::move(result), std::move(later), calls_);
  }
  std::optional<StorageWriteResult> sync_batch(StorageWriteHandler later) {
    if (!owner_.is_in_use()) return std::nullopt;
    if (owner_.syncer().is_synced(last_batch_)) return end_sync(last_batch_, {});
    const auto handler = syncs_.insert(syncs_.end(), std::move(later));
    owner_.syncer().submit(
        last_batch_, [this, handler, batch = last_batch_, alive = std::weak_ptr(lifetime_)](std::error_code error) {
          if (alive.expired()) return;
          // In a task of its own, because the handler may destroy the storage.
          calls_.answer_after(Duration{0}, [this, handler, result = end_sync(batch, error)] {
            StorageWriteHandler done = std::move(*handler);
            syncs_.erase(handler);
            if (owner_.is_in_use()) done(result);
          });
        });
    return std::nullopt;
  }
  StorageWriteResult end_sync(storage::BatchNumber batch, std::error_code error) {
    if (!error && batch > owner_.contents().log.durable()) ++owner_.contents().premature_syncs;
    return {error};
  }
  template <typename Result>
  std::optional<Result> answer(Result result, Function<void(Result)> later) {
    if (owner_.failure()) return Result{.error = owner_.failure()};
    const Duration time = calls_.draw(owner_.times().call_min, owner_.times().call_max);
    Function<Result()> given = [result = std::move(result)]() mutable { return std::move(result); };
    return owner_.after(time, /*is_sync=*/false, std::move(given), std::move(later), calls_);
  }

  Opened& owner_;
  const StoredPartitionId name_;
  LateCalls calls_;
  std::list<StorageWriteHandler> syncs_;     ///< of the requests that wait for the syncer
  storage::BatchNumber last_batch_ = 0;      ///< no later batch has a change of this partition
  std::optional<std::string> staged_state_;  ///< the newest state, while a copy is staged
  bool expects_chunk_ = false;
  std::shared_ptr<void> lifetime_ = std::make_shared<bool>();
};

std::unique_ptr<PartitionStorage> SimulatedDisk::Opened::open(const StoredPartitionId& partition,
                                                              const PartitionOptions& options) {
  return std::make_unique<OpenedPartition>(*this, partition, options);
}

SimulatedDisk::SimulatedDisk(std::uint64_t seed) : SimulatedDisk(seed, {}) {}
SimulatedDisk::SimulatedDisk(std::uint64_t seed, const DiskStorage& storage)
    : contents_(std::make_shared<Contents>(seed, storage)) {}
SimulatedDisk::~SimulatedDisk() = default;

std::unique_ptr<Storage> SimulatedDisk::open(Scheduler& scheduler, const DiskTimes& times) {
  if (is_set_aside()) {
    const ReplacementStatus before = replacement();
    std::uint64_t old_bytes = before.old_bytes;
    for (const auto& [name, partition] : contents_->partitions)
      old_bytes += footprint_bytes(partition->statistics());
    wipe();
    contents_->marks.kept_bytes = before.old_bytes;
    contents_->marks.replacement = {.is_allowed = true,
                                    .has_old_files = true,
                                    .last_wall_ms = scheduler.wall_ms(),
                                    .keeps_origin = true,
                                    .old_origin = before.origin,
                                    .old_bytes = old_bytes};
  }
  contents_->settle();
  ++contents_->use;
  if (replacement().is_unreadable) return std::make_unique<Unreadable>(contents_);
  if (std::exchange(contents_->marks.is_open, true)) contents_->marks.stopped_uncleanly = true;
  if (std::exchange(contents_->marks.skips_syncs, !times.syncs_answers)) contents_->marks.may_have_lost_writes = true;
  contents_->checked.open(contents_->partitions);
  return std::make_unique<Opened>(contents_, scheduler, times);
}

void SimulatedDisk::crash() {
  contents_->checked.crash();
  ++contents_->use;
  contents_->lose_unsynced();
  contents_->settle();
}

void SimulatedDisk::slow_down(Duration extra, DiskCalls calls) { contents_->delay = {.calls = calls, .extra = extra}; }

void SimulatedDisk::hang(DiskCalls calls) { contents_->delay = {.calls = calls, .hangs = true}; }

void SimulatedDisk::fail_next_sync() { contents_->fails_next_sync = true; }

void SimulatedDisk::resume() {
  contents_->fails_next_sync = false;
  contents_->delay = {};
  for (LateCalls* const calls : std::exchange(contents_->hanging, {}))
    calls->release();
}

void SimulatedDisk::wipe() {
  contents_->checked.wipe();
  contents_->partitions.clear();
  contents_->marks = {};
  contents_->log.wipe();
}

void SimulatedDisk::flip_bit(const StoredPartitionId& partition, const std::string& key) {
  contents_->marks.flipped[partition].insert(key);
}

bool SimulatedDisk::has_flipped_bit(const StoredPartitionId& partition) const {
  return contents_->marks.flipped.contains(partition);
}

void SimulatedDisk::allow_replacement() { contents_->marks.replacement.is_allowed = true; }

void SimulatedDisk::make_unreadable() {
  allow_replacement();
  contents_->marks.replacement.is_unreadable = true;
}

ReplacementStatus SimulatedDisk::replacement() const noexcept { return contents_->marks.replacement; }

bool SimulatedDisk::is_set_aside() const noexcept { return contents_->marks.is_set_aside; }

void SimulatedDisk::copy_from(const SimulatedDisk& source) {
  contents_->partitions.clear();
  for (const auto& [name, partition] : source.contents_->partitions)
    contents_->partitions.emplace(name, std::make_unique<Partition>(*partition));
  contents_->marks = source.contents_->marks;
  contents_->log = source.contents_->log;
  crash();
}

std::map<std::pair<ClusterId, PartitionId>, SimulatedDisk::Entries> SimulatedDisk::entries() const {
  std::map<std::pair<ClusterId, PartitionId>, Entries> all;
  for (const auto& [name, partition] : contents_->partitions)
    all.emplace(std::pair(name.cluster, name.partition), partition->by_key());
  return all;
}

std::string SimulatedDisk::synced_state(const StoredPartitionId& of) const {
  const auto found = contents_->partitions.find(of);
  return found == contents_->partitions.end() ? std::string() : found->second->synced_state();
}

std::uint64_t SimulatedDisk::premature_syncs() const noexcept { return contents_->premature_syncs; }

bool SimulatedDisk::is_empty() const {
  return std::ranges::all_of(contents_->partitions, [](const auto& item) { return item.second->is_empty(); });
}

}  // namespace dht::testing
