#include "http/date_line.h"

#include <chrono>
#include <cstring>

namespace dhtd::http {

void DateLine::format(std::int64_t time_s) noexcept {
  constexpr std::string_view kDays = "SunMonTueWedThuFriSat";
  constexpr std::string_view kMonths = "JanFebMarAprMayJunJulAugSepOctNovDec";
  const std::chrono::sys_seconds time{std::chrono::seconds(time_s)};
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date(day);
  const auto year = static_cast<unsigned>(int{date.year()});
  const auto of_day_s = static_cast<unsigned>((time - day).count());
  const auto set_two_digits = [this](std::size_t offset, unsigned number) {
    line_[offset] = static_cast<char>('0' + number / 10);
    line_[offset + 1] = static_cast<char>('0' + number % 10);
  };
  kPattern.copy(line_.data(), line_.size());
  std::memcpy(&line_[6], &kDays[std::size_t{3} * std::chrono::weekday(day).c_encoding()], 3);
  set_two_digits(11, unsigned{date.day()});
  std::memcpy(&line_[14], &kMonths[std::size_t{3} * (unsigned{date.month()} - 1)], 3);
  set_two_digits(18, year / 100 % 100);
  set_two_digits(20, year % 100);
  set_two_digits(23, of_day_s / 3600);
  set_two_digits(26, of_day_s / 60 % 60);
  set_two_digits(29, of_day_s % 60);
  formatted_s_ = time_s;
}

}  // namespace dhtd::http
