// The model of three keys with hashes, sets and sorted sets, for ExactOrder. It shares no code with the library, and
// knows no pages. Answers are texts, so that they can be compared and shown.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/collections.h>

namespace dht::testing::simulation {

inline constexpr std::size_t kTreeKeys = 3;
/// The only key on which a step sets a TTL.
inline constexpr std::size_t kExpiringTree = kTreeKeys - 1;
/// The answer of a whole operation if one of its steps meets a string.
inline constexpr std::string_view kWrongTypeAnswer = "wrong type";
/// What `put_string` stores.
inline constexpr std::string_view kPlainString = "a string";

struct TreeStep {
  /// Each comment names the answer. An element has `number` as its value or score, or zero in a set.
  enum class Kind : std::uint8_t {
    // These change nothing.
    read,     ///< all elements
    size,     ///< their number
    find,     ///< the value of the first name, or nothing
    highest,  ///< the `number` last members of a sorted set
    // These may change the entry.
    grow,          ///< the number of new elements
    shrink,        ///< the number of erased elements
    increment,     ///< the sum; not for a set
    erase_scores,  ///< the number of erased members, which had scores up to `number`
    erase,         ///< 1 if the key existed, else 0
    expire,        ///< the same. The TTL is `number` ms
    copy,          ///< the same. It replaces the key with the index `number`
    replace,       ///< OK. It puts a whole collection
    put_string,    ///< OK
  };

  Kind kind = Kind::read;
  std::size_t key = 0;
  ValueType type = ValueType::hash;  ///< the same for all steps on one key
  std::vector<std::string> names{};  ///< they differ
  std::int64_t number = 0;
};

/// A transaction.
struct TreeOperation {
  std::vector<TreeStep> steps{};
  bool is_listing = false;  ///< its one step is a `read` or `size`, and may miss an entry that has a TTL
  /// Its one step is a `read` or `size`, which waits for another version than this one.
  std::optional<Version> changed_from{};
  bool may_evict = false;  ///< any entry may have been evicted before
};

/// An entry without elements that is no string is absent.
struct TreeEntry {
  std::map<std::string, std::int64_t> elements{};
  bool is_string = false;
  bool has_ttl = false;  ///< it may expire before any operation

  bool exists() const noexcept { return is_string || !elements.empty(); }
  auto operator<=>(const TreeEntry&) const = default;  // NOLINT(modernize-use-nullptr): a false positive
};

struct TreeState {
  std::array<TreeEntry, kTreeKeys> entries{};

  auto operator<=>(const TreeState&) const = default;  // NOLINT(modernize-use-nullptr): a false positive
};

struct TreeOutcome {
  TreeState after{};
  std::string answer{};
};

std::vector<TreeOutcome> outcomes_of(const TreeOperation& operation, const TreeState& before);
bool may_change(const TreeOperation& operation) noexcept;

/// Names with their values, in the order of an answer.
using TreeElements = std::vector<std::pair<std::string, std::string>>;
/// The answer for these elements. Only the order of a sorted set counts.
std::string text_of(ValueType type, TreeElements elements);
/// The answer of an operation whose steps have these answers.
std::string join_answers(const std::vector<std::string>& answers);
std::string text_of(const TreeState& state);
std::string text_of(const TreeOperation& operation);

}  // namespace dht::testing::simulation
