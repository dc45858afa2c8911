// The words of an edit of a sequence. Each is an item, and a number is a decimal text.
//
// Thread rule: plain values. A reader borrows the edit.
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/integer_text.h"
#include "model/collection.h"

namespace dht::base {

inline void append_word(std::string& edit, std::string_view text) { append_item(edit, text); }
void append_word(std::string& edit, std::integral auto number) {
  append_item(edit, std::to_string(static_cast<std::int64_t>(number)));
}

/// Further words may be appended.
std::string make_edit(auto kind, const auto&... words) {
  std::string edit(1, static_cast<char>(std::to_underlying(kind)));
  (append_word(edit, words), ...);
  return edit;
}

/// A missing or malformed word counts as empty or zero. So read all words, and ask `is_whole` before any change.
class WordReader {
 public:
  explicit WordReader(std::string_view edit) noexcept : rest_(edit.substr(1)) {}

  std::string_view text() noexcept { return checked(take_item(rest_)); }
  std::int64_t integer() noexcept { return checked(parse_integer(text())); }
  /// An integer that must not be negative.
  std::uint64_t count() noexcept {
    const std::int64_t number = integer();
    require(number >= 0);
    return number >= 0 ? static_cast<std::uint64_t>(number) : 0;
  }
  bool flag() noexcept { return integer() != 0; }
  void require(bool holds) noexcept { has_failed_ |= !holds; }

  bool has_more() const noexcept { return !has_failed_ && !rest_.empty(); }
  bool is_whole() const noexcept { return !has_failed_ && rest_.empty(); }

 private:
  template <typename Word>
  Word checked(std::optional<Word> word) noexcept {
    require(word.has_value());
    return word.value_or(Word());
  }

  std::string_view rest_;
  bool has_failed_ = false;
};

}  // namespace dht::base
