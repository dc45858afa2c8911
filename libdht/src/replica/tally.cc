#include "replica/tally.h"

#include <algorithm>

namespace dht::replica {
namespace {

constexpr std::string_view kGarbageKeyPrefix =
    "\xFF"
    "dht-transaction-g";

}  // namespace

std::string garbage_key(std::uint64_t number) { return std::string(kGarbageKeyPrefix) + std::to_string(number); }

bool is_key_of_trees(std::string_view key) noexcept {
  return key.starts_with(base::kPageKeyPrefix) || key.starts_with(kGarbageKeyPrefix) || key == kTallyKey;
}

std::string encode(const Tally& tally) {
  std::string bytes;
  for (const std::uint64_t number : {tally.pages, tally.first_garbage, tally.next_garbage})
    wire::append_varint(bytes, number);
  return bytes;
}

std::optional<Tally> decode_tally(std::string_view bytes) noexcept {
  Tally tally;
  for (std::uint64_t* const number : {&tally.pages, &tally.first_garbage, &tally.next_garbage}) {
    if (!wire::take_varint(bytes, *number)) return std::nullopt;
  }
  return bytes.empty() && tally.first_garbage <= tally.next_garbage ? std::optional(tally) : std::nullopt;
}

TalliedChanges::TalliedChanges(std::span<const StorageChange> changes, Tally before, Version version) : tally_(before) {
  changes_.reserve(changes.size() + 1);
  for (const StorageChange& change : changes) {
    if (change.key == base::kPageNoteKey) {
      add(base::PageNote::decode(change.value), version);
    } else {
      changes_.push_back(change);
    }
  }
  if (tally_.empty()) {
    tally_ = {};
    changes_.push_back({.kind = StorageChange::Kind::erase, .key = kTallyKey});
  } else {
    changes_.push_back({.key = kTallyKey, .value = keep(encode(tally_)), .version = version});
  }
}

void TalliedChanges::add(const base::PageNote& note, Version version) {
  const auto pages = static_cast<std::int64_t>(tally_.pages) + note.added_pages();
  tally_.pages = static_cast<std::uint64_t>(std::max<std::int64_t>(pages, 0));
  if (note.ends_first_garbage())
    changes_.push_back({.kind = StorageChange::Kind::erase, .key = keep(garbage_key(tally_.first_garbage++))});
  for (const std::string& garbage : note.garbage())
    changes_.push_back({.key = keep(garbage_key(tally_.next_garbage++)), .value = keep(garbage), .version = version});
}

}  // namespace dht::replica
