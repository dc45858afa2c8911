#include "import/json_fault.h"

#include <algorithm>
#include <string>

#include <simdjson.h>

#include "import/json_splitter.h"

namespace dht_tool {
namespace {

std::string_view skip_json_space(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
}

/// Each method removes what it has accepted from `rest_`, and returns false at a fault.
class JsonWalker {
 public:
  explicit JsonWalker(std::string_view text) : rest_(skip_json_space(text)) {}

  std::size_t bytes_left() const noexcept { return rest_.size(); }

  bool take_value(std::size_t depth) {
    const bool is_object = take('{');
    if (!is_object && !take('[')) return take_scalar();
    if (depth == simdjson::DEFAULT_MAX_DEPTH) return false;
    const char end = is_object ? '}' : ']';
    if (take(end)) return true;
    while ((!is_object || take_name()) && take_value(depth + 1)) {
      if (!take(',')) return take(end);
    }
    return false;
  }

 private:
  bool take(char c) {
    if (!rest_.starts_with(c)) return false;
    rest_ = skip_json_space(rest_.substr(1));
    return true;
  }
  bool take_name() { return rest_.starts_with('"') && take_scalar() && take(':'); }
  bool take_scalar() {
    const std::string_view token = rest_.substr(0, scalar_bytes());
    const std::string parsed = with_short_numbers(token);
    if (parser_.parse(parsed).error() != simdjson::SUCCESS) return false;
    rest_ = skip_json_space(rest_.substr(token.size()));
    return true;
  }
  std::size_t scalar_bytes() const {
    if (!rest_.starts_with('"')) return rest_.find_first_of(",]} \t\r\n");
    std::size_t at = 1;
    while (at < rest_.size() && rest_[at] != '"')
      at += rest_[at] == '\\' ? 2U : 1U;
    return at + 1;
  }

  std::string_view rest_;
  simdjson::dom::parser parser_;
};

}  // namespace

std::size_t find_json_fault(std::string_view text) {
  JsonWalker walker(text);
  return walker.take_value(0) ? 0 : text.size() - walker.bytes_left();
}

bool has_text_above_json(std::string_view text) {
  text = skip_json_space(text);
  if (text.starts_with("//") || text.starts_with("/*") || text.starts_with("```")) return true;
  for (std::size_t end = text.find_first_of("\r\n"); end != std::string_view::npos; end = text.find_first_of("\r\n")) {
    text = skip_json_space(text.substr(end));
    const std::string_view object = text.starts_with('[') ? skip_json_space(text.substr(1)) : text;
    if (object.starts_with('{') && skip_json_space(object.substr(1)).starts_with('"')) return true;
  }
  return false;
}

}  // namespace dht_tool
