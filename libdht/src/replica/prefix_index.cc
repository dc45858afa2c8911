#include "replica/prefix_index.h"

#include <algorithm>

namespace dht::replica {
namespace {

std::uint64_t indexed_bytes_of(std::string_view key) noexcept {
  constexpr std::size_t kOverheadBytes = 88;
  return kOverheadBytes + key.size();
}

}  // namespace

bool IndexContext::covers(std::string_view key_or_prefix) const noexcept {
  return std::ranges::any_of(prefixes, [&](const std::string& prefix) { return key_or_prefix.starts_with(prefix); });
}

PrefixIndex::PrefixIndex(IndexContext& context, std::uint64_t scan_seed, bool has_entries)
    : context_(context), scan_seed_(scan_seed) {
  if (has_entries) set_state(State::filling);
}

PrefixIndex::~PrefixIndex() { reset(State::given_up); }

void PrefixIndex::note(std::span<const StorageChange> changes) {
  for (const StorageChange& change : changes) {
    if (!context_.covers(change.key)) continue;
    if (change.kind == StorageChange::Kind::put) {
      add(change.key);
    } else if (keys_.erase({scan_position(scan_seed_, change.key), std::string(change.key)}) != 0) {
      bytes_ -= indexed_bytes_of(change.key);
      context_.used_bytes -= indexed_bytes_of(change.key);
    }
  }
}

void PrefixIndex::note_drop() noexcept { reset(State::ready); }

void PrefixIndex::fill(const ScanChunk& chunk) {
  if (state_ != State::filling) return;
  fill_from_ = chunk.next;
  if (chunk.next == kScanEnd) set_state(State::ready);
  for (const ScannedEntry& found : chunk.entries) {
    if (context_.covers(found.key)) add(found.key);
  }
}

bool PrefixIndex::serves(std::string_view prefix, std::uint64_t entries) const noexcept {
  constexpr std::size_t kFewKeys = 32;
  constexpr std::size_t kEntriesScannedPerSeek = 8;
  return state_ == State::ready && context_.covers(prefix) &&
         (keys_.size() <= kFewKeys || keys_.size() * kEntriesScannedPerSeek <= entries);
}

ScanCursor PrefixIndex::next(std::string_view prefix, ScanCursor from) const {
  const auto found = std::find_if(keys_.lower_bound({from, {}}), keys_.end(),
                                  [prefix](const auto& key) { return key.second.starts_with(prefix); });
  return found == keys_.end() ? kScanEnd : found->first;
}

void PrefixIndex::add(std::string_view key) {
  if (state_ == State::given_up || !keys_.emplace(scan_position(scan_seed_, key), key).second) return;
  bytes_ += indexed_bytes_of(key);
  context_.used_bytes += indexed_bytes_of(key);
  if (keys_.size() <= context_.max_keys) return;
  reset(State::given_up);
  context_.has_given_up = true;
}

void PrefixIndex::reset(State state) noexcept {
  keys_.clear();
  context_.used_bytes -= std::exchange(bytes_, 0);
  set_state(state);
}

void PrefixIndex::set_state(State state) noexcept {
  if (state_ == State::filling) --context_.unfilled;
  state_ = state;
  if (state_ == State::filling) ++context_.unfilled;
}

}  // namespace dht::replica
