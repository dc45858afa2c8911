#include "wire/watch.h"

#include <array>

#include "base/crc32c.h"
#include "codec/fixed.h"
#include "wire/journal.h"

namespace dht::wire {
namespace {

constexpr std::string_view kTokenDigits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
constexpr std::size_t kDigitsOfWord = 11;
constexpr std::size_t kDigitsOfChecksum = 6;
constexpr std::size_t kTokenBytes = 3 * kDigitsOfWord + kDigitsOfChecksum;
constexpr unsigned kBitsOfDigit = 6;
/// In the revision of a token.
constexpr std::uint64_t kHasHeadsBit = std::uint64_t{1} << 63U;

void append_digits(std::string& out, std::uint64_t number, std::size_t digits) {
  while (digits-- > 0)
    out += kTokenDigits[(number >> (digits * kBitsOfDigit)) % kTokenDigits.size()];
}

std::uint64_t number_in(std::string_view digits) {
  std::uint64_t number = 0;
  for (const char digit : digits)
    number = number << kBitsOfDigit | kTokenDigits.find(digit);
  return number;
}

std::string token_of_words(const std::array<std::uint64_t, 3>& words) {
  std::string token;
  for (const std::uint64_t word : words)
    append_digits(token, word, kDigitsOfWord);
  append_digits(token, base::crc32c(token), kDigitsOfChecksum);
  return token;
}

/// Only chooses the error message: the feeds of another prefix have another lineage, too.
std::uint64_t prefix_bits(std::string_view prefix) { return std::uint64_t{base::crc32c(prefix)} << 48; }

Status read_token(std::string_view token, std::string_view prefix, WatchCursor& cursor) {
  const auto refuse = [](const std::string& cause) {
    return Status{Errc::invalid_argument, "The watch has not begun: " + cause +
                                              ". Pass the whole token of a 'synced' or 'progress' event, or "
                                              "no token to begin with the present entries."};
  };
  if (token.size() != kTokenBytes)
    return refuse("the token has " + std::to_string(token.size()) + " characters, not " + std::to_string(kTokenBytes));
  std::array<std::uint64_t, 3> words{};
  for (std::size_t i = 0; i < words.size(); ++i)
    words[i] = number_in(token.substr(i * kDigitsOfWord, kDigitsOfWord));
  if (token_of_words(words) != token) return refuse("the token is damaged");
  if ((words[0] & ~kLineageMask) != prefix_bits(prefix)) return refuse("the token belongs to another prefix");
  cursor = {.lineage = words[0] & kLineageMask,
            .low_water = {words[1] & ~kHasHeadsBit, words[2]},
            .listed = kAllListed,
            .has_heads = (words[1] & kHasHeadsBit) != 0};
  return {};
}

std::optional<WatchCursor> decode_cursor(std::string_view bytes) {
  FixedReader in(bytes);
  WatchCursor cursor;
  cursor.lineage = in.get<std::uint64_t>();
  cursor.low_water = get_stamp(in);
  cursor.listed = in.get<PartitionId>();
  cursor.list_position = in.get<ScanCursor>();
  cursor.list_after = get_stamp(in);
  cursor.reader = in.get<std::uint64_t>();
  cursor.next_item = in.get<std::uint64_t>();
  cursor.followed = in.get<PartitionId>();
  cursor.catch_up_after = get_stamp(in);
  cursor.synced_at_item = in.get<std::uint64_t>();
  const auto bits = in.get<std::uint8_t>();
  cursor.is_synced = (bits & 1U) != 0;
  cursor.has_heads = (bits & 2U) != 0;
  if (cursor.followed > cursor.listed) in.fail();
  return checked(cursor, in);
}

}  // namespace

std::string encode(const WatchCursor& cursor) {
  return encode_fixed([&](auto& out) {
    out.put(cursor.lineage);
    put(out, cursor.low_water);
    out.put(cursor.listed);
    out.put(cursor.list_position);
    put(out, cursor.list_after);
    out.put(cursor.reader);
    out.put(cursor.next_item);
    out.put(cursor.followed);
    put(out, cursor.catch_up_after);
    out.put(cursor.synced_at_item);
    out.put(static_cast<std::uint8_t>((cursor.is_synced ? 1U : 0U) | (cursor.has_heads ? 2U : 0U)));
  });
}

std::string token_of(const WatchCursor& cursor, std::string_view prefix) {
  const std::uint64_t revision = cursor.low_water.revision | (cursor.has_heads ? kHasHeadsBit : 0);
  return token_of_words({cursor.lineage | prefix_bits(prefix), revision, cursor.low_water.tick});
}

Status read_position(const ChangeQuery& query, std::optional<WatchCursor>& cursor) {
  cursor.reset();
  if (query.prefix.size() > kMaxWatchedPrefixBytes) {
    return {Errc::invalid_argument, "The watch has not begun: its prefix has more than " +
                                        std::to_string(kMaxWatchedPrefixBytes) + " bytes. Use a shorter one."};
  }
  if (query.cursor.empty())
    return query.token.empty() ? Status{} : read_token(query.token, query.prefix, cursor.emplace());
  cursor = decode_cursor(query.cursor);
  return cursor ? Status{} : Status{Errc::invalid_argument, "The cursor is not that of an earlier page."};
}

}  // namespace dht::wire
