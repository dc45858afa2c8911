// CollectionQuery: asks for a number or for some elements of a collection, or for some bytes of a string, so that
// the primary need not send the whole value.
//
// A query is a hint on a read step. A table that answers the query skips the read (`is_done` is false), and returns the
// encoded Excerpt as the step's value. Any table may ignore the hint and return the whole value, as the tables of
// programs do. `excerpt_in` gives the same result in both cases.
//
// An encoded query has its numbers as varints, in the order of the fields, and then `text`. Signed numbers are in two's
// complement, and scores are their IEEE 754 bits. An encoded Excerpt has its numbers as varints, and then `elements`.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

#include <dht/transaction.h>

#include "model/collection.h"
#include "model/sorted_set.h"
#include "model/step_flags.h"

namespace dht::base {

class CollectionTree;

struct CollectionQuery {
  /// Each comment names the `number` or the `elements` of the Excerpt. The numbers of the kinds travel between nodes.
  enum class Kind : std::uint8_t {
    summary,   ///< the bytes of the value, and all elements if the value has at most `limit` bytes
    names,     ///< the names of all elements, as a set
    matching,  ///< the elements whose names match the GlobPattern `text`
    sample,    ///< up to `limit` different elements, which the seed `text` selects
    // The following kinds find nothing in a hash or set.
    rank,          ///< the rank of the member `text`, or the number of members if it is absent
    count_scores,  ///< the number of members within `scores`
    by_rank,       ///< the members from rank `first` to rank `last`, as for `ranks_between`
    by_score,      ///< up to `limit` members within `scores`, after skipping `first`. A negative `first` skips all
    // This kind finds only the type in a collection.
    bytes,  ///< the bytes of a string from `first` to `last`, as for GETRANGE. `number` is the size of the string
    // These two find nothing in a hash or set. `text` has the two ends of a NameRange, as items.
    count_names,  ///< the number of members within the range
    by_name,      ///< like `by_score`, for the range
    /// About `limit` elements from the cursor `first` on, of which it keeps those that match the GlobPattern `text`.
    /// `number` is the next cursor, or zero at the end. A flat form gives all that are left. In a sequence the cursor
    /// is a rank, and the pattern does not count. A sequence answers only this kind and `summary`.
    scan,
  };

  Kind kind = Kind::summary;
  bool is_reversed = false;  ///< ranks count from the highest member. The elements keep their stored order
  std::int64_t first = 0;
  std::int64_t last = 0;
  std::uint64_t limit = 0;
  ScoreRange scores{};
  std::string text{};
};

/// The result of a query. For an absent key all members have their defaults, and so for a string, except with
/// `Kind::bytes`.
struct Excerpt {
  ValueType type = ValueType::string;
  std::uint64_t size = 0;  ///< the number of elements in the whole collection, without the bookkeeping
  std::uint64_t number = 0;
  std::string elements{};  ///< in the stored form of a collection, or empty; or the bytes of a string

  /// Borrows `elements`.
  Collection collection() const noexcept { return Collection::in(elements).value_or(Collection(type)); }
  bool operator==(const Excerpt&) const = default;
};

std::string encode_query(const CollectionQuery& query);
/// Returns nullopt if the bytes are malformed, or if the kind is unknown.
std::optional<CollectionQuery> decode_query(std::string_view bytes);
std::string encode_excerpt(const Excerpt& excerpt);

/// The step borrows both arguments.
inline TransactionStep query_step(std::string_view key, std::string_view encoded_query) noexcept {
  return {.key = key, .value = encoded_query, .returns = TransactionStep::Returns::value_after, .flags = kReadHasQuery};
}
inline bool has_query(const TransactionStep& step) noexcept {
  return has_flag(step, kReadHasQuery) && step.action == TransactionStep::Action::read;
}

/// The answer is the entry's head (model/tree/head.h) if it has one, and else its value.
inline constexpr std::string_view kHeadQuery = "\x40";
/// The numbers of pages follow as varints. The answer has the first of these pages, as items.
inline constexpr std::string_view kPagesQuery = "\x41";

/// A read for a caller that needs no elements of a tree, or that reads its pages.
inline TransactionStep head_step(std::string_view key) noexcept { return query_step(key, kHeadQuery); }

std::string encode_name_range(NameRange names);

/// Gives `read` the answer to the query, or else all of `value`: if the query is malformed or not meant for a string.
/// Returns the cost, as the bytes of values that an edit could walk in the same time.
std::size_t answer_query(std::string_view encoded_query, std::string_view value, StepResult& read);
/// The same for a tree. Fails with Errc::too_large if the answer would exceed `most_bytes`.
std::expected<std::size_t, Errc> answer_query(std::string_view encoded_query, CollectionTree& tree,
                                              std::size_t most_bytes, StepResult& read);
/// `read` is the result of a `query_step` with this query, or of a plain read.
Excerpt excerpt_in(const StepResult& read, const CollectionQuery& query);

}  // namespace dht::base
