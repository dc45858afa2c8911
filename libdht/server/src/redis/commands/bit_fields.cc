// BITFIELD and BITFIELD_RO. They are computed on the client's node, from the whole string.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/integer_text.h"
#include "model/key_events.h"
#include "redis/command_table.h"

namespace dhtd::redis {
namespace {

enum class FieldOverflow : std::uint8_t { wrap, saturate, fail };

struct BitField {
  bool is_signed = false;
  unsigned bits = 0;  ///< at most 63 unless it is signed
  std::uint64_t offset = 0;

  std::size_t end_byte() const noexcept { return (offset + bits + 7) / 8; }
  std::int64_t highest() const noexcept { return INT64_MAX >> (63 - (bits - (is_signed ? 1 : 0))); }
  std::int64_t lowest() const noexcept { return is_signed ? -highest() - 1 : 0; }
  /// Keeps the lowest bits.
  std::int64_t wrapped(std::uint64_t number) const noexcept {
    const std::uint64_t top = number << (64 - bits);
    return is_signed ? static_cast<std::int64_t>(top) >> (64 - bits) : static_cast<std::int64_t>(top >> (64 - bits));
  }

  /// Zeros follow the value.
  std::int64_t read(std::string_view value) const noexcept {
    std::uint64_t number = 0;
    for (std::uint64_t bit = offset; bit < offset + bits; ++bit) {
      const unsigned byte = bit / 8 < value.size() ? static_cast<unsigned char>(value[bit / 8]) : 0;
      number = number << 1U | (byte >> (7 - bit % 8) & 1U);
    }
    return wrapped(number);
  }
  void write(std::string& value, std::int64_t number) const noexcept {
    auto rest = static_cast<std::uint64_t>(number);
    for (std::uint64_t bit = offset + bits; bit-- > offset; rest >>= 1U) {
      const unsigned mask = 0x80U >> (bit % 8);
      const unsigned byte = static_cast<unsigned char>(value[bit / 8]);
      value[bit / 8] = static_cast<char>((rest & 1U) != 0 ? byte | mask : byte & ~mask);
    }
  }
};

struct FieldOperation {
  enum class Kind : std::uint8_t { get, set, add };

  Kind kind = Kind::get;
  BitField field{};
  std::int64_t amount = 0;
  FieldOverflow overflow = FieldOverflow::wrap;

  /// Nullopt if it fails by an overflow. As in Redis, a negative value is too large for an unsigned field.
  std::optional<std::int64_t> new_value(std::int64_t before) const noexcept {
    std::int64_t sum = 0;
    const bool is_beyond_64_bits = __builtin_add_overflow(kind == Kind::add ? before : 0, amount, &sum);
    if (!is_beyond_64_bits && sum >= field.lowest() && sum <= field.highest()) return sum;
    if (overflow == FieldOverflow::fail) return std::nullopt;
    if (overflow == FieldOverflow::wrap) return field.wrapped(static_cast<std::uint64_t>(sum));
    return amount > 0 || (kind == Kind::set && !field.is_signed) ? field.highest() : field.lowest();
  }
};

BitField to_bit_field(std::string_view type, std::string_view offset) {
  constexpr const char* kBadOffset = "ERR bit offset is not an integer or out of range";
  const bool is_signed = type.starts_with('i');
  const std::int64_t bits =
      is_signed || type.starts_with('u') ? dht::base::parse_integer(type.substr(1)).value_or(0) : 0;
  if (bits < 1 || bits > (is_signed ? 64 : 63)) {
    throw CommandError(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
  }
  const std::int64_t unit = offset.starts_with('#') ? bits : 1;
  const std::int64_t units = to_integer(offset.substr(offset.starts_with('#') ? 1 : 0), kBadOffset);
  if (units < 0 || units > std::int64_t{UINT32_MAX} / unit) throw CommandError(kBadOffset);
  return {is_signed, static_cast<unsigned>(bits), static_cast<std::uint64_t>(units * unit)};
}

FieldOverflow to_field_overflow(std::string_view word) {
  if (is_word(word, "wrap")) return FieldOverflow::wrap;
  if (is_word(word, "sat")) return FieldOverflow::saturate;
  if (is_word(word, "fail")) return FieldOverflow::fail;
  throw CommandError("ERR Invalid OVERFLOW type specified");
}

std::vector<FieldOperation> parse_field_operations(Arguments words) {
  using enum FieldOperation::Kind;
  std::vector<FieldOperation> operations;
  FieldOverflow overflow = FieldOverflow::wrap;
  while (!words.empty()) {
    if (is_word(words[0], "overflow") && words.size() > 1) {
      overflow = to_field_overflow(words[1]);
      words = words.subspan(2);
      continue;
    }
    const FieldOperation::Kind kind = is_word(words[0], "set") ? set : is_word(words[0], "incrby") ? add : get;
    const std::size_t size = kind == get ? 3 : 4;
    if (words.size() < size || (kind == get && !is_word(words[0], "get"))) throw CommandError(kSyntaxError);
    operations.push_back({kind, to_bit_field(words[1], words[2]), kind == get ? 0 : to_integer(words[3]), overflow});
    words = words.subspan(size);
  }
  return operations;
}

/// `value` must have room for the fields that are written.
std::vector<std::optional<std::int64_t>> apply_field_operations(std::span<const FieldOperation> operations,
                                                                std::string& value) {
  std::vector<std::optional<std::int64_t>> answers;
  for (const FieldOperation& operation : operations) {
    const std::int64_t before = operation.field.read(value);
    const bool writes = operation.kind != FieldOperation::Kind::get;
    const std::optional<std::int64_t> after = writes ? operation.new_value(before) : before;
    if (writes && after) operation.field.write(value, *after);
    answers.push_back(after && operation.kind == FieldOperation::Kind::set ? before : after);
  }
  return answers;
}

Translation bitfield(const KeyCall& call) {
  std::vector<FieldOperation> operations = parse_field_operations(call.arguments.subspan(2));
  std::size_t written_bytes = 0;
  for (const FieldOperation& operation : operations) {
    if (operation.kind != FieldOperation::Kind::get)
      written_bytes = std::max(written_bytes, operation.field.end_byte());
  }
  if (written_bytes == 0) {
    return read_string(call.key(), [operations = std::move(operations)](ReplyWriter& out, const dht::StepResult& read) {
      out.array(operations.size());
      for (const FieldOperation& operation : operations)
        out.integer(operation.field.read(value_of(read)));
    });
  }
  if (call.command.access != Access::writes) throw CommandError("ERR BITFIELD_RO only supports the GET subcommand");
  if (written_bytes > call.service.limits.max_value_bytes) throw RefusedEntry(kStringTooLong);
  Translation translation{{read_unless_large(call.key())}};
  translation.decide = [key = call.key(), written_bytes, operations = std::move(operations)](StepResults reads) {
    std::string value(string_in(reads[0]));
    value.resize(std::max(value.size(), written_bytes));
    ReplyFunction reply = [answers = apply_field_operations(operations, value)](ReplyWriter& out, StepResults) {
      out.array(answers.size());
      for (const std::optional<std::int64_t> answer : answers)
        answer ? out.integer(*answer) : out.null();
    };
    if (value == value_of(reads[0])) return Translation{.reply = std::move(reply)};
    refuse_forgery(value);
    Translation decided = replace_value(key, std::move(value), std::move(reply));
    decided.steps.front().events = dht::base::event_list<dht::base::KeyEvent::setbit>();
    return decided;
  };
  return translation;
}

constexpr Command kBitFieldCommands[] = {
    {"bitfield", -2, Access::writes, kOneKey, bitfield},
    {"bitfield_ro", -2, Access::reads, kOneKey, bitfield},
};

}  // namespace

std::span<const Command> bit_field_commands() { return kBitFieldCommands; }

}  // namespace dhtd::redis
