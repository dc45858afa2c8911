#include "http/date_line.h"

#include <cstdint>

#include <fmt/chrono.h>

namespace dhtd::http {

std::string_view current_date_line(const Limits& limits) {
  constexpr std::size_t kLineBytes = std::string_view("Date: Www, DD Mmm YYYY hh:mm:ss GMT\r\n").size();
  thread_local char line[kLineBytes];
  thread_local std::int64_t formatted_s = INT64_MIN;
  if (limits.wall_clock_s == nullptr) return {};
  if (const std::int64_t now_s = limits.wall_clock_s(); now_s != formatted_s) {
    fmt::format_to_n(&line[0], kLineBytes, "Date: {:%a, %d %b %Y %H:%M:%S} GMT\r\n", fmt::gmtime(now_s));
    formatted_s = now_s;
  }
  return {line, kLineBytes};
}

}  // namespace dhtd::http
