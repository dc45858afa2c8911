#include "json_line.h"

#include <charconv>
#include <utility>

#include <nlohmann/json.hpp>

#include "http/json_text.h"

namespace dht_tool {
namespace {

/// Takes the parts of a line from the JSON parser, which stops when a method returns false.
class JsonLineReader {
 public:
  explicit JsonLineReader(JsonLine& line) noexcept : line_(line) {}

  bool key(std::string& name) {
    field_ = depth_ == 1 ? name : "";
    return true;
  }
  bool string(std::string& text) {
    const std::string_view field = field_;
    if (field == "key64" || field == "value64") {
      auto bytes = dhtd::http::decode_base64(text);
      if (!bytes) return false;
      text = *std::move(bytes);
    }
    if (field == "key" || field == "key64") line_.key = text;
    if (field == "value" || field == "value64") line_.value = text;
    if (field != "version") return true;
    const auto parsed = std::from_chars(text.data(), text.data() + text.size(), line_.version);
    return parsed.ec == std::errc() && parsed.ptr == text.data() + text.size();
  }
  bool number_float(double number, const std::string&) {
    if (field_ == "ttl") line_.ttl_s = number;
    if (field_ == "end_ms") line_.end_ms = number;
    return true;
  }
  bool number_unsigned(std::uint64_t number) {
    if (field_ == "status") line_.status = static_cast<long>(number);
    return number_float(static_cast<double>(number), {});
  }
  bool number_integer(std::int64_t number) { return number_float(static_cast<double>(number), {}); }
  bool start_object(std::size_t) { return nest(1); }
  bool start_array(std::size_t) { return nest(1); }
  bool end_object() { return nest(-1); }
  bool end_array() { return nest(-1); }
  bool null() { return true; }
  bool boolean(bool) { return true; }
  bool binary(nlohmann::json::binary_t&) { return false; }
  bool parse_error(std::size_t, const std::string&, const nlohmann::json::exception&) { return false; }

 private:
  bool nest(int step) {
    depth_ += step;
    field_.clear();
    return true;
  }

  JsonLine& line_;
  std::string field_;  ///< the field whose value comes next; empty inside a nested value
  int depth_ = 0;
};

}  // namespace

std::optional<JsonLine> parse_json_line(std::string_view text) {
  JsonLine line;
  JsonLineReader reader(line);
  if (!nlohmann::json::sax_parse(text.begin(), text.end(), &reader)) return std::nullopt;
  return line;
}

}  // namespace dht_tool
