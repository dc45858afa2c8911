#include "redis/commands/support/scan_options.h"

#include <algorithm>
#include <charconv>

#include "redis/unsupported.h"

namespace dhtd::redis {

ScanOptions parse_scan_options(Arguments words, bool takes_type) {
  ScanOptions options;
  const std::string_view cursor = words[0];
  const auto [end, error] = std::from_chars(cursor.data(), cursor.data() + cursor.size(), options.from);
  if (error != std::errc() || end != cursor.data() + cursor.size()) throw CommandError("ERR invalid cursor");
  for (std::size_t i = 1; i < words.size(); i += 2) {
    refuse_missing_option(words[i]);
    if (i + 1 == words.size()) throw CommandError(kSyntaxError);
    if (is_word(words[i], "match")) {
      options.pattern = words[i + 1];
    } else if (takes_type && is_word(words[i], "type")) {
      options.type = to_lower(excerpt_of(words[i + 1]));
    } else if (is_word(words[i], "count") && to_integer(words[i + 1]) > 0) {
      options.count = static_cast<std::uint32_t>(std::min<std::int64_t>(to_integer(words[i + 1]), UINT32_MAX));
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  return options;
}

}  // namespace dhtd::redis
