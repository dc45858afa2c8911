// The edits of a sorted set (model/collection.h), and its ranges. Their words are binary, so they are no
// `Edit::Kind`: the public interface has functions such as `Edit::put_score`.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "model/collection.h"
#include "model/edit.h"
#include "model/ranks.h"

namespace dht::base {

/// Each comment names the words, and then the answer. Scores are encoded, and other numbers are decimal texts. The
/// numbers of the kinds travel between nodes.
enum class SortedSetEdit : std::uint8_t {
  put = 64,      ///< ScoreOptions, score, name, score, name...: see ScoreOptions
  erase,         ///< names: the number of erased members
  find,          ///< names: the members that exist, as a sorted set, or nullopt. Changes nothing
  erase_scores,  ///< the two ends of a ScoreRange: the number of erased members
  erase_ranks,   ///< the arguments of `ranks_between`: the number of erased members
  pop_ranks,     ///< the same: the erased members as a sorted set, or nullopt
  erase_names,   ///< the two ends of a NameRange: the number of erased members. Release 0.8.0 refuses it
};

/// The bits of a word of one byte. Without a bit, a put answers the number of new members.
struct ScoreOptions {
  enum Bit : std::uint8_t {
    only_absent = 1,
    only_present = 2,
    only_greater = 4,
    only_less = 8,
    counts_changes = 16,
    /// Adds to the score, and answers the sum, or nullopt if another bit forbids it. Errc::out_of_range means NaN.
    increments = 32,
    restores = 64,  ///< see `is_restoration`
  };
  std::uint8_t bits = 0;

  bool has(Bit bit) const noexcept { return (bits & bit) != 0; }
};

inline std::optional<SortedSetEdit> sorted_set_kind_of(std::string_view edit) noexcept {
  const auto kind = static_cast<SortedSetEdit>(kind_of_edit(edit));
  return kind >= SortedSetEdit::put && kind <= SortedSetEdit::erase_names ? std::optional(kind) : std::nullopt;
}

/// The range that an edit erases or pops in a set of this size. Returns nullopt if `words` are malformed.
std::optional<MemberRange> range_of_edit(SortedSetEdit kind, std::string_view words, std::size_t members) noexcept;

/// See `apply_edit`. `words` may be malformed.
EditResult edit_sorted_set(SortedSetEdit kind, std::string_view words, std::optional<std::string_view> value,
                           std::size_t max_value_bytes);

}  // namespace dht::base
