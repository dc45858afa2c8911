// What an Edit (dht/collections.h) does to a value. Its bytes are the number of its kind, and its words as items.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>

#include <dht/collections.h>

namespace dht::base {

/// An edit may be this much larger than a value, so that it can write a string of the largest size.
inline constexpr std::size_t kEditOverheadBytes = 64;

/// An edit that only the server makes, and only protocol 6 has. Its words are the offset of a bit, from the highest bit
/// of the first byte on, and "0" or "1". It answers the former bit.
inline constexpr auto kSetBit = static_cast<Edit::Kind>(32);

/// An addition with Bounds. Its words are the amount, the lowest sum and the highest. It answers the sum. It is an edit
/// because an older primary refuses an unknown edit, but would ignore a further field of an `add`.
inline constexpr auto kAddWithin = static_cast<Edit::Kind>(33);

/// The edits of one collection that a script has made on its copy. Its words are these edits, and it has no answer.
inline constexpr auto kEditList = static_cast<Edit::Kind>(34);

/// A part of a collection that an import stores. Its words are "1" for the last part or else "0", and the elements in
/// their flat form. The key must be absent, or have the earlier parts.
inline constexpr auto kSlice = static_cast<Edit::Kind>(35);

struct EditResult {
  std::error_code error{};
  bool is_change = false;
  std::optional<std::string> value{};  ///< after a change; nullopt erases the entry
  std::optional<std::string> answer{};
  std::string_view events{};  ///< see model/key_events.h. Static, and empty if they follow from the edit's kind
};

/// What only the primary knows. The edits of a queue need it.
struct EditContext {
  std::optional<std::uint64_t> now_ms{};  ///< the cluster time; nullopt on a copy of the entry
  Version new_id = 0;                     ///< for a new job
  std::uint32_t waiting_reads = 0;        ///< of the key
};

/// An empty edit gets a number that no kind has.
inline Edit::Kind kind_of_edit(std::string_view edit) noexcept {
  return static_cast<Edit::Kind>(edit.empty() ? '\377' : edit.front());
}
/// An absent value counts as 0.
std::expected<std::int64_t, Errc> sum_of(std::optional<std::string_view> value, std::int64_t amount) noexcept;
std::string encode_edit(Edit::Kind kind, std::span<const std::string_view> words);
/// Nullopt unless the edit is that of a collection, which `apply_edit` takes.
std::optional<ValueType> type_edited_by(std::string_view edit) noexcept;
/// True for all edits that may meet, or make, a collection above the limit of a value.
inline bool edits_collection(std::string_view edit) noexcept {
  return type_edited_by(edit) || kind_of_edit(edit) == kEditList || kind_of_edit(edit) == kSlice;
}

/// The words of `Edit::Kind::pop_members`.
struct RandomPop {
  std::uint64_t count = 0;
  std::string_view seed{};
};
std::optional<RandomPop> random_pop_in(std::string_view words) noexcept;

/// A random pop depends on the form of the set. So if it has run on a copy, the primary must get the edit that this
/// returns for its answer. Nullopt for any other edit, and if nothing was popped.
std::optional<std::string> repeatable_edit(std::string_view edit, std::string_view answer);

/// True for the kinds that change nothing.
bool is_search(std::string_view edit) noexcept;
/// About the most bytes that the edit adds. Zero if it only erases, which must work when memory is full.
std::uint64_t most_growth(std::string_view edit) noexcept;
/// `edit` may be malformed. A value that is over the limit already may still shrink.
EditResult apply_edit(std::string_view edit, std::optional<std::string_view> value, std::size_t max_value_bytes,
                      const EditContext& context = {});
/// True if the edit gives back what a pop has taken. It passes a full node, so no Client may send it.
bool is_restoration(std::string_view edit) noexcept;

}  // namespace dht::base
