// StreamId: the id of an entry of a stream. NewId and StreamTrim: further words of the edits of a stream.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/big_endian.h"
#include "model/sequences/words.h"

namespace dht::base {

/// The name of an entry is this byte and its encoded id. Its value has the fields and their values, as items.
inline constexpr char kStreamEntryTag = 'x';

struct StreamId {
  static constexpr std::size_t kBytes = 16;

  std::uint64_t ms = 0;
  std::uint64_t sequence = 0;

  static constexpr StreamId highest() noexcept { return {UINT64_MAX, UINT64_MAX}; }
  /// Removes up to kBytes.
  static StreamId take(std::string_view& bytes) noexcept { return {take_big_endian(bytes), take_big_endian(bytes)}; }
  /// The id at the end of a name.
  static StreamId ending(std::string_view name) noexcept {
    name.remove_prefix(name.size() - std::min(name.size(), kBytes));
    return take(name);
  }

  /// The bytes sort like the ids.
  std::string encode(std::string prefix = {}) const {
    append_big_endian(prefix, ms);
    append_big_endian(prefix, sequence);
    return prefix;
  }
  std::string text() const { return std::to_string(ms) + '-' + std::to_string(sequence); }
  std::optional<StreamId> next() const noexcept {
    if (*this == highest()) return std::nullopt;
    return StreamId{ms + (sequence == UINT64_MAX ? 1 : 0), sequence + 1};
  }
  std::optional<StreamId> previous() const noexcept {
    if (*this == StreamId()) return std::nullopt;
    return StreamId{ms - (sequence == 0 ? 1 : 0), sequence - 1};
  }

  auto operator<=>(const StreamId&) const = default;  // NOLINT(modernize-use-nullptr): no pointer here
};

inline void append_word(std::string& edit, StreamId id) { append_item(edit, id.encode()); }
inline void append_word(std::string& edit, std::optional<StreamId> id) { append_item(edit, id ? id->encode() : ""); }

/// Nullopt for an empty word.
inline std::optional<StreamId> read_optional_id(WordReader& words) noexcept {
  std::string_view word = words.text();
  words.require(word.empty() || word.size() == StreamId::kBytes);
  return word.empty() ? std::nullopt : std::optional(StreamId::take(word));
}

inline StreamId read_id(WordReader& words) noexcept {
  const std::optional<StreamId> id = read_optional_id(words);
  words.require(id.has_value());
  return id.value_or(StreamId());
}

/// What the id in a `StreamEdit::add` means.
enum class NewId : std::uint8_t {
  exact,
  in_millisecond,  ///< the next id with its `ms`
  not_before,      ///< this id, or the next one after the stream's last
};

struct StreamTrim {
  std::uint64_t most_entries = INT64_MAX;
  StreamId least_id{};
  bool is_approximate = false;
  std::uint64_t most_erased = INT64_MAX;

  static StreamTrim read(WordReader& words) noexcept {
    return {words.count(), read_id(words), words.flag(), words.count()};
  }
};

inline void append_word(std::string& edit, const StreamTrim& trim) {
  append_word(edit, trim.most_entries);
  append_word(edit, trim.least_id);
  append_word(edit, trim.is_approximate);
  append_word(edit, trim.most_erased);
}

}  // namespace dht::base
