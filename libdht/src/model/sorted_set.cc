#include "model/sorted_set.h"

#include <algorithm>
#include <cmath>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/integer_text.h"
#include "base/name_index.h"

namespace dht::base {
namespace {

using EditWords = std::span<const std::string_view>;

/// Copies a sorted set in as few pieces as possible. The calls must name its members in their order.
class SortedSetCopier {
 public:
  SortedSetCopier(const Collection& set, std::size_t added_bytes)
      : out_(ValueType::sorted_set, set.items().size() + added_bytes), uncopied_(set.items()) {}

  void leave_out(const Element& member) {
    copy_until(member.bytes.data());
    uncopied_.remove_prefix(member.bytes.size());
  }
  /// Inserts a member before `next`, or at the end if `next` is null.
  void insert(std::string_view name, double score, const Element* next) {
    copy_until(next != nullptr ? next->bytes.data() : uncopied_.data() + uncopied_.size());
    out_.add(name, encode_score(score));
  }
  std::optional<std::string> finish() && {
    out_.add_items(uncopied_);
    return std::move(out_).finish();
  }

 private:
  void copy_until(const char* end) {
    const auto bytes = static_cast<std::size_t>(end - uncopied_.data());
    if (bytes == 0) return;
    out_.add_items(uncopied_.substr(0, bytes));
    uncopied_.remove_prefix(bytes);
  }

  CollectionWriter out_;
  std::string_view uncopied_;
};

std::optional<double> score_in(std::string_view word) noexcept {
  if (word.size() != kScoreBytes || std::isnan(decode_score(word))) return std::nullopt;
  return decode_score(word);
}

struct NamedScore {
  std::optional<double> score{};
  bool is_changed = false;
};

/// The set with the changed scores. `scores` has the numbers of `index`.
std::optional<std::string> with_scores(const Collection& set, const NameIndex& index,
                                       std::span<const NamedScore> scores) {
  std::vector<std::pair<double, std::string_view>> changed;
  std::size_t added_bytes = 0;
  for (std::size_t i = 0; i < scores.size(); ++i) {
    if (!scores[i].is_changed) continue;
    changed.emplace_back(scores[i].score.value_or(0), index.names()[i]);
    added_bytes += index.names()[i].size() + 2 * kScoreBytes;
  }
  std::ranges::sort(changed);
  SortedSetCopier copy(set, added_bytes);
  auto next = changed.begin();
  walk_items(set.items(), ValueType::sorted_set, [&](const Element& member) {
    for (const std::pair place{decode_score(member.value), member.name}; next != changed.end() && *next < place; ++next)
      copy.insert(next->second, next->first, &member);
    if (const auto number = index.find(member.name); number && scores[*number].is_changed) copy.leave_out(member);
  });
  for (; next != changed.end(); ++next)
    copy.insert(next->second, next->first, nullptr);
  return std::move(copy).finish();
}

bool allows_score(ScoreOptions options, std::optional<double> before, double after) noexcept {
  if (!before) return !options.has(ScoreOptions::only_present);
  return (!options.has(ScoreOptions::only_greater) || after > *before) &&
         (!options.has(ScoreOptions::only_less) || after < *before);
}

EditResult put_scores(const Collection& set, EditWords words) {
  if (words.size() < 3 || words.size() % 2 == 0 || words[0].size() != 1) return {Errc::invalid_argument};
  const ScoreOptions options{static_cast<std::uint8_t>(words[0][0])};
  NameIndex index(words.size() / 2);
  for (std::size_t i = 2; i < words.size(); i += 2)
    index.add(words[i]);
  std::vector<NamedScore> scores(index.names().size());
  walk_items(set.items(), ValueType::sorted_set, [&](const Element& member) {
    if (const auto number = index.find(member.name); number && !scores[*number].score)
      scores[*number].score = decode_score(member.value);
  });
  EditResult result;
  std::size_t count = 0;
  for (std::size_t i = 1; i < words.size(); i += 2) {
    const std::optional<double> given = score_in(words[i]);
    if (!given) return {Errc::invalid_argument};
    NamedScore& member = scores[index.find(words[i + 1]).value_or(0)];
    if (member.score && options.has(ScoreOptions::only_absent)) continue;
    const double after = options.has(ScoreOptions::increments) && member.score ? *member.score + *given : *given;
    if (std::isnan(after)) return {Errc::out_of_range};
    if (!allows_score(options, member.score, after)) continue;
    if (options.has(ScoreOptions::increments)) result.answer = encode_score(after);
    if (member.score == after) continue;
    if (!member.score || options.has(ScoreOptions::counts_changes)) ++count;
    member = {after == 0 ? 0.0 : after, true};  // Redis stores no negative zero
    result.is_change = true;
  }
  if (!options.has(ScoreOptions::increments)) result.answer = std::to_string(count);
  if (result.is_change) result.value = with_scores(set, index, scores);
  return result;
}

/// Finds, erases or pops the members within `ranks` for which `is_chosen` is true.
EditResult take_members(const Collection& set, SortedSetEdit kind, RankRange ranks, auto is_chosen) {
  const bool answers_members = kind == SortedSetEdit::find || kind == SortedSetEdit::pop_ranks;
  std::optional<SortedSetCopier> kept;
  std::optional<CollectionWriter> chosen;
  std::size_t count = 0;
  std::size_t rank = 0;
  for (const Element& member : set) {
    if (rank == ranks.end) break;
    if (rank++ < ranks.begin || !is_chosen(member)) continue;
    ++count;
    if (answers_members) (chosen ? *chosen : chosen.emplace(ValueType::sorted_set)).add_items(member.bytes);
    if (kind != SortedSetEdit::find) (kept ? *kept : kept.emplace(set, 0)).leave_out(member);
  }
  EditResult result{.is_change = kept.has_value()};
  if (kept) result.value = std::move(*kept).finish();
  if (chosen) result.answer = std::move(*chosen).finish();
  if (!answers_members) result.answer = std::to_string(count);
  return result;
}

EditResult take_named(const Collection& set, SortedSetEdit kind, EditWords names) {
  NameIndex index(names.size());
  for (const std::string_view name : names)
    index.add(name);
  return take_members(set, kind, {0, set.size()},
                      [&index](const Element& member) { return index.find(member.name).has_value(); });
}

EditResult take_range(const Collection& set, SortedSetEdit kind, std::string_view words) {
  const std::optional<MemberRange> range = range_of_edit(kind, words, set.size());
  if (!range) return {Errc::invalid_argument};
  const FlatView view(set);
  return take_members(set, kind, ranks_in(view, *range), [](const Element&) { return true; });
}

}  // namespace

std::optional<MemberRange> range_of_edit(SortedSetEdit kind, std::string_view words, std::size_t members) noexcept {
  const std::optional<std::string_view> from = take_item(words);
  const std::optional<std::string_view> to = take_item(words);
  if (!from || !to || !words.empty()) return std::nullopt;
  if (kind == SortedSetEdit::erase_names)
    return is_name_bound(*from) && is_name_bound(*to) ? std::optional(NameRange{*from, *to}) : std::nullopt;
  if (kind == SortedSetEdit::erase_scores) {
    const std::optional<double> lowest = score_in(*from);
    const std::optional<double> highest = score_in(*to);
    if (!lowest || !highest) return std::nullopt;
    return ScoreRange{*lowest, *highest};
  }
  const std::optional<std::int64_t> first = parse_integer(*from);
  const std::optional<std::int64_t> last = parse_integer(*to);
  if (!first || !last) return std::nullopt;
  return ranks_between(members, *first, *last);
}

EditResult edit_sorted_set(SortedSetEdit kind, std::string_view words, std::optional<std::string_view> value,
                           std::size_t max_value_bytes) {
  const std::optional<Collection> set = Collection::in(value, ValueType::sorted_set);
  if (!set) return {Errc::wrong_type};
  std::vector<std::string_view> items;
  items.reserve(3);
  if (!walk_items(words, ValueType::set, [&items](const Element& word) { items.push_back(word.name); }))
    return {Errc::invalid_argument};
  if (kind == SortedSetEdit::erase || kind == SortedSetEdit::find) return take_named(*set, kind, items);
  if (kind != SortedSetEdit::put) return take_range(*set, kind, words);
  EditResult result = put_scores(*set, items);
  if (result.value && result.value->size() > std::max(max_value_bytes, value.value_or("").size()))
    return {Errc::too_large};
  return result;
}

}  // namespace dht::base
