// DateLine: the header field Date (RFC 9110, 5.6.7 and 6.6.1). Formats it at most once a second.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include <fmt/core.h>

#include "http/limits.h"

namespace dhtd::http {

class DateLine {
 public:
  /// Returns the line with its line end, or an empty text if `limits` has no clock.
  std::string_view now(const Limits& limits) {
    if (limits.wall_clock_s == nullptr) return {};
    if (const std::int64_t now_s = limits.wall_clock_s(); now_s != formatted_s_) format(now_s);
    return line_;
  }

 private:
  void format(std::int64_t time_s) {
    constexpr std::string_view kDays = "SunMonTueWedThuFriSat";
    constexpr std::string_view kMonths = "JanFebMarAprMayJunJulAugSepOctNovDec";
    const std::chrono::sys_seconds time{std::chrono::seconds(time_s)};
    const auto day = std::chrono::floor<std::chrono::days>(time);
    const std::chrono::year_month_day date(day);
    const std::int64_t of_day_s = (time - day).count();
    line_ = fmt::format("Date: {}, {:02} {} {} {:02}:{:02}:{:02} GMT\r\n",
                        kDays.substr(std::size_t{3} * std::chrono::weekday(day).c_encoding(), 3), unsigned{date.day()},
                        kMonths.substr(std::size_t{3} * (unsigned{date.month()} - 1), 3), int{date.year()},
                        of_day_s / 3600, of_day_s / 60 % 60, of_day_s % 60);
    formatted_s_ = time_s;
  }

  std::int64_t formatted_s_ = -1;
  std::string line_;
};

}  // namespace dhtd::http
