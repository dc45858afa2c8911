#include "model/collection_query.h"

#include <algorithm>
#include <array>
#include <bit>
#include <random>
#include <stdexcept>
#include <utility>

#include "base/glob_pattern.h"
#include "base/varint.h"

namespace dht::base {
namespace {

using QueryKind = CollectionQuery::Kind;

/// A pattern looks at every byte of a name, while the other queries skip from one element to the next.
constexpr std::size_t kPatternCostFactor = 8;

/// Queries and excerpts both consist of varints, followed by one text.
std::string numbers_and_text(std::initializer_list<std::uint64_t> numbers, std::string_view text) {
  std::string bytes;
  for (const std::uint64_t number : numbers)
    wire::append_varint(bytes, number);
  bytes.append(text);
  return bytes;
}

template <std::size_t kCount>
std::optional<std::array<std::uint64_t, kCount>> take_numbers(std::string_view& bytes) noexcept {
  std::array<std::uint64_t, kCount> numbers{};
  for (std::uint64_t& number : numbers) {
    if (!wire::take_varint(bytes, number)) return std::nullopt;
  }
  return numbers;
}

std::optional<Excerpt> decode_excerpt(std::string_view bytes) {
  const auto numbers = take_numbers<3>(bytes);
  if (!numbers) return std::nullopt;
  const auto [type, size, number] = *numbers;
  if (type > static_cast<std::uint64_t>(ValueType::sorted_set)) return std::nullopt;
  return Excerpt{static_cast<ValueType>(type), size, number, std::string(bytes)};
}

std::string select_elements(const Collection& all, auto is_selected) {
  CollectionWriter selected(all.type());
  for (const Element& element : all) {
    if (is_selected(element)) selected.add_items(element.bytes);
  }
  return std::move(selected).finish().value_or("");
}

std::string select_names(const Collection& all) {
  CollectionWriter names(ValueType::set);
  for (const Element& element : all)
    names.add(element.name);
  return std::move(names).finish().value_or("");
}

std::string select_matching(const Collection& all, std::string_view text) try {
  const GlobPattern pattern(text);
  return select_elements(all, [&pattern](const Element& element) { return pattern.matches(element.name); });
} catch (const std::invalid_argument&) {
  return {};  // the sender must refuse such a pattern
}

std::string select_ranks(const Collection& all, RankRange ranks) {
  CollectionWriter selected(all.type());
  std::size_t rank = 0;
  for (auto element = all.begin(); rank < ranks.end; ++element) {
    if (rank++ >= ranks.begin) selected.add_items((*element).bytes);
  }
  return std::move(selected).finish().value_or("");
}

/// Selection sampling: Knuth, The Art of Computer Programming, 3.4.2, algorithm S. One element needs only one draw.
std::string select_sample(const Collection& all, std::uint64_t missing, std::string_view seed) {
  std::seed_seq seeds(seed.begin(), seed.end());
  std::minstd_rand random(seeds);
  std::size_t left = all.size();
  if (missing == 1) {
    const std::size_t rank = random() % left;
    return select_ranks(all, {rank, rank + 1});
  }
  return select_elements(all, [&](const Element&) {
    const bool is_selected = missing > 0 && random() % left-- < missing;
    if (is_selected) --missing;
    return is_selected;
  });
}

std::size_t queried_rank(const Collection& set, const CollectionQuery& query) noexcept {
  std::size_t rank = 0;
  for (const Element& member : set) {
    if (member.name == query.text) return query.is_reversed ? set.size() - 1 - rank : rank;
    ++rank;
  }
  return rank;
}

/// A negative index counts from the end.
std::string_view bytes_between(std::string_view value, std::int64_t first, std::int64_t last) noexcept {
  if (first < 0 && last < first) return {};
  const auto offset_of = [value](std::int64_t index) {
    return static_cast<std::size_t>(index >= 0 ? index : std::max<std::int64_t>(index + std::ssize(value), 0));
  };
  const std::string_view front = value.substr(0, offset_of(last) + 1);
  return front.substr(std::min(offset_of(first), front.size()));
}

Excerpt run_query(const CollectionQuery& query, std::string_view value) {
  const std::optional<Collection> all = Collection::in(value);
  if (!all && query.kind == QueryKind::bytes)
    return {.number = value.size(), .elements = std::string(bytes_between(value, query.first, query.last))};
  if (!all) return {};
  Excerpt excerpt{all->type(), all->size()};
  if (query.kind >= QueryKind::rank && all->type() != ValueType::sorted_set) return excerpt;
  switch (query.kind) {
    case QueryKind::summary:
      excerpt.number = value.size();
      if (value.size() <= query.limit) excerpt.elements = value;
      break;
    case QueryKind::names:
      excerpt.elements = select_names(*all);
      break;
    case QueryKind::matching:
      excerpt.elements = select_matching(*all, query.text);
      break;
    case QueryKind::sample:
      excerpt.elements = select_sample(*all, query.limit, query.text);
      break;
    case QueryKind::rank:
      excerpt.number = queried_rank(*all, query);
      break;
    case QueryKind::count_scores:
      excerpt.number = ranks_within(*all, query.scores).size();
      break;
    case QueryKind::by_rank:
      excerpt.elements = select_ranks(*all, queried_range(query, all->size(), {}));
      break;
    case QueryKind::by_score:
      excerpt.elements = select_ranks(*all, queried_range(query, all->size(), ranks_within(*all, query.scores)));
      break;
    case QueryKind::bytes:
      break;
  }
  return excerpt;
}

}  // namespace

RankRange queried_range(const CollectionQuery& query, std::size_t members, RankRange within_scores) noexcept {
  const auto mirrored = [&](RankRange ranks) {
    return query.is_reversed ? RankRange{members - ranks.end, members - ranks.begin} : ranks;
  };
  if (query.kind == QueryKind::by_rank) return mirrored(ranks_between(members, query.first, query.last));
  RankRange ranks = mirrored(within_scores);
  ranks.begin += std::min(static_cast<std::size_t>(query.first), ranks.size());
  ranks.end = ranks.begin + std::min<std::size_t>(query.limit, ranks.size());
  return mirrored(ranks);
}

std::string encode_query(const CollectionQuery& query) {
  return numbers_and_text(
      {static_cast<std::uint64_t>(query.kind), query.is_reversed ? 1U : 0U, static_cast<std::uint64_t>(query.first),
       static_cast<std::uint64_t>(query.last), query.limit, std::bit_cast<std::uint64_t>(query.scores.lowest),
       std::bit_cast<std::uint64_t>(query.scores.highest)},
      query.text);
}

std::optional<CollectionQuery> decode_query(std::string_view bytes) {
  const auto numbers = take_numbers<7>(bytes);
  if (!numbers) return std::nullopt;
  const auto [kind, direction, first, last, limit, lowest, highest] = *numbers;
  if (kind > static_cast<std::uint64_t>(QueryKind::bytes) || direction > 1) return std::nullopt;
  return CollectionQuery{.kind = static_cast<QueryKind>(kind),
                         .is_reversed = direction == 1,
                         .first = static_cast<std::int64_t>(first),
                         .last = static_cast<std::int64_t>(last),
                         .limit = limit,
                         .scores = {std::bit_cast<double>(lowest), std::bit_cast<double>(highest)},
                         .text = std::string(bytes)};
}

std::string encode_excerpt(const Excerpt& excerpt) {
  return numbers_and_text({static_cast<std::uint64_t>(excerpt.type), excerpt.size, excerpt.number}, excerpt.elements);
}

std::size_t answer_query(std::string_view encoded_query, std::string_view value, StepResult& read) {
  const std::optional<CollectionQuery> query = decode_query(encoded_query);
  const Excerpt excerpt = query ? run_query(*query, value) : Excerpt();
  const bool has_answer = query && (excerpt.type != ValueType::string || query->kind == QueryKind::bytes);
  std::string answer = has_answer ? encode_excerpt(excerpt) : std::string();
  // A larger answer could exceed a limit that the value itself keeps.
  read.is_done = !has_answer || answer.size() > value.size();
  read.value = read.is_done ? Value(value) : Value(std::move(answer));
  if (!query) return 0;
  if (query->kind == QueryKind::bytes && excerpt.type == ValueType::string) return excerpt.elements.size();
  return value.size() * (query->kind == QueryKind::matching ? kPatternCostFactor : 1);
}

Excerpt excerpt_in(const StepResult& read, const CollectionQuery& query) {
  if (!read.value) return {};
  std::optional<Excerpt> answer = read.is_done ? std::nullopt : decode_excerpt(read.value->view());
  return answer ? *std::move(answer) : run_query(query, read.value->view());
}

}  // namespace dht::base
