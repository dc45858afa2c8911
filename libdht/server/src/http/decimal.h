// write_decimal: writes a number eight digits at a time. Most answers have an ETag of 16 or more digits, for which
// std::to_chars takes as long as the rest of the answer's head. fmt costs a GET over 1 % more instructions.
//
// Thread rule: pure functions.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>

namespace dhtd::http {

inline constexpr std::size_t kMostDecimalDigits = 20;

/// Returns the digits of a number below 10^8, one in each byte. The lowest byte has the first digit.
constexpr std::uint64_t eight_digits(std::uint64_t number) noexcept {
  // Each multiplication and shift divides all lanes at once: two lanes by 100, and then four lanes by 10.
  const std::uint64_t fours = number / 10'000 | (number % 10'000) << 32;
  const std::uint64_t hundreds = (fours * 10'486 >> 20) & 0x7F'0000'007F;
  const std::uint64_t twos = hundreds | (fours - 100 * hundreds) << 16;
  const std::uint64_t tens = (twos * 103 >> 10) & 0xF'000F'000F'000F;
  return tens | (twos - 10 * tens) << 8;
}

/// Returns the end of the digits. May overwrite up to kMostDecimalDigits bytes, even for a short number.
[[gnu::flatten]] inline char* write_decimal(char* at, std::uint64_t number) noexcept {
  constexpr std::uint64_t kGroup = 100'000'000;
  const auto write = [&at](std::uint64_t digits, int skipped) {
    std::uint64_t text = (digits | 0x3030'3030'3030'3030) >> (8 * skipped);
    if constexpr (std::endian::native == std::endian::big) text = std::byteswap(text);
    std::memcpy(at, &text, sizeof text);
    at += 8 - skipped;
  };
  const auto write_first = [&write](std::uint64_t digits) {
    write(digits, digits == 0 ? 7 : std::countr_zero(digits) / 8);
  };
  if (number < kGroup) {
    write_first(eight_digits(number));
    return at;
  }
  if (const std::uint64_t high = number / kGroup; high < kGroup) {
    write_first(eight_digits(high));
  } else {
    write_first(eight_digits(high / kGroup));
    write(eight_digits(high % kGroup), 0);
  }
  write(eight_digits(number % kGroup), 0);
  return at;
}

}  // namespace dhtd::http
