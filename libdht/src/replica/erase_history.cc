#include "replica/erase_history.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

namespace dht::replica {
namespace {

constexpr unsigned kMarkSeqBits = 47;
constexpr Version kMarkSeqMask = (Version{1} << kMarkSeqBits) - 1;
constexpr Epoch kMarkTermMask = 0xFFFF;

/// A copy keeps so many erases, whatever the budget is.
constexpr std::size_t kLeastRecentErases = 16;
/// A look-up reads all erases since its mark, under the replica's lock.
constexpr std::size_t kMostRecentErases = 16384;
constexpr Duration kEraseRetention = std::chrono::minutes(1);

std::size_t hash_of_erased(std::string_view key) noexcept { return std::hash<std::string_view>{}(key); }

}  // namespace

void EraseHistory::note_erase(std::string_view key) {
  const Instant now = budget_ != nullptr ? budget_->clock.now() : Instant{};
  if (recent_.size() == recent_.capacity() && !may_grow(now)) drop_oldest();
  recent_.push_back({hash_of_erased(key), history_.seq() + 1, now});
  count_memory();
}

bool EraseHistory::may_grow(Instant now) const noexcept {
  if (recent_.size() < kLeastRecentErases) return true;
  if (budget_ == nullptr || recent_.size() >= kMostRecentErases) return false;
  return budget_->used_bytes + counted_bytes_ <= budget_->limit_bytes && !is_old(recent_.front(), now);
}

/// The fuller the budget is, the sooner an erase is old. So a busy copy finds room beside many others.
bool EraseHistory::is_old(const Erase& erase, Instant now) const noexcept {
  const double used_part = static_cast<double>(budget_->used_bytes) / static_cast<double>(budget_->limit_bytes + 1);
  return now - erase.at > kEraseRetention * (1 - used_part);
}

void EraseHistory::drop_oldest() {
  if (!last_dropped_) last_dropped_ = std::make_unique<Seq[]>(buckets());
  last_dropped_[recent_.front().key_hash % buckets()] = recent_.front().seq;
  recent_.pop_front();
}

void EraseHistory::count_memory() noexcept {
  const std::uint64_t bytes = recent_.capacity() * sizeof(Erase);
  if (budget_ != nullptr && bytes != counted_bytes_) budget_->used_bytes += bytes - counted_bytes_;
  counted_bytes_ = bytes;
}

void EraseHistory::begin_at(Seq seq) noexcept {
  known_after_ = seq;
  recent_ = {};
  last_dropped_.reset();
  count_memory();
}

void EraseHistory::sweep() {
  if (budget_ == nullptr) return;
  const Instant now = budget_->clock.now();
  while (recent_.size() > kLeastRecentErases && is_old(recent_.front(), now))
    drop_oldest();
  recent_.shrink();
  count_memory();
}

Version EraseHistory::present_mark() const noexcept {
  return base::kAbsenceMarkBit | term_ << kMarkSeqBits | (history_.seq() & kMarkSeqMask);
}

/// A failover may have dropped the last changes of the mark's term, and later terms use their numbers again. None of
/// them has changed the key, because the read of a mark waits for the commit of such changes.
std::optional<Seq> EraseHistory::position_of(Version mark) const noexcept {
  const Seq seq = mark & kMarkSeqMask;
  const Epoch terms_ago = (term_ - (mark >> kMarkSeqBits)) & kMarkTermMask;
  if (terms_ago == 0) return seq;
  if (terms_ago > std::min(term_, kMarkTermMask / 2)) return std::nullopt;  // a later term
  const std::vector<wire::TermHistoryEntry>& starts = history_.starts();
  const auto later = std::ranges::upper_bound(starts, term_ - terms_ago, {}, &wire::TermHistoryEntry::term);
  // The history forgets its oldest terms.
  if (later == starts.end() || (later == starts.begin() && later->first != 1)) return std::nullopt;
  return std::min(seq, later->first - 1);
}

EraseHistory::Erased EraseHistory::erased_since(Version mark, std::string_view key) const noexcept {
  const std::optional<Seq> position = position_of(mark);
  if (!position) return Erased::perhaps;
  const std::size_t hash = hash_of_erased(key);
  for (std::size_t i = recent_.size(); i > 0 && recent_[i - 1].seq > *position; --i) {
    if (recent_[i - 1].key_hash == hash) return Erased::yes;
  }
  const Seq last_unknown = std::max(known_after_, last_dropped_ ? last_dropped_[hash % buckets()] : 0);
  return last_unknown > *position ? Erased::perhaps : Erased::no;
}

}  // namespace dht::replica
