#include "replica/primary/stream_sender.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dht::replica {

namespace {

/// Roughly the memory that a piece takes until it is acknowledged.
std::size_t weight(const wire::StreamPiece& piece) {
  constexpr std::size_t kPerPiece = 32;
  // The ranges of the digests in flight are sent whole after a broken connection, so the window limits their number.
  constexpr std::size_t kPerDigest = 128;
  const std::size_t digests = piece.start == wire::PieceKind::digests ? piece.ranges.size() : 0;
  const std::size_t record_bytes = piece.changes.record().value_or("").size();
  return kPerPiece + piece.changes.encoded().size() + record_bytes + digests * kPerDigest;
}

}  // namespace

StreamSender StreamSender::to_learner(PartitionId partition, Epoch primary_term, const LearnerRecord& learner) {
  StreamSender stream(learner.node, {.partition = partition, .term = primary_term, .since = learner.since}, false);
  stream.has_old_copy_ = learner.has_old_copy;
  if (learner.has_old_copy) stream.state_ = State::broken;
  return stream;
}

StreamSender StreamSender::to_backup(PartitionId partition, Epoch primary_term, NodeId backup) {
  StreamSender stream(backup, {.partition = partition, .term = primary_term}, true);
  stream.state_ = State::broken;
  return stream;
}

void StreamSender::promote() noexcept {
  is_backup_ = true;
  is_comparing_ = false;  // a difference that the scrub finds must overwrite nothing
  if (is_interrupted()) state_ = State::broken;
  forget_kept();
}

bool StreamSender::is_level() const noexcept {
  if (!is_copying_) return is_flowing() && acknowledged_ > 0;
  return counted_from_ != 0 && acknowledged_ >= counted_from_;
}

wire::StreamPiece StreamSender::take_up() {
  DHT_ASSERT((is_backup_ || has_old_copy_) && is_broken());
  begin_anew();
  is_copying_ = is_comparing_ = false;
  differing_.clear();
  state_ = State::asked;
  return number({.start = wire::PieceKind::resume});
}

void StreamSender::resume_after(Seq seq) {
  DHT_ASSERT(awaits_position() && seq >= confirmed_);
  state_ = State::flowing;
  confirmed_ = seq;
  acknowledged_ = 1;
  unacknowledged_bytes_ -= unacknowledged_.front().bytes;
  unacknowledged_.pop_front();
}

void StreamSender::begin_copy() {
  begin_anew();
  is_copying_ = true;
  state_ = State::flowing;
}

/// Begins the next attempt of the stream. In this attempt no piece is sent yet.
void StreamSender::begin_anew() {
  ++id_.attempt;
  sent_ = acknowledged_ = 0;
  unacknowledged_.clear();
  unacknowledged_bytes_ = unacknowledged_chunk_bytes_ = 0;
}

void StreamSender::begin_comparison() {
  resume_after(0);
  is_copying_ = is_comparing_ = true;
}

void StreamSender::end_copy() noexcept {
  is_copying_ = true;
  scan_end_ = sent_;
  confirm();
}

wire::StreamPiece StreamSender::next_piece(wire::StreamPiece&& piece) {
  DHT_ASSERT(is_flowing());
  if (collects_keys_) {
    for (const StorageChange& change : piece.changes)
      changed_keys_.emplace(change.key);
  }
  return number(std::move(piece));
}

wire::StreamPiece StreamSender::number(wire::StreamPiece&& piece) {
  piece.stream = id_;
  piece.index = ++sent_;
  unacknowledged_.push_back({piece.seq, weight(piece)});
  unacknowledged_bytes_ += unacknowledged_.back().bytes;
  if (!is_backup_ && is_flowing()) keep(piece);
  return {std::move(piece)};
}

/// The memory for kept pieces is limited by what a new beginning would cost.
void StreamSender::keep(const wire::StreamPiece& piece) {
  constexpr std::uint64_t kLeastKeptBytes = std::uint64_t{1} << 20U;
  constexpr std::uint64_t kMostKeptBytes = std::uint64_t{64} << 20U;
  const std::size_t live_bytes = unacknowledged_bytes_ - unacknowledged_chunk_bytes_ - unacknowledged_.back().bytes;
  if (live_bytes <= std::clamp(chunk_bytes_, kLeastKeptBytes, kMostKeptBytes)) {
    kept_.push_back(piece);
  } else {
    kept_.clear();
  }
}

void StreamSender::forget_kept() noexcept {
  interruption_ = Interruption::none;
  kept_ = {};
}

void StreamSender::end_chunk(ScanCursor next) noexcept {
  DHT_ASSERT(chunk_under_way_ && scan_end_ == 0 && sent_ > 0);
  chunk_under_way_ = false;
  cursor_ = next;
  if (next == kScanEnd) scan_end_ = sent_;
  confirm();
}

void StreamSender::end_digests(ScanCursor next) noexcept {
  DHT_ASSERT(chunk_under_way_);
  chunk_under_way_ = false;
  cursor_ = next;
  last_digests_ = sent_;
}

void StreamSender::note_difference(const wire::ScanRange& range) {
  const bool is_known = std::any_of(differing_.begin(), differing_.end(), [&](const wire::ScanRange& known) {
    return known.from <= range.from && range.from < known.to;
  });
  if (is_comparing_ && !is_known) differing_.push_back(range);
}

void StreamSender::set_all_differences(const std::vector<wire::ScanRange>& ranges) {
  DHT_ASSERT(is_comparing_ && cursor_ == 0);
  differing_.assign(ranges.begin(), ranges.end());
  cursor_ = kScanEnd;
}

void StreamSender::resolve_difference(ScanCursor to) noexcept {
  DHT_ASSERT(chunk_under_way_ && !differing_.empty());
  differing_.front().from = to;
  if (differing_.front().from >= differing_.front().to) differing_.pop_front();
}

bool StreamSender::acknowledge(std::uint64_t index) {
  if (index > sent_) return false;
  Seq reached = confirmed_;
  for (; acknowledged_ < index; ++acknowledged_) {
    reached = unacknowledged_.front().seq;
    if (unacknowledged_.front().is_chunk) unacknowledged_chunk_bytes_ -= unacknowledged_.front().bytes;
    unacknowledged_bytes_ -= unacknowledged_.front().bytes;
    unacknowledged_.pop_front();
  }
  while (!is_backup_ && kept_.size() > unacknowledged_.size())
    kept_.pop_front();
  applied_ = std::max(applied_, reached);
  confirm();
  return true;
}

void StreamSender::confirm() noexcept {
  if (counted_from_ == 0 && scan_end_ != 0 && acknowledged_ >= scan_end_) counted_from_ = sent_;
  if (is_level()) confirmed_ = std::max(confirmed_, applied_);
}

void StreamSender::break_off() {
  if (is_lost() || is_absent()) return;
  if (is_backup_) {
    state_ = State::broken;
    return;
  }
  // Writes wait for a counted learner, and one that has never answered may be out of reach. These get only one probe.
  if (!can_continue() || ((is_counted() || acknowledged_ == 0) && interruption_ == Interruption::probed)) return lose();
  if (std::exchange(interruption_, Interruption::needs_probe) != Interruption::none) return;
  // A lost acknowledgement may have named differing ranges, which the learner does not repeat.
  for (std::size_t i = 0; i < kept_.size(); ++i) {
    if (kept_[i].start == wire::PieceKind::digests)
      differing_.push_back({kept_[i].ranges.front().range.from, kept_[i].ranges.back().range.to});
  }
}

std::optional<wire::StreamPiece> StreamSender::take_probe() {
  if (interruption_ != Interruption::needs_probe) return std::nullopt;
  interruption_ = Interruption::probed;
  if (acknowledged_ == 0 && can_continue()) return kept_.front();  // the learner may not know the stream yet
  return wire::StreamPiece{.stream = id_, .index = acknowledged_};
}

bool StreamSender::is_out_of_patience(Instant now, Duration patience) {
  const bool has_progress = std::exchange(looked_at_, acknowledged_) != acknowledged_;
  if (is_lost() || !is_waiting()) {
    waits_since_.reset();
    return false;
  }
  if (has_progress || !waits_since_) waits_since_ = now;
  // Wait longer if many bytes are on their way: 64 MiB take half a second at 1 Gbit/s.
  constexpr std::size_t kBytesPerPatience = 16 * 1024 * 1024;
  return now - *waits_since_ >= patience * (1 + unacknowledged_bytes_ / kBytesPerPatience);
}

}  // namespace dht::replica
