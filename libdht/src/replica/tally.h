// Tally: the entry in which a partition counts the pages of its trees, and lists its garbage entries. These are
// numbered in the order in which they are swept. The bytes are a part of the disk format
// (libdht/doc/internals/collections.md).
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <forward_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <dht/storage.h>

#include "model/tree/page_note.h"

namespace dht::replica {

inline constexpr std::string_view kTallyKey =
    "\xFF"
    "dht-transaction-tally";
static_assert(base::is_reserved_key(kTallyKey));

std::string garbage_key(std::uint64_t number);
/// True for a page, a garbage entry and the tally. Unlike the ledger, they belong to the partition's data.
bool is_key_of_trees(std::string_view key) noexcept;

struct Tally {
  std::uint64_t pages = 0;
  std::uint64_t first_garbage = 0;
  std::uint64_t next_garbage = 0;

  bool has_garbage() const noexcept { return first_garbage != next_garbage; }
  /// An empty tally is not stored.
  bool empty() const noexcept { return pages == 0 && !has_garbage(); }
  std::uint64_t hidden_entries() const noexcept { return empty() ? 0 : pages + next_garbage - first_garbage + 1; }
  bool operator==(const Tally&) const = default;
};

std::string encode(const Tally& tally);
std::optional<Tally> decode_tally(std::string_view bytes) noexcept;

inline bool has_page_note(std::span<const StorageChange> changes) noexcept {
  for (const StorageChange& change : changes) {
    if (change.key.front() == base::kPageNoteKey.front() && change.key == base::kPageNoteKey) return true;
  }
  return false;
}

/// A list of changes whose PageNote is replaced by the changes of the tally and of the garbage entries.
class TalliedChanges {
 public:
  /// The new entries get `version`. The result refers to the bytes of `changes`.
  TalliedChanges(std::span<const StorageChange> changes, Tally before, Version version);
  TalliedChanges(const TalliedChanges&) = delete;
  TalliedChanges& operator=(const TalliedChanges&) = delete;

  std::span<const StorageChange> get() const noexcept { return changes_; }
  Tally tally() const noexcept { return tally_; }

 private:
  void add(const base::PageNote& note, Version version);
  std::string_view keep(std::string bytes) { return bytes_.emplace_front(std::move(bytes)); }

  Tally tally_;
  std::vector<StorageChange> changes_;
  std::forward_list<std::string> bytes_;
};

}  // namespace dht::replica
