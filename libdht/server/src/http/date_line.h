// DateLine: the header field Date (RFC 9110, 5.6.7 and 6.6.1). Formats it at most once a second. Formatting is cheap
// and allocates nothing, because each connection and each answer from another thread has an object of its own.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <string_view>

#include "http/limits.h"

namespace dhtd::http {

class DateLine {
 public:
  /// Returns the line with its line end, or an empty text if `limits` has no clock.
  std::string_view now(const Limits& limits) {
    if (limits.wall_clock_s == nullptr) return {};
    if (const std::int64_t now_s = limits.wall_clock_s(); now_s != formatted_s_) format(now_s);
    return {line_.data(), line_.size()};
  }

 private:
  static constexpr std::string_view kPattern = "Date: Www, DD Mmm YYYY hh:mm:ss GMT\r\n";

  void format(std::int64_t time_s) noexcept;

  std::int64_t formatted_s_ = std::numeric_limits<std::int64_t>::min();
  std::array<char, kPattern.size()> line_{};
};

}  // namespace dhtd::http
