#include "model/tree/tree_edit.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/name_index.h"
#include "model/collection_editor.h"
#include "model/sequences/sequence_edit.h"
#include "model/tree/paging.h"

namespace dht::base {
namespace {

/// Calls `visit` with each name in an edit of named elements.
void visit_edited_names(std::string_view edit, auto visit) {
  const bool has_scores = sorted_set_kind_of(edit) == SortedSetEdit::put;
  const std::size_t stride = has_scores || takes_pairs(kind_of_edit(edit)) ? 2 : 1;
  std::size_t next_name = has_scores ? 2 : 0;
  std::size_t position = 0;
  walk_items(edit.substr(1), ValueType::set, [&](const Element& word) {
    if (position++ != next_name) return;
    next_name += stride;
    visit(word.name);
  });
}

/// The elements that an edit names and the tree has.
class NamedElements {
 public:
  NamedElements(std::string_view edit, CollectionTree& tree) : type_(tree.type()), index_(count_names(edit)) {
    visit_edited_names(edit, [&](std::string_view name) {
      if (index_.add(name) == values_.size()) values_.emplace_back(tree.find(name));
    });
  }

  std::optional<std::string> flat_form() const {
    std::vector<Element> present;
    for (std::size_t i = 0; i < values_.size(); ++i) {
      if (const auto& value = values_[i]) present.push_back({index_.names()[i], *value});
    }
    if (type_ == ValueType::sorted_set) sort_by_score(present);
    CollectionWriter out(type_);
    for (const Element& element : present)
      out.add(element.name, element.value);
    return std::move(out).finish();
  }

  /// Replaces these elements in the tree by `edited`.
  void write_back(const Collection& edited, CollectionTree& tree) && {
    for (const Element& element : edited)
      tree.put(element.name, element.value, std::exchange(values_[index_.find(element.name).value()], {}));
    for (std::size_t i = 0; i < values_.size(); ++i) {
      if (const auto& value = values_[i]) tree.erase(index_.names()[i], *value);
    }
  }

 private:
  static std::size_t count_names(std::string_view edit) {
    std::size_t count = 0;
    visit_edited_names(edit, [&count](std::string_view) { ++count; });
    return count;
  }

  ValueType type_;
  NameIndex index_;
  std::vector<std::optional<std::string>> values_;  ///< by the numbers of `index_`
};

EditResult edit_named(std::string_view edit, CollectionTree& tree, std::size_t most_flat_bytes) {
  NamedElements named(edit, tree);
  const std::optional<std::string> before = named.flat_form();
  const std::size_t free_bytes = most_flat_bytes - std::min(most_flat_bytes, tree.flat_bytes());
  EditResult result = apply_edit(edit, before, (before ? before->size() : kCollectionOverheadBytes) + free_bytes);
  if (result.is_change)
    std::move(named).write_back(Collection::in(result.value, tree.type()).value_or(Collection(tree.type())), tree);
  result.value.reset();
  return result;
}

/// Erases the elements at these ranks, and answers them.
TreeEditResult pop_ranks(CollectionTree& tree, const auto& ranks, std::size_t most_bytes) {
  Selection selection(tree.type(), most_bytes);
  selection.add_ranks(tree, ranks);
  if (selection.is_too_large()) return {.exceeds_limit = true};
  std::optional<std::string> popped = std::move(selection).finish();
  const bool erases_all = ranks.size() == tree.size();
  if (!erases_all) {
    for (const Element& element : Collection::in(popped, tree.type()).value_or(Collection(tree.type()))) {
      if (tree.tree().has_many_gaps()) break;
      tree.erase(element.name, element.value);
    }
  }
  return {{.is_change = ranks.size() > 0, .answer = std::move(popped)}, erases_all};
}

TreeEditResult pop_members(std::string_view words, CollectionTree& set, std::size_t most_bytes) {
  const std::optional<RandomPop> pop = random_pop_in(words);
  if (!pop) return {{Errc::invalid_argument}};
  return pop_ranks(set, random_ranks(set.size(), pop->count, pop->seed), most_bytes);
}

TreeEditResult erase_range(SortedSetEdit kind, std::string_view words, CollectionTree& set, std::size_t most_bytes) {
  const std::optional<MemberRange> range = range_of_edit(kind, words, set.size());
  if (!range) return {{Errc::invalid_argument}};
  const RankRange ranks = ranks_in(set, *range);
  if (kind == SortedSetEdit::pop_ranks) return pop_ranks(set, ranks, most_bytes);
  TreeEditResult result =
      ranks.size() == set.size() ? TreeEditResult{{.is_change = true}, true} : pop_ranks(set, ranks, most_bytes);
  result.edited.answer = std::to_string(ranks.size());
  return result;
}

/// An edit for another type fails as it does on any collection.
EditResult refuse(std::string_view edit, ValueType type) {
  CollectionWriter any(type);
  any.add(type == ValueType::list ? "" : "x", encode_score(0));
  return {apply_edit(edit, std::move(any).finish(), kMaxValueBytes).error};
}

}  // namespace

bool has_fitting_words(std::string_view edit, std::size_t max_value_bytes) {
  if (edit.size() <= std::min(max_value_bytes, kLongestNameBytes) || most_growth(edit) == 0) return true;
  bool fits = true;
  walk_items(edit.substr(1), ValueType::set, [&](const Element& word) { fits &= word.name.size() <= max_value_bytes; });
  if (sequence_edited_by(edit)) return fits;
  visit_edited_names(edit, [&fits](std::string_view name) { fits &= name.size() <= kLongestNameBytes; });
  return fits;
}

TreeEditResult edit_tree(std::string_view edit, CollectionTree& tree, TreeEditLimits limits,
                         const EditContext& context) {
  if (type_edited_by(edit) != tree.type()) return {refuse(edit, tree.type())};
  if (is_sequence(tree.type())) return edit_sequence(edit, tree, limits, context);
  if (kind_of_edit(edit) == Edit::Kind::pop_members) return pop_members(edit.substr(1), tree, limits.selected_bytes);
  if (const auto kind = sorted_set_kind_of(edit); kind && *kind >= SortedSetEdit::erase_scores)
    return erase_range(*kind, edit.substr(1), tree, limits.selected_bytes);
  return {edit_named(edit, tree, limits.flat_bytes)};
}

void put_all(const Collection& elements, CollectionTree& tree) {
  for (const Element& element : elements) {
    if (tree.type() == ValueType::list) {
      tree.insert(tree.size(), element.value);
    } else {
      tree.store(element.name, element.value);
    }
  }
}

}  // namespace dht::base
