#include "node/scrub/scrub_pass.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/accounting/pacer.h"

namespace dht::node {
namespace {

constexpr Duration kFilePoll = std::chrono::milliseconds(50);
/// Failed chunks are repeated this often, half a lease apart, which outlasts a failover.
constexpr int kMostChunkFailures = 6;
/// What a chunk costs besides its entries.
constexpr std::uint64_t kChunkOverheadBytes = 4096;

}  // namespace

ScrubPass::ScrubPass(PartitionTable& table, Storage& storage, Scheduler& strand, const Pace& pace,
                     const ScrubCursor& from, wire::CopyDifferences& differences, std::set<PartitionId>& witnessed,
                     Function<void()> on_end)
    : table_(table),
      storage_(storage),
      strand_(strand),
      pace_(pace),
      differences_(differences),
      witnessed_(witnessed),
      on_end_(std::move(on_end)),
      is_done_(table_.size()) {
  if (from.phase == ScrubCursor::Phase::copies) {
    step_ = first_step_ = static_cast<std::uint32_t>(std::min<std::uint64_t>(from.next, table_.size()));
    std::fill_n(is_done_.begin(), step_, true);
  } else {
    storage_.scrub_files(from.next, pace_.bytes_per_s);
    files_ = storage_.file_scrub();
  }
  timer_ = strand_.call_later({}, [this] { await_files(); });
}

ScrubCursor ScrubPass::cursor() const {
  if (files_.is_running) return {ScrubCursor::Phase::files, files_.cursor};
  // A later process takes all steps before the cursor for done.
  return {ScrubCursor::Phase::copies, compared_ == 0 ? first_step_ : step_};
}

void ScrubPass::add_progress(ScrubStatus& status) const {
  status.is_running = true;
  status.done_bytes = files_.done_bytes + done_bytes_;
  status.total_bytes = std::max(files_.total_bytes + total_bytes_, status.done_bytes);
}

bool ScrubPass::has_skipped_all() const {
  const ClusterMapPtr map = table_.map();
  for (PartitionId at = 0; compared_ == 0 && at < table_.size(); ++at) {
    if (!is_done_[at] && map->partitions[at].primary == table_.self()) return true;
  }
  return false;
}

void ScrubPass::await_files() {
  files_ = storage_.file_scrub();
  if (!files_.is_running) return seek();
  timer_ = strand_.call_later(kFilePoll, [this] { await_files(); });
}

void ScrubPass::seek() {
  const ClusterMapPtr map = table_.map();
  for (; step_ < 2 * table_.size(); ++step_) {
    if (!is_done_[partition()] && map->partitions[partition()].primary == table_.self()) return compare();
  }
  std::exchange(on_end_, nullptr)();
}

void ScrubPass::compare() {
  chunk_began_ = strand_.now();
  awaited_ = std::make_shared<ScrubPass*>(this);
  const auto answer = [&strand = strand_, awaited = std::weak_ptr(awaited_)](replica::ComparedChunk chunk) {
    strand.post([awaited, chunk = std::move(chunk)] {
      if (const auto pass = awaited.lock()) (*pass)->on_compared(chunk);
    });
  };
  Duration timeout{0};
  table_.step_primary(partition(), [&](PrimaryRole& primary, ReplicaActions& effects) {
    if (!primary.takes_joins()) return;
    primary.comparison().begin(from_, pace_.chunk_bytes, answer, effects);
    timeout = 3 * table_.lease();
  });
  timer_ = strand_.call_later(timeout, [this] { on_compared({.error = Errc::not_applied}); });
}

void ScrubPass::on_compared(const replica::ComparedChunk& chunk) {
  awaited_.reset();
  const Duration at_rate = base::time_at_rate(footprint_bytes(chunk.size) + kChunkOverheadBytes, pace_.bytes_per_s);
  const Duration took = std::min(strand_.now() - chunk_began_, table_.lease());
  Duration pause = std::max(at_rate - took, pace_.pause_factor * took);
  if (chunk.error) {
    is_done_[partition()] = chunk.error == Errc::corrupt;
    const bool has_moved = table_.map()->partitions[partition()].primary != table_.self();
    if (chunk.error != Errc::not_applied || has_moved || ++failures_ > kMostChunkFailures) return end_partition(pause);
    pause = table_.lease() / 2;
  } else if (!chunk.differing.empty() && !is_confirming_) {
    is_confirming_ = true;
  } else {
    for (const NodeId backup : chunk.differing)
      found_.emplace(backup, partition());
    fewest_backups_ = std::min(fewest_backups_, chunk.backups);
    is_confirming_ = false;
    failures_ = 0;
    done_bytes_ += chunk.size.bytes;
    from_ = chunk.next;
  }
  if (from_ == kScanEnd) {
    is_done_[partition()] = true;
    ++compared_;
    std::erase_if(differences_, [this](const auto& known) { return known.second == partition(); });
    return end_partition(pause);
  }
  timer_ = strand_.call_later(pause, [this] { compare(); });
}

void ScrubPass::end_partition(Duration pause) {
  if (!found_.empty()) witnessed_.erase(partition());
  if (found_.size() == 1 && fewest_backups_ > 1 && from_ == kScanEnd) witnessed_.insert(partition());
  fewest_backups_ = SIZE_MAX;
  differences_.merge(std::exchange(found_, {}));
  ++step_;
  from_ = 0;
  is_confirming_ = false;
  timer_ = strand_.call_later(pause, [this] { seek(); });
}

}  // namespace dht::node
