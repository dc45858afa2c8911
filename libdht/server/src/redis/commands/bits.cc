// The commands that treat a value as an array of bits. Bit 0 is the highest bit of the first byte.

#include <algorithm>
#include <bit>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>

#include "codec/little_endian.h"
#include "model/edit.h"
#include "redis/command_table.h"
#include "redis/commands/support/collections.h"

namespace dhtd::redis {
namespace {

constexpr std::int64_t kBitsOfByte = 8;
constexpr unsigned kAllBits = 0xFF;

unsigned mask_of(std::int64_t bit) noexcept { return 0x80U >> (bit % kBitsOfByte); }

std::size_t byte_of(std::int64_t bit) noexcept { return static_cast<std::size_t>(bit / kBitsOfByte); }

bool is_bit_set(std::string_view value, std::int64_t bit) noexcept {
  return byte_of(bit) < value.size() && (static_cast<unsigned char>(value[byte_of(bit)]) & mask_of(bit)) != 0;
}

std::int64_t to_bit_offset(std::string_view argument) {
  constexpr const char* kError = "ERR bit offset is not an integer or out of range";
  const std::int64_t offset = to_integer(argument, kError);
  if (offset < 0 || offset > std::int64_t{UINT32_MAX}) throw CommandError(kError);
  return offset;
}

Translation getbit(const KeyCall& call) {
  const std::int64_t bit = to_bit_offset(call[2]);
  return read_bytes(call, bit / kBitsOfByte, bit / kBitsOfByte, [bit](ReplyWriter& out, const Excerpt& byte) {
    out.integer(is_bit_set(byte.elements, bit % kBitsOfByte) ? 1 : 0);
  });
}

Translation setbit(const KeyCall& call) {
  const std::int64_t bit = to_bit_offset(call[2]);
  if (call[3] != "0" && call[3] != "1") throw CommandError("ERR bit is not an integer or out of range");
  if (byte_of(bit) >= call.service.limits.max_value_bytes) throw RefusedEntry(kStringTooLong);
  return edit_value(call.key(), dht::base::kSetBit, call.arguments.subspan(2), reply_string_edit);
}

/// The arguments "start end [BYTE | BIT]". A negative index counts from the end.
struct BitRange {
  std::int64_t start = 0;
  std::optional<std::int64_t> end{};
  std::int64_t bits_of_unit = kBitsOfByte;

  /// The first bit of the range in a value of this size, and the bit after its last one.
  std::pair<std::int64_t, std::int64_t> bits_in(std::string_view value) const noexcept {
    const std::int64_t units = std::ssize(value) * kBitsOfByte / bits_of_unit;
    const auto from_front = [units](std::int64_t index) {
      return std::min(index >= 0 ? index : std::max<std::int64_t>(index + units, 0), units);
    };
    return {from_front(start) * bits_of_unit, std::min(from_front(end.value_or(-1)) + 1, units) * bits_of_unit};
  }
};

BitRange parse_bit_range(Arguments words) {
  BitRange range;
  if (words.size() > 3) throw CommandError(kSyntaxError);
  if (!words.empty()) range.start = to_integer(words[0]);
  if (words.size() > 1) range.end = to_integer(words[1]);
  if (words.size() > 2 && !is_word(words[2], "byte")) {
    if (!is_word(words[2], "bit")) throw CommandError(kSyntaxError);
    range.bits_of_unit = 1;
  }
  return range;
}

/// The bits of the byte that has bit `from`, but only those from there on and before bit `end`.
unsigned bits_between(unsigned byte, std::int64_t from, std::int64_t end) noexcept {
  const std::int64_t bits_before_end = std::min(end - from / kBitsOfByte * kBitsOfByte, kBitsOfByte);
  return byte & (kAllBits >> (from % kBitsOfByte)) & ~(kAllBits >> bits_before_end);
}

std::int64_t next_byte_boundary(std::int64_t bit) noexcept { return (bit / kBitsOfByte + 1) * kBitsOfByte; }

constexpr std::int64_t kBitsOfWord = 64;

/// True if a whole word of the range begins at `bit`.
bool begins_word(std::int64_t bit, std::int64_t end) noexcept {
  return bit % kBitsOfByte == 0 && end - bit >= kBitsOfWord;
}

std::uint64_t word_at(std::string_view value, std::size_t byte) noexcept {
  return dht::wire::get_little_endian<std::uint64_t>(&value[byte]);
}

/// `words` has a whole number of words.
[[gnu::always_inline]] inline std::int64_t count_bits_in(std::string_view words) noexcept {
  std::int64_t count = 0;
#pragma GCC unroll 8
  for (std::size_t at = 0; at < words.size(); at += sizeof(std::uint64_t))
    count += std::popcount(word_at(words, at));
  return count;
}

#if defined(__x86_64__)
/// The baseline of x86-64 lacks the instruction.
[[gnu::target("popcnt")]] std::int64_t count_bits_by_instruction(std::string_view words) noexcept {
  return count_bits_in(words);
}
#endif

std::int64_t count_bits_of_words(std::string_view words) noexcept {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("popcnt")) return count_bits_by_instruction(words);
#endif
  return count_bits_in(words);
}

std::int64_t count_bits(std::string_view value, const BitRange& range) noexcept {
  if (range.start < 0 && range.end.value_or(-1) < range.start) return 0;
  std::int64_t count = 0;
  for (auto [bit, end] = range.bits_in(value); bit < end; bit = next_byte_boundary(bit)) {
    const std::int64_t bits_of_words = begins_word(bit, end) ? (end - bit) / kBitsOfWord * kBitsOfWord : 0;
    count += count_bits_of_words(value.substr(byte_of(bit), byte_of(bits_of_words)));
    bit += bits_of_words;
    if (bit < end) count += std::popcount(bits_between(static_cast<unsigned char>(value[byte_of(bit)]), bit, end));
  }
  return count;
}

/// Without an end of the range, zeros follow the value.
std::int64_t find_bit(std::string_view value, const BitRange& range, bool is_set) noexcept {
  const auto [first, end] = range.bits_in(value);
  for (std::int64_t bit = first; bit < end; bit = next_byte_boundary(bit)) {
    while (begins_word(bit, end - 1) && word_at(value, byte_of(bit)) == (is_set ? 0 : UINT64_MAX))
      bit += kBitsOfWord;
    const unsigned byte = static_cast<unsigned char>(value[byte_of(bit)]);
    const auto found = static_cast<std::uint8_t>(bits_between(is_set ? byte : ~byte, bit, end));
    if (found != 0) return bit / kBitsOfByte * kBitsOfByte + std::countl_zero(found);
  }
  return is_set || range.end || first >= end ? -1 : end;
}

Translation bitcount(const KeyCall& call) try {
  if (call.size() == 3) throw CommandError(kSyntaxError);
  return read_string(
      call.key(), [range = parse_bit_range(call.arguments.subspan(2))](ReplyWriter& out, const dht::StepResult& read) {
        out.integer(count_bits(value_of(read), range));
      });
} catch (const CommandError& error) {
  return refuse_if_present(call.key(), error, integer_reply(0).reply);
}

Translation bitpos(const KeyCall& call) {
  const std::int64_t wanted = to_integer(call[2]);
  if (wanted != 0 && wanted != 1) throw CommandError("ERR The bit argument must be 1 or 0.");
  const std::int64_t if_absent = wanted == 1 ? -1 : 0;
  try {
    const BitRange range = parse_bit_range(call.arguments.subspan(3));
    return read_string(call.key(), [range, wanted, if_absent](ReplyWriter& out, const dht::StepResult& read) {
      out.integer(read.existed ? find_bit(value_of(read), range, wanted == 1) : if_absent);
    });
  } catch (const CommandError& error) {
    return refuse_if_present(call.key(), error, integer_reply(if_absent).reply);
  }
}

constexpr Command kBitCommands[] = {
    {"bitcount", -2, Access::reads, kOneKey, bitcount},
    {"bitpos", -3, Access::reads, kOneKey, bitpos},
    {"getbit", 3, Access::reads, kOneKey, getbit},
    {"setbit", 4, Access::writes, kOneKey, setbit},
};

}  // namespace

std::span<const Command> bit_commands() { return kBitCommands; }

}  // namespace dhtd::redis
