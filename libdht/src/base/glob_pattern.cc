#include "base/glob_pattern.h"

#include <algorithm>
#include <stdexcept>

namespace dht::base {
namespace {

using ByteSet = std::bitset<256>;

/// Longer than the longest key with every byte escaped.
constexpr std::size_t kLongestPattern = 256 * 1024;
constexpr const char* kPatternTooLong =
    "the pattern is too long: at most 255 characters may follow its first wildcard. Use a shorter pattern.";

bool take_if(std::string_view& pattern, char wanted) noexcept {
  if (!pattern.starts_with(wanted)) return false;
  pattern.remove_prefix(1);
  return true;
}

/// Takes one byte, which may be escaped.
unsigned char take_literal(std::string_view& pattern) noexcept {
  if (pattern.size() > 1) take_if(pattern, '\\');
  const char literal = pattern.front();
  pattern.remove_prefix(1);
  return static_cast<unsigned char>(literal);
}

/// `pattern` begins after the `[`. As in Redis, the end of the pattern closes the set, and a range may be reversed.
ByteSet take_set(std::string_view& pattern) noexcept {
  const bool is_negated = take_if(pattern, '^');
  ByteSet bytes;
  while (!pattern.empty() && !take_if(pattern, ']')) {
    if (pattern.size() < 3 || pattern[0] == '\\' || pattern[1] != '-') {
      bytes[take_literal(pattern)] = true;
      continue;
    }
    const auto [low, high] =
        std::minmax({static_cast<unsigned char>(pattern[0]), static_cast<unsigned char>(pattern[2])});
    bytes |= (~ByteSet() << low) & (~ByteSet() >> (255U - high));
    pattern.remove_prefix(3);
  }
  return is_negated ? ~bytes : bytes;
}

}  // namespace

GlobPattern::GlobPattern(std::string_view pattern) {
  if (pattern.size() > kLongestPattern) throw std::invalid_argument(kPatternTooLong);
  while (!pattern.empty() && pattern.front() != '*' && pattern.front() != '?' && pattern.front() != '[')
    prefix_ += static_cast<char>(take_literal(pattern));
  literals_.push_back(prefix_);
  while (!pattern.empty()) {
    if (pattern.front() != '*' && pattern.front() != '?' && pattern.front() != '[') {
      std::string_view literal = pattern;
      literals_.back() += static_cast<char>(take_literal(literal));
    } else if (!literals_.back().empty()) {
      literals_.emplace_back();
    }
    if (take_if(pattern, '*')) {
      staying_[elements_] = true;
      continue;
    }
    if (elements_ == kMostElements) throw std::invalid_argument(kPatternTooLong);
    add_element(pattern);
  }
}

void GlobPattern::add_element(std::string_view& pattern) {
  if (take_if(pattern, '?')) {
    for (States& states : advancing_)
      states[elements_] = true;
  } else if (take_if(pattern, '[')) {
    const ByteSet bytes = take_set(pattern);
    for (std::size_t byte = 0; byte < bytes.size(); ++byte) {
      if (bytes[byte]) advance_on(static_cast<unsigned char>(byte));
    }
  } else {
    advance_on(take_literal(pattern));
  }
  ++elements_;
}

void GlobPattern::advance_on(unsigned char byte) {
  if (places_[byte] == 0) {
    places_[byte] = static_cast<std::uint16_t>(advancing_.size());
    advancing_.push_back(advancing_.front());
  }
  advancing_[places_[byte]][elements_] = true;
}

bool GlobPattern::matches(std::string_view text) const noexcept {
  if (!text.starts_with(prefix_)) return false;
  text.remove_prefix(prefix_.size());
  if (elements_ == 0) return text.empty() || staying_[0];
  return states_after(text)[elements_];
}

std::optional<std::string> GlobPattern::prefix_after(std::string_view beginning) const {
  if (prefix_.starts_with(beginning)) return prefix_.substr(beginning.size());
  if (!beginning.starts_with(prefix_)) return std::nullopt;
  States states = states_after(beginning.substr(prefix_.size()));
  if (states.none()) return std::nullopt;
  std::string bytes;
  while (const std::optional<char> byte = only_next_byte(states)) {
    bytes += *byte;
    states = step(states, *byte);
  }
  return bytes;
}

std::optional<char> GlobPattern::only_next_byte(const States& states) const noexcept {
  if (states[elements_] || (states & staying_).any()) return std::nullopt;
  std::optional<char> only;
  for (std::size_t byte = 0; byte < places_.size(); ++byte) {
    if ((states & advancing_[places_[byte]]).none()) continue;
    if (only) return std::nullopt;
    only = static_cast<char>(byte);
  }
  return only;
}

}  // namespace dht::base
