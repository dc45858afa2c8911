#include "json_line.h"

#include <charconv>
#include <utility>

#include <dht/export_format.h>

namespace dht_tool {
namespace {

// These functions return false if the field is malformed.

bool read_bytes(simdjson::dom::key_value_pair field, std::string& bytes) {
  std::string_view text;
  if (field.value.get(text) != simdjson::SUCCESS) return false;
  std::optional<std::string> decoded = field.key.ends_with("64") ? dht::decode_base64(text) : std::string(text);
  if (decoded) bytes = *std::move(decoded);
  return decoded.has_value();
}

bool read_version(simdjson::dom::element value, std::uint64_t& version) {
  std::string_view text;
  if (value.get(text) != simdjson::SUCCESS) return false;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), version);
  return parsed.ec == std::errc() && parsed.ptr == text.data() + text.size();
}

bool read_field(simdjson::dom::key_value_pair field, JsonLine& line) {
  if (field.key == "key" || field.key == "key64") return read_bytes(field, line.key);
  if (field.key == "value" || field.key == "value64") return read_bytes(field, line.value.emplace());
  if (field.key == "version") return read_version(field.value, line.version);
  if (field.key == "ttl") return field.value.get(line.ttl_s.emplace()) == simdjson::SUCCESS;
  if (field.key == "end_ms") return field.value.get(line.end_ms.emplace()) == simdjson::SUCCESS;
  if (field.key == "status") return field.value.get(line.status) == simdjson::SUCCESS;
  // A file to import may have fields of these names with another meaning.
  std::string* const text = field.key == "event"   ? &line.event
                            : field.key == "cause" ? &line.cause
                            : field.key == "token" ? &line.token
                                                   : nullptr;
  if (text != nullptr && field.value.is_string()) *text = field.value.get_string().value_unsafe();
  return true;
}

}  // namespace

std::optional<JsonLine> JsonLineParser::parse(std::string_view text) {
  simdjson::dom::object object;
  if (parser_.parse(text.data(), text.size()).get(object) != simdjson::SUCCESS) return std::nullopt;
  return to_json_line(object);
}

std::optional<JsonLine> to_json_line(simdjson::dom::object object) {
  JsonLine line;
  for (const simdjson::dom::key_value_pair field : object) {
    if (!read_field(field, line)) return std::nullopt;
  }
  return line;
}

}  // namespace dht_tool
