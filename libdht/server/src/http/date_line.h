// DateLine: the header field Date (RFC 9110, 5.6.7 and 6.6.1), which is formatted at most once a second. Each worker
// has one. Another thread writes `placeholder` into its answer, and the worker calls `fill_in`.
//
// Thread rule: used from the worker's thread. Any thread may call `placeholder`.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "http/limits.h"

namespace dhtd::http {

class DateLine {
 public:
  /// `limits` must outlive this object. Without its clock, all lines are empty.
  explicit DateLine(const Limits& limits) noexcept : limits_(limits) {}

  /// Returns the line with its line end. The result is valid until the next call.
  std::string_view current();
  std::string_view placeholder() const noexcept { return limits_.wall_clock_s == nullptr ? "" : kPlaceholder; }
  /// Replaces the placeholder, which follows the status line.
  void fill_in(std::string& answer);

 private:
  static constexpr std::string_view kPlaceholder = "Date: Www, DD Mmm YYYY hh:mm:ss GMT\r\n";

  const Limits& limits_;
  std::array<char, kPlaceholder.size()> line_{};
  std::int64_t formatted_s_ = INT64_MIN;
};

}  // namespace dhtd::http
