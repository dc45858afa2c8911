#include "model/indexed_edit.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "model/collection_editor.h"
#include "model/sorted_set.h"

namespace dht::base {
namespace {

/// Each element scans and moves the index, so one pass over the stored form is faster for more elements than this.
constexpr std::size_t kMostIndexedNames = 64;
/// For each name of an edit, because each scans and moves the index.
constexpr std::size_t kCountedBytesPerMember = 2;

bool is_range_edit(std::optional<SortedSetEdit> kind) noexcept {
  return kind == SortedSetEdit::erase_scores || kind == SortedSetEdit::erase_ranks || kind == SortedSetEdit::pop_ranks;
}

/// Calls `visit` with each name in an edit of named elements. Returns false if its words are malformed.
bool visit_edited_names(std::string_view edit, auto visit) {
  const bool has_scores = sorted_set_kind_of(edit) == SortedSetEdit::put;
  const std::size_t stride = has_scores || takes_pairs(kind_of_edit(edit)) ? 2 : 1;
  std::size_t next_name = has_scores ? 2 : 0;
  std::size_t position = 0;
  return walk_items(edit.substr(1), ValueType::set, [&](const Element& word) {
    if (position++ != next_name) return;
    next_name += stride;
    visit(word.name);
  });
}

/// The ranks of the elements that the edit names, in ascending order. Returns nullopt if there are too many.
std::optional<std::vector<std::size_t>> named_ranks(std::string_view edit, const IndexedCollection& collection) {
  std::vector<std::size_t> ranks;
  visit_edited_names(edit, [&](std::string_view name) {
    for (auto rank = collection.rank_of(name); rank && ranks.size() <= kMostIndexedNames;
         rank = collection.rank_of(name, *rank + 1))
      ranks.push_back(*rank);
  });
  if (ranks.size() > kMostIndexedNames) return std::nullopt;
  std::ranges::sort(ranks);
  ranks.erase(std::unique(ranks.begin(), ranks.end()), ranks.end());
  return ranks;
}

/// Replaces the elements at `ranks` with `edited`. In a hash or set, an edit keeps the order of the elements that
/// stay, and adds new ones at the end.
void write_back(const Collection& edited, const std::vector<std::size_t>& ranks, IndexedCollection& collection) {
  collection.reserve_for(edited);
  auto next = edited.begin();
  std::size_t erased = 0;
  for (const std::size_t old_rank : ranks) {
    const std::size_t rank = old_rank - erased;
    if (edited.type() != ValueType::sorted_set && next != Collection::end() &&
        (*next).name == collection.at(rank).name) {
      collection.replace(rank, *next);
      ++next;
    } else {
      collection.erase({rank, rank + 1});
      ++erased;
    }
  }
  for (; next != Collection::end(); ++next)
    collection.insert(*next);
}

std::optional<EditResult> edit_indexed_names(std::string_view edit, IndexedCollection& collection,
                                             std::size_t max_value_bytes) {
  const auto ranks = named_ranks(edit, collection);
  if (!ranks) return std::nullopt;
  std::size_t named_bytes = 0;
  for (const std::size_t rank : *ranks)
    named_bytes += collection.at(rank).bytes.size();
  CollectionWriter named(collection.type(), named_bytes);
  for (const std::size_t rank : *ranks)
    named.add_items(collection.at(rank).bytes);
  const std::size_t free_bytes = max_value_bytes - std::min(max_value_bytes, collection.value_bytes());
  EditResult result = apply_edit(edit, std::move(named).finish(), kCollectionOverheadBytes + named_bytes + free_bytes);
  if (result.is_change) write_back(Collection::in(result.value, collection.type()).value(), *ranks, collection);
  result.value.reset();
  return result;
}

EditResult erase_indexed_range(SortedSetEdit kind, std::string_view words, IndexedCollection& set) {
  const std::optional<MemberRange> range = range_of_edit(kind, words, set.size());
  if (!range) return {Errc::invalid_argument};
  const auto* const scores = std::get_if<ScoreRange>(&*range);
  const RankRange ranks = scores != nullptr ? set.ranks_within(*scores) : std::get<RankRange>(*range);
  EditResult result{.is_change = ranks.size() > 0};
  result.answer = kind == SortedSetEdit::pop_ranks ? set.encode(ranks) : std::to_string(ranks.size());
  set.erase(ranks);
  return result;
}

}  // namespace

std::optional<ValueType> indexed_type_for(std::string_view edit) noexcept {
  const std::optional<SortedSetEdit> sorted = sorted_set_kind_of(edit);
  if (is_range_edit(sorted)) return ValueType::sorted_set;
  const std::optional<ValueType> type = sorted ? ValueType::sorted_set : CollectionEditor::type_for(edit);
  std::size_t names = 0;
  if (!type || !visit_edited_names(edit, [&names](std::string_view) { ++names; })) return std::nullopt;
  return names <= kMostIndexedNames ? type : std::nullopt;
}

std::size_t bytes_saved_by_index(std::string_view edit, const IndexedCollection& collection) noexcept {
  if (!sorted_set_kind_of(edit)) return 0;
  std::size_t names = 0;
  visit_edited_names(edit, [&names](std::string_view) { ++names; });
  return collection.value_bytes() -
         std::min(collection.value_bytes(), names * collection.size() * kCountedBytesPerMember);
}

std::optional<EditResult> apply_indexed_edit(std::string_view edit, IndexedCollection& collection,
                                             std::size_t max_value_bytes) {
  if (indexed_type_for(edit) != collection.type()) return std::nullopt;
  if (const auto sorted = sorted_set_kind_of(edit); is_range_edit(sorted))
    return erase_indexed_range(*sorted, edit.substr(1), collection);
  return edit_indexed_names(edit, collection, max_value_bytes);
}

}  // namespace dht::base
