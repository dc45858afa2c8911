#include "model/collection_editor.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/float_text.h"
#include "base/integer_text.h"
#include "base/name_index.h"

namespace dht::base {
namespace {

using ElementEdit = Edit::Kind;

/// Calls `visit` with each element that the edit names. Returns false if its words are malformed.
bool for_each_named(std::string_view edit, auto visit) {
  const bool has_values = takes_pairs(kind_of_edit(edit));
  for (std::string_view words = edit.substr(1); !words.empty();) {
    const auto name = take_item(words);
    const auto value = has_values ? take_item(words) : std::string_view();
    if (!name || !value) return false;
    visit(Element{*name, *value});
  }
  return true;
}

EditResult sum_of_integers(std::string_view before_text, std::string_view amount_text) {
  const std::optional<std::int64_t> amount = parse_integer(amount_text);
  const std::optional<std::int64_t> before = parse_integer(before_text);
  if (!amount || !before) return {amount ? Errc::not_an_integer : Errc::invalid_argument};
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*before, *amount, &sum)) return {Errc::out_of_range};
  return {.is_change = true, .answer = std::to_string(sum)};
}

EditResult sum_of_floats(std::string_view before_text, std::string_view amount_text) {
  const std::optional<long double> amount = parse_float(amount_text);
  const std::optional<long double> before = parse_float(before_text);
  if (!amount || !before) return {amount ? Errc::not_an_integer : Errc::invalid_argument};
  if (!std::isfinite(*before + *amount)) return {Errc::out_of_range};
  return {.is_change = true, .answer = float_text(*before + *amount)};
}

/// Borrows the value and the named elements.
class CollectionEditor {
 public:
  CollectionEditor(ValueType type, std::span<const Element> named) : type_(type), index_(named.size()) {
    for (const Element& element : named)
      index_.add(element.name);
    slots_.resize(index_.names().size());
  }

  /// Finds the named elements. Returns false if the value has another type.
  bool read(std::string_view value) {
    const std::optional<std::string_view> items = checked_items(value, type_);
    const bool is_whole = items && walk_items(*items, type_, [this](const Element& element) {
                            if (index_.may_contain(element.name)) note_original(element);
                          });
    items_ = items.value_or("");
    last_rank_ = originals_.size();
    return is_whole;
  }
  EditResult carry_out(Edit::Kind kind, std::span<const Element> named);
  /// The named elements that exist, or nullopt.
  std::optional<std::string> found() const;
  /// Returns nullopt if there is no element.
  std::optional<std::string> value(std::size_t added_bytes) const;

 private:
  /// An element that the edit names.
  struct Slot {
    std::optional<std::string_view> value{};  ///< nullopt while the collection lacks the element
    std::size_t rank = 0;                     ///< orders the elements that are present
    bool is_changed = false;
  };
  /// The items of a named element in the original value.
  struct Original {
    std::string_view items;
    std::size_t slot = 0;
  };

  void note_original(Element element);
  EditResult add_to_field(Edit::Kind kind, const Element& field);
  std::size_t slot_of(std::string_view name) const noexcept { return index_.find(name).value_or(0); }
  void set(std::size_t slot, std::optional<std::string_view> value);
  /// Adds the elements above this rank, in the order of the collection.
  void write_above(std::size_t rank, CollectionWriter& out) const;

  const ValueType type_;
  NameIndex index_;
  std::vector<Slot> slots_;  ///< by the numbers of `index_`
  std::string_view items_;
  std::vector<Original> originals_;  ///< the slot of number i has the rank i + 1
  std::size_t last_rank_ = 0;
  std::string sum_;
  bool is_changed_ = false;
};

/// Is not inlined, so that the walk over all other elements stays in registers.
[[gnu::noinline]] void CollectionEditor::note_original(Element element) {
  const std::optional<std::size_t> number = index_.find(element.name);
  if (!number) return;
  originals_.push_back({element.bytes, *number});
  // A program may have stored a name twice. The first one counts, and a change drops the others.
  Slot& slot = slots_[*number];
  if (!slot.value) slot = {.value = element.value, .rank = originals_.size()};
}

/// Answers how many elements were added or erased. A repeated name keeps its first position and gets its last value.
EditResult CollectionEditor::carry_out(ElementEdit kind, std::span<const Element> named) {
  if (kind == ElementEdit::add_to_field || kind == ElementEdit::add_float_to_field)
    return named.size() == 1 ? add_to_field(kind, named.front()) : EditResult{Errc::invalid_argument};
  const bool erases = kind == ElementEdit::erase_fields || kind == ElementEdit::erase_members;
  std::size_t count = 0;
  for (const Element& element : named) {
    const std::size_t number = slot_of(element.name);
    const Slot& slot = slots_[number];
    if (slot.value.has_value() == erases) ++count;
    if (erases && slot.value) set(number, std::nullopt);
    if (!erases && (!slot.value || slot.rank > originals_.size() || kind == ElementEdit::put_fields))
      set(number, element.value);
  }
  return {.is_change = is_changed_, .answer = std::to_string(count)};
}

EditResult CollectionEditor::add_to_field(ElementEdit kind, const Element& field) {
  const auto add = kind == ElementEdit::add_to_field ? sum_of_integers : sum_of_floats;
  EditResult result = add(slots_.front().value.value_or("0"), field.value);
  if (result.answer) set(0, sum_ = *result.answer);
  return result;
}

void CollectionEditor::set(std::size_t slot, std::optional<std::string_view> value) {
  Slot& element = slots_[slot];
  const std::size_t new_rank = value && !element.value ? ++last_rank_ : element.rank;
  element = {value, value ? new_rank : 0, true};
  is_changed_ = true;
}

void CollectionEditor::write_above(std::size_t rank, CollectionWriter& out) const {
  std::vector<std::size_t> slots;
  for (std::size_t slot = 0; slot < slots_.size(); ++slot) {
    if (slots_[slot].rank > rank) slots.push_back(slot);
  }
  std::ranges::sort(slots, {}, [this](std::size_t slot) { return slots_[slot].rank; });
  for (const std::size_t slot : slots)
    out.add(index_.names()[slot], slots_[slot].value.value_or(""));
}

std::optional<std::string> CollectionEditor::found() const {
  CollectionWriter out(type_);
  write_above(0, out);
  return std::move(out).finish();
}

std::optional<std::string> CollectionEditor::value(std::size_t added_bytes) const {
  CollectionWriter out(type_, items_.size() + added_bytes);
  std::string_view uncopied = items_;
  for (std::size_t i = 0; i < originals_.size(); ++i) {
    const auto& [items, number] = originals_[i];
    const Slot& slot = slots_[number];
    if (!slot.is_changed) continue;
    const auto skipped = static_cast<std::size_t>(items.data() - uncopied.data());
    out.add_items(uncopied.substr(0, skipped));
    uncopied.remove_prefix(skipped + items.size());
    if (slot.value && slot.rank == i + 1) out.add(index_.names()[number], *slot.value);
  }
  out.add_items(uncopied);
  write_above(originals_.size(), out);
  return std::move(out).finish();
}

}  // namespace

bool takes_pairs(Edit::Kind kind) noexcept {
  return kind == ElementEdit::put_fields || kind == ElementEdit::put_absent_fields ||
         kind == ElementEdit::add_to_field || kind == ElementEdit::add_float_to_field;
}

EditResult edit_named_elements(std::string_view edit, ValueType type, std::optional<std::string_view> value,
                               std::size_t max_value_bytes) {
  std::vector<Element> named;
  const bool is_whole = for_each_named(edit, [&named](const Element& element) { named.push_back(element); });
  CollectionEditor editor(type, named);
  if (value && !editor.read(*value)) return {Errc::wrong_type};
  if (!is_whole || named.empty()) return {Errc::invalid_argument};
  if (is_search(edit)) return {.answer = editor.found()};
  EditResult result = editor.carry_out(kind_of_edit(edit), named);
  if (result.is_change) result.value = editor.value(edit.size());
  if (result.value && result.value->size() > std::max(max_value_bytes, value.value_or("").size()))
    return {Errc::too_large};
  return result;
}

}  // namespace dht::base
