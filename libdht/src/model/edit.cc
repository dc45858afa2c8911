#include "model/edit.h"

#include <algorithm>
#include <random>
#include <utility>

#include "base/integer_text.h"
#include "model/collection.h"
#include "model/collection_editor.h"
#include "model/sequences/sequence_edit.h"
#include "model/sorted_set.h"

namespace dht::base {
namespace {

using EditKind = Edit::Kind;

/// Selection sampling: Knuth, The Art of Computer Programming, 3.4.2, algorithm S. The last member needs only one draw.
/// The draws must stay, because a member of release 0.8.0 expects those that it has made on its copy.
EditResult pop_members(const Collection& set, std::string_view words) {
  const std::optional<RandomPop> pop = random_pop_in(words);
  if (!pop) return {Errc::invalid_argument};
  const auto [wanted, seed] = *pop;
  std::seed_seq seeds(seed.begin(), seed.end());
  std::minstd_rand random(seeds);
  CollectionWriter kept(ValueType::set, set.items().size());
  CollectionWriter popped(ValueType::set);
  std::string_view uncopied = set.items();
  auto missing = std::min(static_cast<std::size_t>(wanted), set.size());
  std::size_t left = set.size();
  std::size_t left_at_last = 0;
  for (auto member = set.begin(); missing > 0; ++member, --left) {
    if (missing == 1 && left_at_last == 0) left_at_last = 1 + random() % left;
    if (missing == 1 ? left != left_at_last : random() % left >= missing) continue;
    const std::string_view items = (*member).bytes;
    const auto skipped = static_cast<std::size_t>(items.data() - uncopied.data());
    kept.add_items(uncopied.substr(0, skipped));
    uncopied.remove_prefix(skipped + items.size());
    popped.add_items(items);
    --missing;
  }
  kept.add_items(uncopied);
  return {{}, wanted > 0 && set.size() > 0, std::move(kept).finish(), std::move(popped).finish()};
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

EditResult set_bit(std::string_view words, std::string_view before, std::size_t max_value_bytes) {
  if (Collection::in(before)) return {Errc::wrong_type};
  const std::int64_t offset = take_offset(words);
  const std::optional<std::string_view> bit = take_item(words);
  if (offset < 0 || (bit != "0" && bit != "1") || !words.empty()) return {Errc::invalid_argument};
  const auto at = static_cast<std::uint64_t>(offset / 8);
  if (at >= max_value_bytes) return {Errc::too_large};
  std::string after;
  after.reserve(std::max<std::size_t>(before.size(), at + 1));
  after.append(before);
  after.resize(std::max<std::size_t>(before.size(), at + 1));
  const unsigned mask = 0x80U >> static_cast<unsigned>(offset % 8);
  const unsigned byte = static_cast<unsigned char>(after[at]);
  after[at] = static_cast<char>(bit == "1" ? byte | mask : byte & ~mask);
  if (Collection::in(after)) return {Errc::invalid_argument};
  const std::string_view former = (byte & mask) != 0 ? "1" : "0";
  if (former == bit && at < before.size()) return {.answer = std::string(former)};
  return {{}, true, std::move(after), std::string(former)};
}

EditResult add_within(std::string_view words, std::optional<std::string_view> value) {
  const auto take_number = [&words] { return parse_integer(take_item(words).value_or("")); };
  const std::optional<std::int64_t> amount = take_number();
  const std::optional<std::int64_t> min = take_number();
  const std::optional<std::int64_t> max = take_number();
  if (!amount || !min || !max || *min > *max || !words.empty()) return {Errc::invalid_argument};
  const std::expected<std::int64_t, Errc> sum = sum_of(value, *amount);
  if (!sum) return {sum.error()};
  if (*sum < *min || *sum > *max) return {Errc::precondition_failed};
  return {{}, true, std::to_string(*sum), std::to_string(*sum)};
}

}  // namespace

std::expected<std::int64_t, Errc> sum_of(std::optional<std::string_view> value, std::int64_t amount) noexcept {
  const std::optional<std::int64_t> before = value ? parse_integer(*value) : 0;
  if (!before) return std::unexpected(Errc::not_an_integer);
  std::int64_t sum = 0;
  if (__builtin_add_overflow(*before, amount, &sum)) return std::unexpected(Errc::out_of_range);
  return sum;
}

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

std::optional<ValueType> type_edited_by(std::string_view edit) noexcept {
  const EditKind kind = kind_of_edit(edit);
  if (kind <= EditKind::add_float_to_field || kind == EditKind::find_fields) return ValueType::hash;
  if (kind <= EditKind::pop_members || kind == EditKind::find_members) return ValueType::set;
  return sorted_set_kind_of(edit) ? std::optional(ValueType::sorted_set) : sequence_edited_by(edit);
}

std::optional<RandomPop> random_pop_in(std::string_view words) noexcept {
  const std::int64_t count = parse_integer(take_item(words).value_or("")).value_or(-1);
  const std::optional<std::string_view> seed = take_item(words);
  if (count < 0 || !seed || !words.empty()) return std::nullopt;
  return RandomPop{static_cast<std::uint64_t>(count), *seed};
}

std::optional<std::string> repeatable_edit(std::string_view edit, std::string_view answer) {
  if (kind_of_edit(edit) != EditKind::pop_members) return std::nullopt;
  const std::optional<Collection> popped = Collection::in(answer);
  if (!popped) return std::nullopt;
  return static_cast<char>(EditKind::erase_members) + std::string(popped->items());
}

bool is_search(std::string_view edit) noexcept {
  return kind_of_edit(edit) == EditKind::find_fields || kind_of_edit(edit) == EditKind::find_members ||
         sorted_set_kind_of(edit) == SortedSetEdit::find || effect_on_sequence(edit) == SequenceEffect::none;
}

bool is_restoration(std::string_view edit) noexcept {
  if (kind_of_edit(edit) == kEditList) {
    bool has_one = false;
    walk_items(edit.substr(1), ValueType::set, [&has_one](const Element& one) {
      has_one |= kind_of_edit(one.name) != kEditList && is_restoration(one.name);
    });
    return has_one;
  }
  if (sorted_set_kind_of(edit) != SortedSetEdit::put)
    return is_edit(edit, ListEdit::restore) || is_edit(edit, ListEdit::push_popped);
  std::string_view words = edit.substr(1);
  const std::string_view options = take_item(words).value_or("");
  return !options.empty() && ScoreOptions{static_cast<std::uint8_t>(options.front())}.has(ScoreOptions::restores);
}

std::uint64_t most_growth(std::string_view edit) noexcept {
  const EditKind kind = kind_of_edit(edit);
  if (kind == EditKind::erase_fields || kind == EditKind::erase_members || kind == EditKind::pop_members ||
      is_search(edit) || sorted_set_kind_of(edit) > SortedSetEdit::put ||
      effect_on_sequence(edit) == SequenceEffect::drains || (kind != kEditList && is_restoration(edit)))
    return 0;
  if (kind == kEditList) {
    std::uint64_t bytes = 0;
    walk_items(edit.substr(1), ValueType::set, [&bytes](const Element& one) {
      bytes += kind_of_edit(one.name) == kEditList ? 0 : most_growth(one.name);
    });
    return bytes;
  }
  if (kind != EditKind::overwrite && kind != kSetBit) return edit.size();
  std::string_view words = edit.substr(1);
  const auto offset = static_cast<std::uint64_t>(take_offset(words)) / (kind == kSetBit ? 8 : 1);
  return edit.size() + (offset <= kMaxValueBytes ? offset : 0);
}

EditResult apply_edit(std::string_view edit, std::optional<std::string_view> value, std::size_t max_value_bytes,
                      const EditContext& context) {
  const EditKind kind = kind_of_edit(edit);
  if (sequence_edited_by(edit)) return edit_flat_sequence(edit, value, max_value_bytes, context);
  if (const auto sorted = sorted_set_kind_of(edit))
    return edit_sorted_set(*sorted, edit.substr(1), value, max_value_bytes);
  if (kind == kSetBit) return set_bit(edit.substr(1), value.value_or(""), max_value_bytes);
  if (kind == kAddWithin) return add_within(edit.substr(1), value);
  if (kind > EditKind::find_members) return {Errc::invalid_argument};
  const std::string_view words = edit.substr(1);
  if (kind == EditKind::append || kind == EditKind::overwrite)
    return edit_string(kind, words, value.value_or(""), max_value_bytes);
  if (kind == EditKind::pop_members) {
    const auto set = Collection::in(value, ValueType::set);
    return set ? pop_members(*set, words) : EditResult{Errc::wrong_type};
  }
  return edit_named_elements(edit, type_edited_by(edit).value_or(ValueType::set), value, max_value_bytes);
}

}  // namespace dht::base
