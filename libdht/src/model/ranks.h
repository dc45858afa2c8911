// Ranks in a collection. The templates take a FlatView or a CollectionTree, so each rule exists once for both forms.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "model/collection.h"

namespace dht::base {

/// Includes both ends.
struct ScoreRange {
  double lowest = 0;
  double highest = 0;
};

/// Each end is written as in Redis: "-" or "+" for no limit, or "[" or "(" and a name that is included or excluded.
/// It is meant for members with equal scores. Otherwise the names are looked up among those with the lowest score.
struct NameRange {
  std::string_view lowest{};
  std::string_view highest{};
};

inline bool is_name_bound(std::string_view end) noexcept {
  return end == "-" || end == "+" || end.starts_with('[') || end.starts_with('(');
}

/// Excludes `end`, which is never before `begin`.
struct RankRange {
  std::size_t begin = 0;
  std::size_t end = 0;

  std::size_t size() const noexcept { return end - begin; }
};

using MemberRange = std::variant<RankRange, ScoreRange, NameRange>;

/// Includes both ends. A negative rank counts from the highest member.
RankRange ranks_between(std::size_t members, std::int64_t first, std::int64_t last) noexcept;
/// Draws `count` different ranks below `size`, or all of them, and sorts them. Equal arguments give equal ranks.
std::vector<std::size_t> random_ranks(std::size_t size, std::uint64_t count, std::string_view seed);

/// The order of the flat form of a sorted set.
void sort_by_score(std::span<Element> members);

/// A flat collection with the calls of a CollectionTree.
class FlatView {
 public:
  explicit FlatView(const Collection& all) noexcept : all_(all) {}

  ValueType type() const noexcept { return all_.type(); }
  std::size_t size() const noexcept { return all_.size(); }
  std::size_t length() const noexcept { return all_.length(); }
  std::size_t flat_bytes() const noexcept { return all_.items().size() + kCollectionOverheadBytes; }
  std::optional<std::string_view> find(std::string_view name) const noexcept { return all_.find(name); }

  void visit(RankRange ranks, auto visitor) const {
    std::size_t rank = 0;
    for (auto at = all_.begin(); rank < ranks.end; ++at) {
      if (rank++ >= ranks.begin && !visitor((*at).name, (*at).value)) return;
    }
  }
  void visit(std::span<const std::size_t> ranks, auto visitor) const {
    std::size_t rank = 0;
    for (auto at = all_.begin(); !ranks.empty(); ++at) {
      if (rank++ != ranks.front()) continue;
      if (!visitor((*at).name, (*at).value)) return;
      ranks = ranks.subspan(1);
    }
  }
  std::size_t rank_of(double score, std::string_view name) const noexcept {
    std::size_t rank = 0;
    for (const Element& member : all_) {
      if (std::pair(decode_score(member.value), member.name) >= std::pair(score, name)) break;
      ++rank;
    }
    return rank;
  }

 private:
  Collection all_;
};

inline RankRange ranks_within(auto& /*set*/, RankRange ranks) noexcept { return ranks; }

RankRange ranks_within(auto& set, ScoreRange scores) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  const std::size_t begin = scores.lowest == -kInfinity ? 0 : set.rank_of(scores.lowest, {});
  const std::size_t end =
      scores.highest == kInfinity ? set.size() : set.rank_of(std::nextafter(scores.highest, kInfinity), {});
  return {begin, std::max(begin, end)};
}

RankRange ranks_within(auto& set, NameRange names) {
  double score = 0;
  set.visit(RankRange{0, std::min<std::size_t>(set.size(), 1)}, [&score](std::string_view, std::string_view value) {
    score = decode_score(value);
    return false;
  });
  const auto rank_at = [&](std::string_view end, char passes_name) -> std::size_t {
    if (end.empty() || end == "-" || end == "+") return end == "+" ? set.size() : 0;
    std::string name(end.substr(1));
    if (end.front() == passes_name) name += '\0';
    return set.rank_of(score, name);
  };
  const std::size_t begin = rank_at(names.lowest, '(');
  return {begin, std::max(begin, rank_at(names.highest, '['))};
}

RankRange ranks_in(auto& set, const MemberRange& range) {
  return std::visit([&set](auto bounds) { return ranks_within(set, bounds); }, range);
}

/// Collects elements in a flat form, up to a size.
class Selection {
 public:
  Selection(ValueType type, std::size_t most_bytes) : out_(type), most_bytes_(most_bytes) {}

  /// Returns false if the selection has become too large.
  bool add(std::string_view name, std::string_view value) {
    out_.add(name, value);
    return !is_too_large();
  }
  void add_ranks(auto& collection, const auto& ranks) {
    collection.visit(ranks, [this](std::string_view name, std::string_view value) { return add(name, value); });
  }
  bool is_too_large() const noexcept { return out_.bytes() > most_bytes_; }
  std::optional<std::string> finish() && { return std::move(out_).finish(); }

 private:
  CollectionWriter out_;
  std::size_t most_bytes_;
};

}  // namespace dht::base
