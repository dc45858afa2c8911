// OpenTrees: the large collections of one TransactionRun. It decides which form a collection has, carries out the steps
// on trees, and collects the changes of their pages.
//
// Thread rule: that of the run.
#pragma once

#include <cstddef>
#include <expected>
#include <forward_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/edit.h"
#include "model/key_state.h"
#include "model/tree/collection_tree.h"
#include "model/tree/page_note.h"
#include "model/tree/paging.h"

namespace dht::base {

class OpenTrees;

/// The collection of one key.
class OpenTree final : private PageSource {
 public:
  OpenTree(OpenTrees& all, std::string_view key, Version head_version, const auto& head_or_flat, PageSizes sizes)
      : all_(all), key_(key), head_version_(head_version), collection_(head_or_flat, sizes, *this) {}

  bool is_incomplete() const noexcept { return collection_.head().is_incomplete; }
  /// False while the entry's value is still the flat form that was opened.
  bool replaces_value() const noexcept { return is_stored() || is_edited_; }

 private:
  friend class OpenTrees;

  bool is_stored() const noexcept { return head_version_ != 0; }
  bool has_gap() const noexcept { return lacks_asked_page_ || collection_.has_gap(); }
  std::optional<std::string> read(PageNumber page) override;
  void note_neighbours(std::span<const PageNumber> pages) override;

  OpenTrees& all_;
  const std::string_view key_;
  const Version head_version_;  ///< zero if it was opened from a flat form
  CollectionTree collection_;
  std::string kept_flat_form_;
  bool is_edited_ = false;
  bool may_page_ = true;
  bool lacks_asked_page_ = false;
};

class OpenTrees {
 public:
  OpenTrees(const Paging& paging, std::size_t max_value_bytes) noexcept;
  OpenTrees(const OpenTrees&) = delete;
  OpenTrees& operator=(const OpenTrees&) = delete;

  /// Opens the entry, which must exist, if it is a head.
  void open_head(KeyState& state);
  /// Opens the entry if it is a large flat collection, for steps that would otherwise each walk all of it.
  void open_flat(KeyState& state);
  /// Call this before the entry of an open tree is erased or replaced.
  void drop(KeyState& state);

  /// Like `apply_edit`, also for kSlice. If the key has an open tree afterwards, `EditResult::value` is empty.
  EditResult edit(std::string_view edit, KeyState& state, bool is_one_of_several, const EditContext& context);
  /// Call this after a put with kIsLoad has stored its value.
  std::optional<Errc> load(KeyState& state);

  // These need an open tree.
  /// `may_repeat`: further steps may ask for it, so it is kept until the next edit.
  std::expected<std::string, Errc> flat_form(KeyState& state, bool may_repeat);
  bool equals(KeyState& state, std::string_view value);
  /// For a read with a query. Returns the cost, like `answer_query`.
  std::expected<std::size_t, Errc> answer(std::string_view query, KeyState& state, StepResult& read);
  /// What the entry would store now: its head or its flat form.
  std::string stored_value(KeyState& state);
  /// Gives the changed entry its value, and notes the changes of its pages.
  void finish(KeyState& state);

  /// True if a page was missing or unsound.
  bool has_gap() const noexcept;
  bool has_gap(std::string_view key) const noexcept;
  /// If this is true, the whole transaction must fail, even if its step would be skipped.
  bool exceeds_limit() const noexcept { return exceeds_limit_; }
  std::size_t read_bytes() const noexcept { return read_bytes_; }
  std::size_t changed_bytes() const noexcept { return changed_bytes_; }
  /// The changes refer to this object.
  void append_changes(std::vector<StorageChange>& changes);

 private:
  friend class OpenTree;

  PageSizes page_sizes() const noexcept;
  bool may_page(const KeyState& state) const noexcept;
  std::size_t most_flat_bytes(const KeyState& state, bool may_page) const noexcept;
  bool is_stored_flat(const KeyState& state) const noexcept;
  void open(KeyState& state, const Collection& flat, bool may_page);
  EditResult edit_flat(std::string_view edit, KeyState& state, const EditContext& context);
  EditResult edit_open(std::string_view edit, KeyState& state, const EditContext& context);
  EditResult add_slice(std::string_view words, KeyState& state);
  std::optional<std::string> read_page(const PageName& page, Version head_version);
  std::string read_pages(std::string_view numbers, OpenTree& tree);

  const Paging paging_;
  const std::size_t max_value_bytes_;
  const std::size_t flat_bytes_;
  std::forward_list<OpenTree> trees_;  ///< also the dropped ones
  std::size_t read_bytes_ = 0;
  std::size_t changed_bytes_ = 0;
  bool exceeds_limit_ = false;
  std::forward_list<std::string> page_keys_;
  std::vector<StorageChange> page_changes_;
  PageNote note_;
};

}  // namespace dht::base
