#include "http/date_line.h"

#include <fmt/chrono.h>

namespace dhtd::http {

std::string_view DateLine::current() {
  if (limits_.wall_clock_s == nullptr) return {};
  if (const std::int64_t now_s = limits_.wall_clock_s(); now_s != formatted_s_) {
    fmt::format_to_n(line_.data(), line_.size(), "Date: {:%a, %d %b %Y %H:%M:%S} GMT\r\n", fmt::gmtime(now_s));
    formatted_s_ = now_s;
  }
  return {line_.data(), line_.size()};
}

void DateLine::fill_in(std::string& answer) {
  const std::string_view line = current();
  answer.replace(answer.find('\n') + 1, line.size(), line);
}

}  // namespace dhtd::http
