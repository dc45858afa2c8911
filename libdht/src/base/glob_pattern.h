// GlobPattern: a pattern of KEYS and SCAN, with `*`, `?`, `[a-z]`, `[^a]` and `\`.
//
// A match takes linear time, whatever the pattern is. It follows all ways through the pattern at once, with one bit for
// each element. Source: Baeza-Yates and Gonnet, "A new approach to text searching" (shift-and).
//
// Thread rule: immutable, usable from any thread.
#pragma once

#include <array>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dht::base {

class GlobPattern {
 public:
  /// An element is a byte, `?` or `[...]`. The bytes before the first wildcard do not count.
  static constexpr std::size_t kMostElements = 255;

  /// Throws std::invalid_argument if the pattern has too many elements.
  explicit GlobPattern(std::string_view pattern);

  /// Every matching text begins with these bytes.
  const std::string& prefix() const noexcept { return prefix_; }
  /// The runs of literal bytes, the prefix included. Every matching text contains each of them.
  const std::vector<std::string>& literals() const noexcept { return literals_; }
  bool matches(std::string_view text) const noexcept;
  /// Every matching text that begins with `beginning` goes on with these bytes. Nullopt if there is no such text.
  std::optional<std::string> prefix_after(std::string_view beginning) const;

 private:
  /// Bit i: the first i elements have matched.
  using States = std::bitset<kMostElements + 1>;

  /// Takes the next element from `pattern`.
  void add_element(std::string_view& pattern);
  void advance_on(unsigned char byte);
  States step(const States& states, char byte) const noexcept {
    return ((states & advancing_[places_[static_cast<unsigned char>(byte)]]) << 1) | (states & staying_);
  }
  /// `text` follows the prefix.
  States states_after(std::string_view text) const noexcept {
    States states = 1;
    for (const char byte : text)
      states = step(states, byte);
    return states;
  }
  /// Nullopt if a matching text may end here, or may go on in several ways.
  std::optional<char> only_next_byte(const States& states) const noexcept;

  std::string prefix_;
  std::vector<std::string> literals_;
  std::size_t elements_ = 0;
  /// For each byte, its place in `advancing_`. The bytes that the pattern does not name share the first one.
  std::array<std::uint16_t, 256> places_{};
  std::vector<States> advancing_ = {States()};  ///< the states whose next element matches the byte
  States staying_;                              ///< the states at a `*`
};

}  // namespace dht::base
