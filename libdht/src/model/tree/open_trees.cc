#include "model/tree/open_trees.h"

#include <algorithm>
#include <utility>

#include "model/collection_query.h"
#include "model/tree/tree_edit.h"

namespace dht::base {
namespace {

/// No limit, with room for sums.
constexpr std::size_t kAnySize = SIZE_MAX / 2;
/// The asker gets the further pages with its next query.
constexpr std::size_t kMostAnsweredPageBytes = std::size_t{4} << 20U;

std::optional<std::string_view> value_in(const KeyState& state) noexcept {
  return state.entry ? std::optional(state.entry->value.view()) : std::nullopt;
}

}  // namespace

std::optional<std::string> OpenTree::read(PageNumber page) {
  return all_.read_page({key_, collection_.head().id, page}, head_version_);
}

void OpenTree::note_neighbours(std::span<const PageNumber> pages) {
  if (all_.paging_.store != nullptr) all_.paging_.store->note_neighbours(key_, pages);
}

OpenTrees::OpenTrees(const Paging& paging, std::size_t max_value_bytes) noexcept
    : paging_(paging), max_value_bytes_(max_value_bytes), flat_bytes_(std::min(paging.flat_bytes, max_value_bytes)) {}

std::optional<std::string> OpenTrees::read_page(const PageName& page, Version head_version) {
  if (paging_.store == nullptr || exceeds_limit_) return std::nullopt;
  std::optional<std::string> node = paging_.store->read(page, head_version);
  read_bytes_ += node ? node->size() : 0;
  exceeds_limit_ |= read_bytes_ > kMostReadPageBytes;
  return node;
}

bool OpenTrees::has_gap() const noexcept { return std::ranges::any_of(trees_, &OpenTree::has_gap); }

bool OpenTrees::has_gap(std::string_view key) const noexcept {
  return std::ranges::any_of(trees_, [key](const OpenTree& tree) { return tree.has_gap() && tree.key_ == key; });
}

// The form of a collection.

/// Smaller pages would cost a disk more, because an edit then changes more entries.
PageSizes OpenTrees::page_sizes() const noexcept { return {flat_bytes_ / 4, flat_bytes_ / 8}; }

bool OpenTrees::may_page(const KeyState& state) const noexcept {
  return paging_.is_allowed && fits_tree(state.key, value_in(state).value_or("").size());
}

/// Up to this size the collection is stored flat.
std::size_t OpenTrees::most_flat_bytes(const KeyState& state, bool may_page) const noexcept {
  if (paging_.is_copy) return flat_bytes_;
  if (!may_page) return kAnySize;
  return state.has_value_watch ? max_value_bytes_ : flat_bytes_;
}

bool OpenTrees::is_stored_flat(const KeyState& state) const noexcept {
  const OpenTree& tree = *state.tree;
  if (tree.is_incomplete() || tree.collection_.has_gap() || (paging_.is_copy && tree.is_stored())) return false;
  return tree.collection_.flat_bytes() <= most_flat_bytes(state, tree.may_page_ || tree.is_stored());
}

void OpenTrees::open_head(KeyState& state) {
  const StoredEntry& entry = state.entry.value();
  const std::optional<Head> head = head_in(entry);
  if (!head) return;
  state.tree = &trees_.emplace_front(*this, state.key, entry.version, *head, page_sizes());
  state.tree->may_page_ = paging_.is_allowed && fits_tree(state.key, 0);
}

void OpenTrees::open(KeyState& state, const Collection& flat, bool may_page) {
  state.tree = &trees_.emplace_front(*this, state.key, 0, flat, page_sizes());
  state.tree->may_page_ = may_page;
}

void OpenTrees::open_flat(KeyState& state) {
  const std::string_view value = value_in(state).value_or("");
  if (value.size() <= flat_bytes_) return;
  const std::optional<Collection> flat = Collection::in(value);
  // A node of release 0.8.0 expects a random pop to draw what it has drawn from the flat form.
  const bool keeps_order = flat && flat->type() == ValueType::set && !paging_.is_allowed && !paging_.is_copy;
  if (flat && !keeps_order) open(state, *flat, may_page(state));
}

/// The changes of the tree's pages are forgotten, so the garbage is that of the stored head.
void OpenTrees::drop(KeyState& state) {
  const OpenTree* const tree = std::exchange(state.tree, nullptr);
  if (!tree->is_stored()) return;
  if (const std::optional<Head> head = decode_head(value_in(state).value_or("")))
    note_.add_garbage(Garbage::below(head->root, state.key, head->id));
}

// Changing.

EditResult OpenTrees::edit(std::string_view edit, KeyState& state, bool is_one_of_several, const EditContext& context) {
  if (state.tree != nullptr) state.tree->kept_flat_form_.clear();
  if (kind_of_edit(edit) == kSlice) return add_slice(edit.substr(1), state);
  if (state.tree != nullptr && state.tree->is_incomplete()) return {Errc::incomplete};
  if (type_edited_by(edit) && !has_fitting_words(edit, max_value_bytes_)) return {Errc::too_large};
  // One pass over the flat form is faster for a search, and for a single edit that leaves it flat.
  const bool leaves_flat = value_in(state).value_or("").size() <= most_flat_bytes(state, may_page(state));
  if (state.tree == nullptr && !is_search(edit) && (is_one_of_several || !leaves_flat)) open_flat(state);
  return state.tree != nullptr ? edit_open(edit, state, context) : edit_flat(edit, state, context);
}

EditResult OpenTrees::edit_flat(std::string_view edit, KeyState& state, const EditContext& context) {
  const bool is_pageable = may_page(state);
  EditResult result = apply_edit(edit, value_in(state), is_pageable ? kAnySize : max_value_bytes_, context);
  if (!result.value || result.value->size() <= most_flat_bytes(state, is_pageable)) return result;
  open(state, Collection::in(*result.value).value(), is_pageable);
  state.tree->is_edited_ = true;
  result.value.reset();
  return result;
}

EditResult OpenTrees::edit_open(std::string_view edit, KeyState& state, const EditContext& context) {
  CollectionTree& collection = state.tree->collection_;
  const TreeEditLimits limits{.flat_bytes = state.tree->may_page_ ? kAnySize : max_value_bytes_,
                              .selected_bytes = most_collection_bytes(max_value_bytes_)};
  auto [result, erases_all, exceeds_limit] = edit_tree(edit, collection, limits, context);
  exceeds_limit_ |= exceeds_limit;
  if (!result.is_change) return result;
  state.tree->is_edited_ = true;
  // A copy would have to fetch all pages for the flat form.
  const bool is_small = !erases_all && collection.flat_bytes() <= flat_bytes_ && !paging_.is_copy;
  std::string flat = is_small ? collection.flat_form() : std::string();
  if (collection.has_gap() || (!is_small && !erases_all && collection.size() > 0)) return result;
  drop(state);
  if (!flat.empty()) result.value = std::move(flat);
  return result;
}

EditResult OpenTrees::add_slice(std::string_view words, KeyState& state) {
  const std::optional<std::string_view> is_last = take_item(words);
  const std::optional<Collection> slice = Collection::in(take_item(words).value_or(""));
  if ((is_last != "0" && is_last != "1") || !slice || !words.empty()) return {Errc::invalid_argument};
  if (!state.entry) {
    if (!may_page(state)) return {Errc::too_large};
    open(state, *slice, true);
  } else if (state.tree != nullptr && state.tree->is_incomplete() && state.tree->collection_.type() == slice->type()) {
    put_all(*slice, state.tree->collection_);
  } else {
    return {Errc::precondition_failed};
  }
  state.tree->collection_.set_incomplete(is_last == "0");
  state.tree->is_edited_ = true;
  return {.is_change = true};
}

std::optional<Errc> OpenTrees::load(KeyState& state) {
  const std::size_t bytes = value_in(state).value_or("").size();
  const bool is_pageable = may_page(state);
  if (bytes > most_flat_bytes(state, is_pageable)) open_flat(state);
  if (state.tree != nullptr) state.tree->is_edited_ = true;
  return bytes > max_value_bytes_ && (state.tree == nullptr || !is_pageable) ? std::optional(Errc::too_large)
                                                                             : std::nullopt;
}

// Reading.

std::expected<std::string, Errc> OpenTrees::flat_form(KeyState& state, bool may_repeat) {
  CollectionTree& collection = state.tree->collection_;
  if (!state.tree->replaces_value()) return std::string(value_in(state).value_or(""));
  if (state.tree->is_incomplete()) return std::unexpected(Errc::incomplete);
  if (collection.flat_bytes() > most_collection_bytes(max_value_bytes_)) return std::unexpected(Errc::too_large);
  if (!may_repeat) return collection.flat_form();
  std::string& kept = state.tree->kept_flat_form_;
  if (kept.empty()) kept = collection.flat_form();
  return kept;
}

bool OpenTrees::equals(KeyState& state, std::string_view value) {
  if (state.tree->replaces_value() && state.tree->collection_.flat_bytes() != value.size()) return false;
  return flat_form(state, /*may_repeat=*/false) == value;
}

std::expected<std::size_t, Errc> OpenTrees::answer(std::string_view query, KeyState& state, StepResult& read) {
  OpenTree& tree = *state.tree;
  if (query == kHeadQuery) {
    read.value = tree.is_edited_ ? Value(encode(tree.collection_.head())) : state.entry.value().value;
    return read.value->size();
  }
  if (tree.is_incomplete()) return std::unexpected(Errc::incomplete);
  if (query.starts_with(kPagesQuery)) {
    read.is_done = false;
    read.value = Value(tree.is_stored() ? read_pages(query.substr(kPagesQuery.size()), tree) : "");
    return read.value->size();
  }
  return answer_query(query, tree.collection_, most_collection_bytes(max_value_bytes_), read);
}

/// Returns the first of these pages, as items.
std::string OpenTrees::read_pages(std::string_view numbers, OpenTree& tree) {
  std::string items;
  PageName page{tree.key_, tree.collection_.head().id};
  while (items.size() < kMostAnsweredPageBytes && wire::take_varint(numbers, page.number)) {
    const std::optional<std::string> node = read_page(page, tree.head_version_);
    tree.lacks_asked_page_ |= !node;
    append_item(items, node.value_or(""));
  }
  return items;
}

// Storing.

std::string OpenTrees::stored_value(KeyState& state) {
  if (!state.tree->replaces_value()) return std::string(value_in(state).value_or(""));
  CollectionTree& collection = state.tree->collection_;
  return is_stored_flat(state) ? collection.flat_form() : encode(collection.head());
}

void OpenTrees::finish(KeyState& state) {
  if (!state.tree->replaces_value()) return;
  StoredEntry& entry = state.entry.value();
  CollectionTree& collection = state.tree->collection_;
  if (is_stored_flat(state)) {
    std::string flat = collection.flat_form();
    drop(state);
    entry.value = Value(std::move(flat));
    return;
  }
  if (!state.tree->is_stored()) collection.set_id(entry.version);
  const Head head = collection.head();
  entry.value = Value(encode(head));
  for (const auto& [number, page] : collection.tree().pages()) {
    const bool exists = !page.node.empty();
    if (!page.is_changed || (!exists && !page.is_stored)) continue;
    const std::string& key = page_keys_.emplace_front(page_key({state.key, head.id, number}));
    page_changes_.push_back(exists ? StorageChange{.key = key, .value = page.node, .version = entry.version}
                                   : StorageChange{.kind = StorageChange::Kind::erase, .key = key});
    note_.add_pages(int{exists} - int{page.is_stored});
    changed_bytes_ += key.size() + page.node.size();
  }
  exceeds_limit_ |= !paging_.is_copy && changed_bytes_ > std::max(kMostChangedPageBytes, max_value_bytes_);
}

void OpenTrees::append_changes(std::vector<StorageChange>& changes) {
  changes.append_range(page_changes_);
  note_.append_to(changes);
}

}  // namespace dht::base
