#include "replica/follower/backup_reader.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "model/tree/head.h"

namespace dht::replica {
namespace {

/// Copying and decoding so many bytes costs about as much as a message to the primary and its reply.
constexpr std::size_t kLargestPartlyReadBytes = std::size_t{64} << 10U;

}  // namespace

bool BackupReader::is_sound() const noexcept {
  return copy_.role == Role::backup && copy_.is_complete && !copy_.is_suspect &&
         copy_.pending_check == PendingCheck::none && !copy_.storage.has_hole() && !differs_.value_or(false) &&
         copy_.storage.may_get_from_memory();
}

std::optional<wire::StreamId> BackupReader::ask(std::uint64_t number, Instant now) {
  if (!is_sound() || !receiver_.follows(copy_.stream)) return std::nullopt;
  ask_number_ = number;
  ask_ = {copy_.stream, now};
  return copy_.stream;
}

void BackupReader::on_grant(std::uint64_t ask_number, const wire::StreamId& stream, Seq committed, Duration usable) {
  if (ask_number != ask_number_ || stream != ask_.stream || !receiver_.follows(stream)) return;
  committed = std::max(committed, committed_);
  // After a restart or a copy, the storage can have uncommitted changes that the history does not keep.
  if (committed > copy_.history.seq() || !copy_.history.has_all_after(committed)) return;
  copy_.history.forget(committed);
  grant_ = {stream, ask_.time + usable};
  dirty_reads_ = 0;
}

void BackupReader::on_recall() noexcept { ask_ = grant_ = {}; }

/// The limit spares the writes an index of their keys.
bool BackupReader::may_be_uncommitted(std::string_view key) const noexcept {
  constexpr std::size_t kMostKeys = 16;
  std::size_t keys = 0;
  for (std::size_t i = 0; i < copy_.history.kept().size(); ++i) {
    for (const StorageChange& change : copy_.history.kept()[i].changes) {
      if (++keys > kMostKeys || change.key == key) return true;
    }
  }
  return false;
}

std::uint64_t BackupReader::bit_of(std::string_view key) const noexcept {
  return std::uint64_t{1} << (scan_position(copy_.options.scan_seed, key) >> 58U);
}

/// Forgets all keys from time to time, because an entry may shrink, and a small one may share its bit.
bool BackupReader::is_known_as_large(std::string_view key) noexcept {
  if (large_keys_ == 0 || (large_keys_ & bit_of(key)) == 0) return false;
  if (++skipped_large_reads_ == 0) large_keys_ = 0;
  return true;
}

std::optional<ForwardCause> BackupReader::read(std::string_view key, Instant now, std::optional<StoredEntry>& entry,
                                               bool is_partial) {
  if (now >= grant_.time || !receiver_.follows(grant_.stream) || !is_sound()) return ForwardCause::no_grant;
  // The storage may show a piece before the history keeps it.
  if (!receiver_.is_idle()) return ForwardCause::write_in_flight;
  // The transaction of an intent may be committed already.
  if (copy_.ledger == LedgerState::has_intents) return ForwardCause::write_in_flight;
  if (may_be_uncommitted(key)) {
    ++dirty_reads_;
    return ForwardCause::write_in_flight;
  }
  if (is_partial && is_known_as_large(key)) return ForwardCause::not_in_memory;
  std::optional<StorageReadResult> found = copy_.storage.get_from_memory(key);
  if (!found) return ForwardCause::not_in_memory;
  entry = std::move(found->entry);
  if (!entry) return std::nullopt;
  // Only the primary reads pages.
  if (base::head_in(*entry)) return ForwardCause::not_in_memory;
  copy_.options.note_value(key, entry->value.view());
  if (is_partial && entry->value.size() > kLargestPartlyReadBytes) {
    large_keys_ |= bit_of(key);
    return ForwardCause::not_in_memory;
  }
  return std::nullopt;
}

}  // namespace dht::replica
