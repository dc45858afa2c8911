#include "import/json_fault.h"

#include <algorithm>
#include <string>
#include <tuple>

#include <nlohmann/json.hpp>

#include "base/split.h"
#include "import/json_splitter.h"

namespace dht_tool {
namespace {

std::string_view skip_json_space(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
}

std::string_view common_cause(std::string_view accepted, std::string_view rest) {
  if (rest.starts_with("NaN") || rest.starts_with("Infinity")) return "JSON has no NaN or Infinity, so write null";
  const bool closes = rest.starts_with('}') || rest.starts_with(']');
  if (closes && dht::base::trim(accepted, " \t\r\n").ends_with(',')) return "a comma follows the last item";
  return {};
}

}  // namespace

JsonFault find_json_fault(std::string_view text) {
  const std::string shortened = with_short_numbers(text);
  const auto keep_nothing = [](int, nlohmann::json::parse_event_t, const nlohmann::json&) { return false; };
  try {
    std::ignore = nlohmann::json::parse(shortened, keep_nothing);
    return {};
  } catch (const nlohmann::json::parse_error& error) {
    // `byte` counts from 1, and the wrong byte may itself be a line end.
    const std::string_view accepted = std::string_view(shortened).substr(0, error.byte - 1);
    return {.lines_above = static_cast<std::uint64_t>(std::ranges::count(accepted, '\n')),
            .cause = common_cause(accepted, std::string_view(shortened).substr(accepted.size()))};
  }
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
