#include <cerrno>
#include <charconv>
#include <cmath>
#include <limits>
#include <system_error>

#include <fmt/format.h>

#include <dht/units.h>

#include "base/float_text.h"
#include "base/letter_case.h"
#include "base/split.h"

namespace dht {
namespace {

using base::equal_ignoring_case;

struct TimeUnit {
  std::string_view names;  ///< each between blanks
  double microseconds;
};
constexpr TimeUnit kTimeUnits[] = {
    {" us usec µs ", 1},
    {" ms msec ", 1e3},
    {" s sec secs second seconds ", 1e6},
    {" m min mins minute minutes ", 60e6},
    {" h hr hour hours ", 3600e6},
    {" d day days ", 86400e6},
};

/// A number, and the word after it.
struct Quantity {
  std::string_view digits;
  double number = 0;
  std::string_view unit;
};

/// Removes a quantity from the front of `text`, which has no blanks at its ends.
std::optional<Quantity> take_quantity(std::string_view& text) noexcept {
  if (text.starts_with('+')) text.remove_prefix(1);
  Quantity taken;
  if (text.starts_with('+') || text.starts_with('-')) return std::nullopt;
  // The libc++ of most macOS versions has no std::from_chars for `double`.
  const std::string decimal(text.substr(0, text.find_first_not_of("0123456789.eE+-")));
  char* end = nullptr;
  errno = 0;
  taken.number = ::strtod_l(decimal.c_str(), &end, base::plain_locale());
  if (end == decimal.c_str() || errno == ERANGE) return std::nullopt;
  taken.digits = text.substr(0, static_cast<std::size_t>(end - decimal.c_str()));
  text = base::trim(text.substr(taken.digits.size()));
  taken.unit = text.substr(0, text.find_first_of("0123456789. \t"));
  text = base::trim(text.substr(taken.unit.size()));
  return taken;
}

std::optional<unsigned> shift_of_size_unit(std::string_view unit) noexcept {
  if (equal_ignoring_case("b", unit) || equal_ignoring_case("byte", unit) || equal_ignoring_case("bytes", unit))
    return 0;
  constexpr std::string_view kLetters = "kmgt";
  for (unsigned i = 0; i < kLetters.size(); ++i) {
    if (unit.empty() || kLetters[i] != base::to_lower(unit.front())) continue;
    const std::string_view rest = unit.substr(1);
    if (rest.empty() || equal_ignoring_case("b", rest) || equal_ignoring_case("i", rest) ||
        equal_ignoring_case("ib", rest))
      return 10 * (i + 1);
  }
  return std::nullopt;
}

std::optional<double> microseconds_in(std::string_view unit) noexcept {
  for (const TimeUnit& known : kTimeUnits) {
    for (std::string_view names = known.names.substr(1); !names.empty(); names.remove_prefix(names.find(' ') + 1)) {
      if (equal_ignoring_case(names.substr(0, names.find(' ')), unit)) return known.microseconds;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::uint64_t> parse_count(std::string_view text) noexcept {
  text = base::trim(text);
  if (text.starts_with('+')) text.remove_prefix(1);
  const bool is_hexadecimal = equal_ignoring_case("0x", text.substr(0, 2));
  if (is_hexadecimal) text.remove_prefix(2);
  std::uint64_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count, is_hexadecimal ? 16 : 10);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(count) : std::nullopt;
}

std::optional<std::uint64_t> parse_byte_size(std::string_view text) noexcept {
  if (const auto bare = parse_count(text)) return bare;
  text = base::trim(text);
  const std::optional<Quantity> size = take_quantity(text);
  const std::optional<unsigned> shift = size ? shift_of_size_unit(size->unit) : std::nullopt;
  if (!shift || !text.empty()) return std::nullopt;
  // A double cannot hold every whole number.
  if (const auto whole = parse_count(size->digits))
    return *whole <= std::numeric_limits<std::uint64_t>::max() >> *shift ? std::optional(*whole << *shift)
                                                                         : std::nullopt;
  const double bytes = std::ldexp(size->number, static_cast<int>(*shift));
  // A size that is rounded to zero could mean "no limit".
  if (*shift == 0 || bytes >= 0x1p64 || (bytes > 0 && bytes < 1)) return std::nullopt;
  return static_cast<std::uint64_t>(bytes);
}

std::string format_byte_size(std::uint64_t bytes) {
  if (bytes < 1024) return fmt::format("{} B", bytes);
  double size = static_cast<double>(bytes) / 1024;
  const char* unit = "KMGTPE";
  for (; size >= 1024; size /= 1024)
    ++unit;
  return fmt::format("{:.1f} {}iB", size, *unit);
}

std::optional<std::chrono::microseconds> parse_duration(std::string_view text,
                                                        std::chrono::microseconds bare_unit) noexcept {
  const std::optional<std::uint64_t> bare = parse_count(text);
  if (bare && bare_unit.count() == 0) return std::nullopt;
  double sum_us = static_cast<double>(bare.value_or(0)) * static_cast<double>(bare_unit.count());
  text = base::trim(text);
  for (bool is_first = true; !bare && (is_first || !text.empty()); is_first = false) {
    const std::optional<Quantity> part = take_quantity(text);
    if (!part) return std::nullopt;
    const bool is_bare = is_first && part->unit.empty() && text.empty() && bare_unit.count() != 0;
    const auto unit_us = is_bare ? static_cast<double>(bare_unit.count()) : microseconds_in(part->unit);
    if (!unit_us) return std::nullopt;
    sum_us += part->number * *unit_us;
  }
  if (sum_us >= 0x1p62) return std::nullopt;
  return std::chrono::microseconds(std::llround(sum_us));
}

}  // namespace dht
