// JsonLine: the fields of one line of a listing, an export, or the answer to a batch.
//
// Thread rule: a plain value and a pure function.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace dht_tool {

struct JsonLine {
  std::string key{};
  std::optional<std::string> value{};
  std::uint64_t version = 0;
  std::optional<double> ttl_s{};
  std::optional<double> end_ms{};  ///< since 1970
  long status = 0;
};

/// Returns nullopt if `text` is not JSON, or has a malformed version or malformed base64. Ignores unknown fields,
/// because later releases may add some. For speed it builds no tree.
std::optional<JsonLine> parse_json_line(std::string_view text);

}  // namespace dht_tool
