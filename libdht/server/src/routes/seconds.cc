#include "routes/seconds.h"

#include <charconv>
#include <cmath>
#include <cstdint>
#include <iterator>
#include <system_error>

#include <fmt/format.h>

#include <dht/units.h>

namespace dhtd {

using std::chrono::milliseconds;

std::optional<milliseconds> to_milliseconds(double seconds, milliseconds longest) noexcept {
  // The product of 0.07 and 1000 is a little more than 70, which must not become 71.
  constexpr double kRoundingError = 1e-4;
  const double ms = std::ceil(seconds * 1000 - kRoundingError);
  if (!(seconds > 0) || !(ms <= static_cast<double>(longest.count()))) return std::nullopt;
  return milliseconds(ms < 1 ? 1 : static_cast<std::int64_t>(ms));
}

std::optional<milliseconds> parse_seconds(std::string_view text, milliseconds longest) noexcept {
  double seconds = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, seconds);
  if (parsed.ec == std::errc() && parsed.ptr == end) return to_milliseconds(seconds, longest);
  const auto time = dht::parse_duration(text, /*bare_unit=*/std::chrono::microseconds(0));
  if (!time || time->count() <= 0) return std::nullopt;
  const auto rounded = std::chrono::ceil<milliseconds>(*time);
  return rounded <= longest ? std::optional(rounded) : std::nullopt;
}

void append_seconds(std::string& out, milliseconds time) {
  fmt::format_to(std::back_inserter(out), "{}", time.count() / 1000);
  const auto rest = time.count() % 1000;
  if (rest == 0) return;
  fmt::format_to(std::back_inserter(out), ".{:03}", rest);
  out.erase(out.find_last_not_of('0') + 1);
}

std::string ttl_header(std::optional<std::chrono::milliseconds> ttl) {
  if (!ttl) return {};
  std::string line = "DHT-TTL: ";
  append_seconds(line, *ttl);
  return line.append("\r\n");
}

}  // namespace dhtd
