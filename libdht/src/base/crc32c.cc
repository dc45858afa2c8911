#include "base/crc32c.h"

#include <array>
#include <cstddef>
#include <cstring>
#include <utility>

#if defined(__x86_64__)
#include <nmmintrin.h>
#endif

namespace dht::base {
namespace {

constexpr std::uint32_t kReflectedPolynomial = 0x82F63B78u;
constexpr std::size_t kSlices = 8;
using SliceTable = std::array<std::array<std::uint32_t, 256>, kSlices>;

/// kTable[0] advances a checksum by one byte. kTable[n] advances it by one byte and n zero bytes ("slicing by 8").
constexpr SliceTable make_table() {
  SliceTable table{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    std::uint32_t crc = byte;
    for (int bit = 0; bit < 8; ++bit)
      crc = (crc >> 1) ^ ((crc & 1) != 0 ? kReflectedPolynomial : 0);
    table[0][byte] = crc;
  }
  for (std::size_t slice = 1; slice < kSlices; ++slice) {
    for (std::size_t byte = 0; byte < 256; ++byte) {
      const std::uint32_t before = table[slice - 1][byte];
      table[slice][byte] = (before >> 8) ^ table[0][before & 0xFF];
    }
  }
  return table;
}
constexpr SliceTable kTable = make_table();

std::uint32_t advance_one(std::uint32_t crc, char byte) noexcept {
  return (crc >> 8) ^ kTable[0][(crc ^ static_cast<unsigned char>(byte)) & 0xFF];
}

#if defined(__x86_64__)
/// The instruction takes three cycles, but a new one can begin in each cycle. So three blocks are done side by side.
constexpr std::size_t kBlockBytes = 1024;
using ShiftTable = std::array<std::array<std::uint32_t, 256>, sizeof(std::uint32_t)>;

/// Advances a checksum by a block of zero bytes, one table for each of its bytes. The operation is linear.
constexpr ShiftTable make_shift_table() {
  ShiftTable table{};
  for (std::size_t bit = 0; bit < 32; ++bit) {
    std::uint32_t crc = std::uint32_t{1} << bit;
    for (std::size_t zeros = 0; zeros < kBlockBytes; ++zeros)
      crc = (crc >> 8) ^ kTable[0][crc & 0xFF];
    const std::size_t mask = std::size_t{1} << bit % 8;
    for (std::size_t lower = 0; lower < mask; ++lower)
      table[bit / 8][mask | lower] = table[bit / 8][lower] ^ crc;
  }
  return table;
}
constexpr ShiftTable kShiftTable = make_shift_table();

std::uint64_t shift_by_block(std::uint64_t crc) noexcept {
  return kShiftTable[0][crc & 0xFF] ^ kShiftTable[1][(crc >> 8) & 0xFF] ^ kShiftTable[2][(crc >> 16) & 0xFF] ^
         kShiftTable[3][(crc >> 24) & 0xFF];
}

template <typename Word = std::uint64_t>
Word word_at(const char* bytes) noexcept {
  Word word;
  std::memcpy(&word, bytes, sizeof word);
  return word;
}

/// `wide` is the inverted checksum of the earlier bytes. Returns the checksum with `bytes`.
__attribute__((target("sse4.2"))) std::uint32_t finish_serially(std::uint64_t wide, std::string_view bytes) noexcept {
  const char* at = bytes.data();
  for (const char* const end = at + bytes.size() / 32 * 32; at != end; at += 32) {
    wide = _mm_crc32_u64(_mm_crc32_u64(wide, word_at(at)), word_at(at + 8));
    wide = _mm_crc32_u64(_mm_crc32_u64(wide, word_at(at + 16)), word_at(at + 24));
  }
  const auto take = [&at](std::size_t count) { return std::exchange(at, at + count); };
  if ((bytes.size() & 16) != 0) {
    wide = _mm_crc32_u64(wide, word_at(take(8)));
    wide = _mm_crc32_u64(wide, word_at(take(8)));
  }
  if ((bytes.size() & 8) != 0) wide = _mm_crc32_u64(wide, word_at(take(8)));
  auto narrow = static_cast<std::uint32_t>(wide);
  if ((bytes.size() & 4) != 0) narrow = _mm_crc32_u32(narrow, word_at<std::uint32_t>(take(4)));
  if ((bytes.size() & 2) != 0) narrow = _mm_crc32_u16(narrow, word_at<std::uint16_t>(take(2)));
  if ((bytes.size() & 1) != 0) narrow = _mm_crc32_u8(narrow, word_at<std::uint8_t>(at));
  return ~narrow;
}

__attribute__((target("sse4.2"))) std::uint32_t extend_by_instruction(std::uint32_t crc,
                                                                      std::string_view bytes) noexcept {
  std::uint64_t wide = ~crc;
  for (; bytes.size() >= 3 * kBlockBytes; bytes.remove_prefix(3 * kBlockBytes)) {
    std::uint64_t second = 0;
    std::uint64_t third = 0;
    for (const char* at = bytes.data(); at != bytes.data() + kBlockBytes; at += sizeof wide) {
      wide = _mm_crc32_u64(wide, word_at(at));
      second = _mm_crc32_u64(second, word_at(at + kBlockBytes));
      third = _mm_crc32_u64(third, word_at(at + 2 * kBlockBytes));
    }
    wide = shift_by_block(shift_by_block(wide) ^ second) ^ third;
  }
  return finish_serially(wide, bytes);
}

__attribute__((target("sse4.2"))) std::uint32_t prefixed_by_instruction(std::uint64_t prefix,
                                                                        std::string_view bytes) noexcept {
  const std::uint64_t wide = _mm_crc32_u64(~std::uint32_t{0}, prefix);
  if (bytes.size() < 3 * kBlockBytes) return finish_serially(wide, bytes);
  return extend_by_instruction(~static_cast<std::uint32_t>(wide), bytes);
}
#endif

}  // namespace

std::uint32_t extend_crc32c_by_table(std::uint32_t crc, std::string_view bytes) noexcept {
  crc = ~crc;
  while (bytes.size() >= kSlices) {
    std::uint32_t next = 0;
    for (std::size_t at = 0; at < kSlices; ++at) {
      const std::uint32_t from_crc = at < sizeof crc ? (crc >> (8 * at)) & 0xFF : 0;
      next ^= kTable[kSlices - 1 - at][from_crc ^ static_cast<unsigned char>(bytes[at])];
    }
    crc = next;
    bytes.remove_prefix(kSlices);
  }
  for (const char byte : bytes)
    crc = advance_one(crc, byte);
  return ~crc;
}

std::uint32_t extend_crc32c(std::uint32_t crc, std::string_view bytes) noexcept {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("sse4.2")) return extend_by_instruction(crc, bytes);
#endif
  return extend_crc32c_by_table(crc, bytes);
}

std::uint32_t prefixed_crc32c(std::uint64_t prefix, std::string_view bytes) noexcept {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("sse4.2")) return prefixed_by_instruction(prefix, bytes);
#endif
  std::uint32_t crc = ~std::uint32_t{0};
  for (std::size_t at = 0; at < sizeof prefix; ++at)
    crc = advance_one(crc, static_cast<char>(prefix >> (8 * at)));
  return extend_crc32c_by_table(~crc, bytes);
}

}  // namespace dht::base
