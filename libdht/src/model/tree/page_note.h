// PageNote: what a list of changes does to the hidden entries of its partition. It travels in the list as a change that
// is never stored. The primary replaces it when it numbers the list, because an intent cannot lock the partition's
// tally (replica/primary/tally.h). Intents and garbage entries store these forms, so they never change.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/storage.h>

#include "model/tree/head.h"

namespace dht::base {

/// Pages that nothing refers to any more, with all pages below them.
struct Garbage {
  std::string owner{};
  TreeId tree = 0;
  unsigned height = 0;  ///< of the pages
  std::vector<PageNumber> pages{};

  /// The children of a node of this tree. A leaf has none.
  static Garbage below(std::string_view node, std::string_view owner, TreeId tree);
};

std::string encode(const Garbage& garbage);
std::optional<Garbage> decode_garbage(std::string_view bytes);

inline constexpr std::string_view kPageNoteKey =
    "\xFF"
    "dht-transaction-note";
static_assert(is_reserved_key(kPageNoteKey));

class PageNote {
 public:
  /// `bytes` is the value of a note's change.
  static PageNote decode(std::string_view bytes);

  void add_pages(std::int64_t count) noexcept { added_pages_ += count; }
  void add_garbage(const Garbage& garbage);
  /// Call this for each entry that a change erases or replaces. It must have its value if it may be a head.
  void end_entry(std::string_view key, const StoredEntry& entry);
  void end_first_garbage() noexcept { ends_first_garbage_ = true; }
  /// Appends nothing if there is nothing to note. The change refers to this object.
  void append_to(std::vector<StorageChange>& changes);

  std::int64_t added_pages() const noexcept { return added_pages_; }
  const std::vector<std::string>& garbage() const noexcept { return garbage_; }
  bool ends_first_garbage() const noexcept { return ends_first_garbage_; }

 private:
  std::int64_t added_pages_ = 0;
  bool ends_first_garbage_ = false;
  std::vector<std::string> garbage_;  ///< encoded
  std::string encoded_;
};

}  // namespace dht::base
