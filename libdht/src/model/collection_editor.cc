#include "model/collection_editor.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <utility>

#include "base/float_text.h"
#include "base/integer_text.h"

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

std::size_t count_names(std::span<const std::string_view> edits) {
  std::size_t count = 0;
  for (const std::string_view edit : edits)
    for_each_named(edit, [&count](const Element&) { ++count; });
  return count;
}

std::size_t size_of_item(std::string_view item) noexcept {
  std::size_t bytes = item.size() + 1;
  for (std::size_t rest = item.size() >> 7U; rest != 0; rest >>= 7U)
    ++bytes;
  return bytes;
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

}  // namespace

bool takes_pairs(Edit::Kind kind) noexcept {
  return kind == ElementEdit::put_fields || kind == ElementEdit::put_absent_fields ||
         kind == ElementEdit::add_to_field || kind == ElementEdit::add_float_to_field;
}

std::optional<ValueType> CollectionEditor::type_for(std::string_view edit) noexcept {
  const ElementEdit kind = kind_of_edit(edit);
  if (takes_pairs(kind) || kind == ElementEdit::erase_fields || kind == ElementEdit::find_fields)
    return ValueType::hash;
  if (kind == ElementEdit::add_members || kind == ElementEdit::erase_members || kind == ElementEdit::find_members)
    return ValueType::set;
  return std::nullopt;
}

CollectionEditor::CollectionEditor(std::optional<std::string_view> value, std::span<const std::string_view> edits)
    : type_(type_for(edits.front()).value_or(ValueType::set)), index_(count_names(edits)) {
  for (const std::string_view edit : edits)
    for_each_named(edit, [this](const Element& element) { index_.add(element.name); });
  slots_.resize(index_.names().size());
  if (!value) return;
  const std::optional<std::string_view> items = checked_items(*value, type_);
  has_right_type_ = items && walk_items(*items, type_, [this](const Element& element) {
                      if (index_.may_contain(element.name)) note_original(element);
                    });
  items_ = items.value_or("");
  item_bytes_ = items_.size();
  last_rank_ = originals_.size();
}

/// Is not inlined, so that the walk over all other elements stays in registers.
[[gnu::noinline]] void CollectionEditor::note_original(Element element) {
  const std::optional<std::size_t> number = index_.find(element.name);
  if (!number) return;
  originals_.push_back({element.bytes, *number});
  // A program may have stored a name twice. The first one counts, and a change drops the others.
  Slot& slot = slots_[*number];
  if (!slot.value) slot = {.value = element.value, .rank = originals_.size()};
  slot.bytes += element.bytes.size();
}

EditResult CollectionEditor::apply(std::string_view edit, std::size_t max_value_bytes) {
  std::vector<Element> named;
  if (!for_each_named(edit, [&named](const Element& element) { named.push_back(element); }) || named.empty())
    return {Errc::invalid_argument};
  if (is_search(edit)) return find(named);
  const std::size_t limit = std::max(max_value_bytes, value_bytes());
  const std::size_t item_bytes_before = item_bytes_;
  undo_.clear();
  EditResult result = carry_out(kind_of_edit(edit), named);
  if (value_bytes() <= limit) {
    is_changed_ = is_changed_ || result.is_change;
    return result;
  }
  for (auto undone = undo_.rbegin(); undone != undo_.rend(); ++undone)
    slots_[undone->first] = undone->second;
  item_bytes_ = item_bytes_before;
  return {Errc::too_large};
}

/// Answers how many elements were added or erased. A repeated name keeps its first position and gets its last value.
EditResult CollectionEditor::carry_out(ElementEdit kind, std::span<const Element> named) {
  if (kind == ElementEdit::add_to_field || kind == ElementEdit::add_float_to_field)
    return named.size() == 1 ? add_to_field(kind, named.front()) : EditResult{Errc::invalid_argument};
  const bool erases = kind == ElementEdit::erase_fields || kind == ElementEdit::erase_members;
  const std::size_t last_old_rank = last_rank_;
  std::size_t count = 0;
  for (const Element& element : named) {
    const std::size_t number = slot_of(element.name);
    const Slot& slot = slots_[number];
    if (slot.value.has_value() == erases) ++count;
    if (erases && slot.value) set(number, std::nullopt);
    if (!erases && (!slot.value || slot.rank > last_old_rank || kind == ElementEdit::put_fields))
      set(number, element.value);
  }
  return {.is_change = !undo_.empty(), .answer = std::to_string(count)};
}

EditResult CollectionEditor::add_to_field(ElementEdit kind, const Element& field) {
  const std::size_t slot = slot_of(field.name);
  const auto add = kind == ElementEdit::add_to_field ? sum_of_integers : sum_of_floats;
  EditResult result = add(slots_[slot].value.value_or("0"), field.value);
  if (!sums_) sums_.emplace();
  if (result.answer) set(slot, sums_->emplace_back(*result.answer));
  return result;
}

EditResult CollectionEditor::find(std::span<const Element> named) const {
  std::vector<std::size_t> slots;
  for (const Element& element : named)
    slots.push_back(slot_of(element.name));
  CollectionWriter found(type_);
  write(std::move(slots), found);
  return {.answer = std::move(found).finish()};
}

void CollectionEditor::set(std::size_t slot, std::optional<std::string_view> value) {
  Slot& element = slots_[slot];
  undo_.emplace_back(slot, element);
  const std::size_t bytes =
      value ? size_of_item(index_.names()[slot]) + (type_ == ValueType::hash ? size_of_item(*value) : 0) : 0;
  item_bytes_ = item_bytes_ - element.bytes + bytes;
  const std::size_t new_rank = value && !element.value ? ++last_rank_ : element.rank;
  element = {value, bytes, value ? new_rank : 0, true};
}

void CollectionEditor::write(std::vector<std::size_t> slots, CollectionWriter& out) const {
  std::ranges::sort(slots, {}, [this](std::size_t slot) { return slots_[slot].rank; });
  slots.erase(std::unique(slots.begin(), slots.end()), slots.end());
  for (const std::size_t slot : slots) {
    if (const auto& value = slots_[slot].value) out.add(index_.names()[slot], *value);
  }
}

std::optional<std::string> CollectionEditor::value() const {
  CollectionWriter out(type_, item_bytes_);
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
  std::vector<std::size_t> added;
  for (std::size_t slot = 0; slot < slots_.size(); ++slot) {
    if (slots_[slot].rank > originals_.size()) added.push_back(slot);
  }
  write(std::move(added), out);
  return std::move(out).finish();
}

}  // namespace dht::base
