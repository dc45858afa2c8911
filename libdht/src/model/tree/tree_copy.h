// TreeCopy: the pages that a script or a transaction has of a collection, beside the head in its copy of the entry. The
// steps run on the copy as at the primary. If they meet pages that are missing, the owner asks the primary for these
// pages, and runs the steps again.
//
// Thread rule: use an object from one thread at a time. Copies of an object share the fetched pages, and count as one.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "model/collection_query.h"
#include "model/tree/head.h"
#include "model/tree/paging.h"

namespace dht::base {

class TreeCopy {
 public:
  TreeCopy() = default;
  /// For an entry that a `head_step` has read. It need not be a head.
  explicit TreeCopy(const StoredEntry& read);

  /// True if `entry` is still the collection that was read, perhaps edited. Then the primary can repeat the edits.
  bool is_stored_tree(const StoredEntry& entry) const noexcept;

  // For a PageStore.
  std::optional<std::string> read(const PageName& page);
  void note_neighbours(std::span<const PageNumber> pages);
  /// Takes a change of one of the collection's pages.
  void apply(const PageName& page, const StorageChange& change);

  bool lacks_pages() const noexcept;
  /// The step that asks for the missing pages. It owns its bytes.
  TransactionStep take_question(std::string_view key);
  /// Takes the result of that step. Returns false if the collection has changed.
  bool take_pages(const TransactionStep& question, const StepResult& answer);
  /// Of the pages that steps have changed.
  std::size_t changed_bytes() const noexcept { return changed_bytes_; }

 private:
  struct Fetched;

  std::shared_ptr<Fetched> fetched_;                                  ///< null unless a head was read
  std::map<PageNumber, std::shared_ptr<const std::string>> changed_;  ///< empty for an erased page
  std::size_t changed_bytes_ = 0;
};

inline bool asks_for_pages(const TransactionStep& step) noexcept {
  return has_query(step) && step.value.starts_with(kPagesQuery);
}

/// The pages of all keys of a run on copies.
class CopiedPages final : public PageStore {
 public:
  /// Requests a key, or its missing pages. Returns true if they have arrived before the call returns.
  using Fetch = Function<bool(std::string_view)>;

  /// `copy_of` returns null for a key without a copy. `fetch` may be null.
  explicit CopiedPages(Function<TreeCopy*(std::string_view)> copy_of, Fetch* fetch = nullptr) noexcept
      : copy_of_(std::move(copy_of)), fetch_(fetch) {}

  std::optional<std::string> read(const PageName& page, Version head_version) override;
  void note_neighbours(std::string_view owner, std::span<const PageNumber> pages) override;
  /// Takes the changes of pages, and ignores the others.
  void apply(std::span<const StorageChange> changes);

 private:
  Function<TreeCopy*(std::string_view)> copy_of_;
  Fetch* fetch_;
};

}  // namespace dht::base
