#include "model/collection_query.h"

#include <algorithm>
#include <array>
#include <bit>
#include <stdexcept>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/glob_pattern.h"
#include "base/varint.h"
#include "model/tree/collection_tree.h"

namespace dht::base {
namespace {

using QueryKind = CollectionQuery::Kind;

/// A pattern looks at every byte of a name, while the other queries skip from one element to the next.
constexpr std::size_t kPatternCostFactor = 8;
constexpr std::size_t kMostScannedBytes = std::size_t{1} << 20U;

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
  if (type > static_cast<std::uint64_t>(kLastValueType)) return std::nullopt;
  return Excerpt{static_cast<ValueType>(type), size, number, std::string(bytes)};
}

/// Nullopt if the pattern matches all names. The sender must refuse a malformed pattern.
std::optional<GlobPattern> pattern_in(std::string_view text) try {
  return text == "*" ? std::nullopt : std::optional<GlobPattern>(text);
} catch (const std::invalid_argument&) {
  return GlobPattern("");
}

/// Returns the next cursor.
std::uint64_t scan(const FlatView& all, const CollectionQuery& query, auto visitor) {
  const auto cursor = static_cast<std::uint64_t>(query.first);
  all.visit(RankRange{0, all.size()}, [&](std::string_view name, std::string_view value) {
    return (cursor != 0 && crc32c(name) < cursor) || visitor(name, value);
  });
  return 0;
}

/// The cursor is the CRC32C of the next name. So the names that share it must come together.
std::uint64_t scan(CollectionTree& all, const CollectionQuery& query, auto visitor) {
  if (static_cast<std::uint64_t>(query.first) > UINT32_MAX) return 0;
  const std::uint64_t wanted = std::clamp<std::uint64_t>(query.limit, 1, kMostScannedBytes);
  std::optional<std::uint32_t> last;
  std::uint32_t next = 0;
  std::vector<Element> elements;
  std::size_t bytes = 0;
  const auto take = [&](std::string_view name, std::string_view value) {
    const std::uint32_t checksum = crc32c(name);
    const bool is_full = (elements.size() >= wanted || bytes >= kMostScannedBytes) && checksum != last;
    if (is_full) {
      next = checksum;
      return false;
    }
    last = checksum;
    bytes += name.size() + value.size() + 2;
    elements.push_back({name, value});
    return true;
  };
  // A visit asks for all pages of its range, so the range grows only for names that share their checksum.
  const std::size_t usual = std::min(wanted, 2 * kMostScannedBytes * all.size() / (all.flat_bytes() + 1) + 1);
  RankRange ranks{0, all.rank_of_checksum(static_cast<std::uint32_t>(query.first))};
  while (next == 0 && ranks.end < all.size() && !all.has_gap()) {
    ranks = {ranks.end, std::min(all.size(), ranks.end + usual + 1)};
    all.visit_by_checksum(ranks, take);
  }
  if (all.type() == ValueType::sorted_set) sort_by_score(elements);
  for (const Element& element : elements) {
    if (!visitor(element.name, element.value)) break;
  }
  return next;
}

/// Returns the next cursor.
std::uint64_t scan_sequence(auto& all, const CollectionQuery& query, Selection& selection) {
  const std::uint64_t usual = 2 * kMostScannedBytes * all.size() / all.flat_bytes() + 1;
  const std::size_t begin = std::min<std::uint64_t>(static_cast<std::uint64_t>(query.first), all.size());
  const std::size_t count =
      std::min<std::uint64_t>(std::clamp<std::uint64_t>(query.limit, 1, usual), all.size() - begin);
  std::size_t next = begin;
  std::size_t bytes = 0;
  all.visit(RankRange{begin, begin + count}, [&](std::string_view name, std::string_view value) {
    ++next;
    bytes += name.size() + value.size() + 2;
    return selection.add(name, value) && bytes < kMostScannedBytes;
  });
  return next == all.size() ? 0 : next;
}

std::size_t queried_rank(auto& set, const CollectionQuery& query) {
  const std::optional<std::string_view> score = set.find(query.text);
  if (!score) return set.size();
  const std::size_t rank = set.rank_of(decode_score(*score), query.text);
  return query.is_reversed ? set.size() - 1 - rank : rank;
}

/// The ranks within the scores or the names of the query.
RankRange queried_bounds(auto& set, const CollectionQuery& query) {
  if (query.kind == QueryKind::count_scores || query.kind == QueryKind::by_score)
    return ranks_within(set, query.scores);
  std::string_view ends = query.text;
  const std::string_view lowest = take_item(ends).value_or("+");
  return ranks_within(set, NameRange{lowest, take_item(ends).value_or("-")});
}

RankRange queried_range(auto& set, const CollectionQuery& query) {
  const auto mirrored = [&](RankRange ranks) {
    return query.is_reversed ? RankRange{set.size() - ranks.end, set.size() - ranks.begin} : ranks;
  };
  if (query.kind == QueryKind::by_rank) return mirrored(ranks_between(set.size(), query.first, query.last));
  RankRange ranks = mirrored(queried_bounds(set, query));
  ranks.begin += std::min(static_cast<std::size_t>(query.first), ranks.size());
  ranks.end = ranks.begin + std::min<std::size_t>(query.limit, ranks.size());
  return mirrored(ranks);
}

/// Returns the excerpt's number.
std::uint64_t select(auto& all, const CollectionQuery& query, Selection& selection) {
  if (is_sequence(all.type()) && query.kind != QueryKind::summary)
    return query.kind == QueryKind::scan ? scan_sequence(all, query, selection) : 0;
  const RankRange everything{0, all.size()};
  switch (query.kind) {
    case QueryKind::summary:
      if (all.flat_bytes() <= query.limit) selection.add_ranks(all, everything);
      return all.flat_bytes();
    case QueryKind::names:
      selection.add_ranks(all, everything);
      return 0;
    case QueryKind::matching:
    case QueryKind::scan: {
      const std::optional<GlobPattern> pattern = pattern_in(query.text);
      const auto add = [&](std::string_view name, std::string_view value) {
        return (pattern && !pattern->matches(name)) || selection.add(name, value);
      };
      if (query.kind == QueryKind::scan) return scan(all, query, add);
      all.visit(everything, add);
      return 0;
    }
    case QueryKind::sample:
      selection.add_ranks(all, random_ranks(all.size(), query.limit, query.text));
      return 0;
    case QueryKind::rank:
      return queried_rank(all, query);
    case QueryKind::count_scores:
    case QueryKind::count_names:
      return queried_bounds(all, query).size();
    case QueryKind::by_rank:
    case QueryKind::by_score:
    case QueryKind::by_name:
      selection.add_ranks(all, queried_range(all, query));
      return 0;
    case QueryKind::bytes:
      break;
  }
  return 0;
}

/// Nullopt if the elements would exceed `most_bytes`.
std::optional<Excerpt> excerpt_of(auto& all, const CollectionQuery& query, std::size_t most_bytes) {
  Excerpt excerpt{all.type(), all.length()};
  const bool needs_scores = query.kind >= QueryKind::rank && query.kind != QueryKind::scan;
  if (needs_scores && all.type() != ValueType::sorted_set) return excerpt;
  Selection selection(query.kind == QueryKind::names ? ValueType::set : all.type(), most_bytes);
  excerpt.number = select(all, query, selection);
  if (selection.is_too_large()) return std::nullopt;
  excerpt.elements = std::move(selection).finish().value_or("");
  return excerpt;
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
  const FlatView view(*all);
  return excerpt_of(view, query, SIZE_MAX).value_or(Excerpt());
}

}  // namespace

std::string encode_name_range(NameRange names) {
  std::string ends;
  append_item(ends, names.lowest);
  append_item(ends, names.highest);
  return ends;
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
  if (kind > static_cast<std::uint64_t>(QueryKind::scan) || direction > 1) return std::nullopt;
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
  const bool has_pattern = (query->kind == QueryKind::matching || query->kind == QueryKind::scan) && query->text != "*";
  return value.size() * (has_pattern ? kPatternCostFactor : 1);
}

std::expected<std::size_t, Errc> answer_query(std::string_view encoded_query, CollectionTree& tree,
                                              std::size_t most_bytes, StepResult& read) {
  const std::optional<CollectionQuery> query = decode_query(encoded_query);
  if (!query) return std::unexpected(Errc::invalid_argument);
  const std::optional<Excerpt> excerpt = excerpt_of(tree, *query, most_bytes);
  if (!excerpt) return std::unexpected(Errc::too_large);
  read.is_done = false;
  read.value = Value(encode_excerpt(*excerpt));
  if (query->kind == QueryKind::matching) return tree.flat_bytes() * kPatternCostFactor;
  const std::size_t scanned = query->kind == QueryKind::scan ? std::min<std::uint64_t>(query->limit, tree.size()) : 0;
  return read.value->size() + scanned * kPatternCostFactor;
}

Excerpt excerpt_in(const StepResult& read, const CollectionQuery& query) {
  if (!read.value) return {};
  std::optional<Excerpt> answer = read.is_done ? std::nullopt : decode_excerpt(read.value->view());
  return answer ? *std::move(answer) : run_query(query, read.value->view());
}

}  // namespace dht::base
