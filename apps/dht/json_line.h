// JsonLine: the fields of one line of a listing, an export, or the answer to a batch.
//
// Thread rule: use a parser from one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <simdjson.h>

namespace dht_tool {

struct JsonLine {
  std::string key{};
  std::optional<std::string> value{};
  std::uint64_t version = 0;
  std::optional<double> ttl_s{};
  std::optional<double> end_ms{};  ///< since 1970
  std::int64_t status = 0;
  // The next fields are those of GET /watch.
  std::string event{};
  std::string cause{};
  std::string token{};
};

/// Returns nullopt if a known field is malformed.
std::optional<JsonLine> to_json_line(simdjson::dom::object object);

class JsonLineParser {
 public:
  /// Returns nullopt if `text` is not a JSON object, or if a known field is malformed. Ignores unknown fields, because
  /// later releases may add some.
  std::optional<JsonLine> parse(std::string_view text);

 private:
  simdjson::dom::parser parser_;  ///< keeps its memory from line to line
};

}  // namespace dht_tool
