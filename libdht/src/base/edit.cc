#include "base/edit.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <random>
#include <tuple>
#include <utility>
#include <vector>

#include "base/collection.h"
#include "base/float_text.h"
#include "base/integer_text.h"

namespace dht::base {
namespace {

using EditKind = Edit::Kind;

/// An element that an edit names.
struct NamedElement {
  std::string_view name;
  std::string_view value;
  std::size_t position = 0;  ///< among the words
  bool exists = false;
};

/// The words in pairs for `has_values`, else one by one. Empty if the words are malformed.
std::vector<NamedElement> elements_in(std::string_view words, bool has_values) {
  std::vector<NamedElement> elements;
  while (!words.empty()) {
    const auto name = take_item(words);
    const auto value = has_values ? take_item(words) : std::string_view();
    if (!name || !value) return {};
    elements.push_back({*name, *value, elements.size()});
  }
  return elements;
}

/// A repeated name keeps its first position and gets its last value.
void sort_by_name(std::vector<NamedElement>& elements) {
  std::ranges::sort(elements, {}, [](const NamedElement& one) { return std::tie(one.name, one.position); });
  std::size_t last = 0;
  for (const NamedElement& element : elements) {
    if (element.name != elements[last].name) elements[++last] = element;
    elements[last].value = element.value;
  }
  elements.resize(last + 1);
}

NamedElement* find_sorted(std::vector<NamedElement>& elements, std::string_view name) noexcept {
  const auto at =
      elements.size() == 1 ? elements.begin() : std::ranges::lower_bound(elements, name, {}, &NamedElement::name);
  return at != elements.end() && at->name == name ? &*at : nullptr;
}

enum class IfPresent : std::uint8_t { replace, keep, erase };

/// Adds the elements that the collection lacks, except with IfPresent::erase. Answers how many it has added or erased.
EditResult merge_elements(const Collection& before, std::vector<NamedElement> named, IfPresent action) {
  if (named.empty()) return {Errc::invalid_argument};
  sort_by_name(named);
  std::size_t bytes = before.items().size();
  for (const NamedElement& element : named)
    bytes += element.name.size() + element.value.size() + 2;
  CollectionWriter after(before.type(), bytes);
  std::string_view uncopied = before.items();
  for (const Element& element : before) {
    NamedElement* const found = find_sorted(named, element.name);
    if (found != nullptr) found->exists = true;
    if (found == nullptr || action == IfPresent::keep) continue;
    const auto skipped = static_cast<std::size_t>(element.bytes.data() - uncopied.data());
    after.add_items(uncopied.substr(0, skipped));
    uncopied.remove_prefix(skipped + element.bytes.size());
    if (action == IfPresent::replace) after.add(found->name, found->value);
  }
  after.add_items(uncopied);
  const std::size_t existing = std::erase_if(named, [](const NamedElement& element) { return element.exists; });
  if (action == IfPresent::erase) return {{}, existing > 0, std::move(after).finish(), std::to_string(existing)};
  std::ranges::sort(named, {}, &NamedElement::position);
  for (const NamedElement& element : named)
    after.add(element.name, element.value);
  return {{}, action == IfPresent::replace || !named.empty(), std::move(after).finish(), std::to_string(named.size())};
}

EditResult store_sum(const Collection& hash, std::string_view name, std::string sum) {
  EditResult result = merge_elements(hash, {{name, sum}}, IfPresent::replace);
  result.answer = std::move(sum);
  return result;
}

EditResult add_integer(const Collection& hash, std::string_view name, std::string_view amount_text) {
  const std::optional<std::int64_t> amount = parse_integer(amount_text);
  const std::optional<std::int64_t> before = parse_integer(hash.find(name).value_or("0"));
  if (!amount || !before) return {amount ? Errc::not_an_integer : Errc::invalid_argument};
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*before, *amount, &sum)) return {Errc::out_of_range};
  return store_sum(hash, name, std::to_string(sum));
}

EditResult add_float(const Collection& hash, std::string_view name, std::string_view amount_text) {
  const std::optional<long double> amount = parse_float(amount_text);
  const std::optional<long double> before = parse_float(hash.find(name).value_or("0"));
  if (!amount || !before) return {amount ? Errc::not_an_integer : Errc::invalid_argument};
  if (!std::isfinite(*before + *amount)) return {Errc::out_of_range};
  return store_sum(hash, name, float_text(*before + *amount));
}

/// Selection sampling: Knuth, The Art of Computer Programming, 3.4.2, algorithm S.
EditResult pop_members(const Collection& set, std::string_view count, std::string_view seed) {
  const std::int64_t wanted = parse_integer(count).value_or(-1);
  if (wanted < 0) return {Errc::invalid_argument};
  std::seed_seq seeds(seed.begin(), seed.end());
  std::minstd_rand random(seeds);
  CollectionWriter kept(ValueType::set, set.items().size());
  CollectionWriter popped(ValueType::set);
  auto missing = static_cast<std::size_t>(wanted);
  std::size_t left = set.size();
  for (const Element& member : set) {
    const bool is_chosen = random() % left-- < missing;
    (is_chosen ? popped : kept).add_items(member.bytes);
    if (is_chosen) --missing;
  }
  return {{}, wanted > 0 && set.size() > 0, std::move(kept).finish(), std::move(popped).finish()};
}

EditResult edit_collection(EditKind kind, std::string_view words, const Collection& before) {
  const bool has_pairs =
      kind != EditKind::erase_fields && kind != EditKind::add_members && kind != EditKind::erase_members;
  std::vector<NamedElement> named = elements_in(words, has_pairs);
  if (kind == EditKind::put_fields) return merge_elements(before, std::move(named), IfPresent::replace);
  if (kind == EditKind::put_absent_fields || kind == EditKind::add_members)
    return merge_elements(before, std::move(named), IfPresent::keep);
  if (!has_pairs) return merge_elements(before, std::move(named), IfPresent::erase);
  if (named.size() != 1) return {Errc::invalid_argument};
  const auto apply = kind == EditKind::add_to_field  ? add_integer
                     : kind == EditKind::pop_members ? pop_members
                                                     : add_float;
  return apply(before, named.front().name, named.front().value);
}

EditResult find_elements(const Collection& collection, std::vector<NamedElement> named) {
  if (named.empty()) return {Errc::invalid_argument};
  sort_by_name(named);
  CollectionWriter found(collection.type());
  std::size_t missing = named.size();
  for (const Element& element : collection) {
    if (find_sorted(named, element.name) == nullptr) continue;
    found.add_items(element.bytes);
    if (--missing == 0) break;
  }
  return {.answer = std::move(found).finish()};
}

/// Negative if the word is missing or no offset.
std::int64_t take_offset(std::string_view& words) noexcept {
  return parse_integer(take_item(words).value_or("")).value_or(-1);
}

EditResult edit_string(EditKind kind, std::string_view words, std::string_view before, std::size_t max_value_bytes) {
  if (Collection::in(before)) return {Errc::wrong_type};
  const std::int64_t offset = kind == EditKind::append ? std::ssize(before) : take_offset(words);
  const std::optional<std::string_view> bytes = take_item(words);
  if (offset < 0 || !bytes || !words.empty()) return {Errc::invalid_argument};
  const auto at = static_cast<std::uint64_t>(offset);
  if (at + bytes->size() > max_value_bytes) return {Errc::too_large};
  std::string after;
  after.reserve(std::max<std::size_t>(before.size(), at + bytes->size()));
  after.append(before.substr(0, at));
  after.resize(at);
  after.append(*bytes);
  after.append(before.substr(std::min(after.size(), before.size())));
  if (Collection::in(after)) return {Errc::invalid_argument};
  std::string size = std::to_string(after.size());
  return {{}, true, std::move(after), std::move(size)};
}

/// An empty edit gets a number that no kind has.
EditKind kind_of(std::string_view edit) noexcept { return static_cast<EditKind>(edit.empty() ? '\377' : edit.front()); }

}  // namespace

std::string encode_edit(Edit::Kind kind, std::span<const std::string_view> words) {
  std::size_t size = 1;
  for (const std::string_view word : words)
    size += word.size() + 2;
  std::string bytes;
  bytes.reserve(size);
  bytes += static_cast<char>(kind);
  for (const std::string_view word : words)
    append_item(bytes, word);
  return bytes;
}

bool is_search(std::string_view edit) noexcept {
  return kind_of(edit) == EditKind::find_fields || kind_of(edit) == EditKind::find_members;
}

std::uint64_t most_growth(std::string_view edit) noexcept {
  const EditKind kind = kind_of(edit);
  if (kind == EditKind::erase_fields || kind == EditKind::erase_members || kind == EditKind::pop_members ||
      is_search(edit))
    return 0;
  if (kind != EditKind::overwrite) return edit.size();
  std::string_view words = edit.substr(1);
  const auto offset = static_cast<std::uint64_t>(take_offset(words));
  return edit.size() + (offset <= kMaxValueBytes ? offset : 0);
}

EditResult apply_edit(std::string_view edit, std::optional<std::string_view> value, std::size_t max_value_bytes) {
  const EditKind kind = kind_of(edit);
  if (kind > EditKind::find_members) return {Errc::invalid_argument};
  const std::string_view words = edit.substr(1);
  if (kind == EditKind::append || kind == EditKind::overwrite)
    return edit_string(kind, words, value.value_or(""), max_value_bytes);
  const bool is_for_hash = kind < EditKind::add_members || kind == EditKind::find_fields;
  const auto before = Collection::in(value, is_for_hash ? ValueType::hash : ValueType::set);
  if (!before) return {Errc::wrong_type};
  if (is_search(edit)) return find_elements(*before, elements_in(words, /*has_values=*/false));
  EditResult result = edit_collection(kind, words, *before);
  if (result.value && result.value->size() > std::max(max_value_bytes, value.value_or("").size()))
    return {Errc::too_large};
  return result;
}

}  // namespace dht::base
