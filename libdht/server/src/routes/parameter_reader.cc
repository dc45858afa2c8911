#include "routes/parameter_reader.h"

#include <algorithm>

#include <fmt/format.h>

#include "base/integer_text.h"
#include "http/target.h"
#include "http/text.h"
#include "routes/seconds.h"

namespace dhtd {
namespace {

/// Returns the beginning of a text from a client, for a message.
std::string_view shown(std::string_view text) noexcept { return text.substr(0, 40); }

}  // namespace

void ParameterReader::refuse(std::string sentence) {
  if (!failure_) failure_ = http::HttpFailure{400, "bad_request", "The request was not carried out: " + sentence};
}

std::optional<std::string> ParameterReader::text(std::string_view name) {
  names_.push_back(std::string_view(name));
  std::optional<std::string_view> encoded;
  for (std::string_view rest = query_; !rest.empty();) {
    const http::QueryItem item = http::take_query_item(rest);
    if (item.name != name) continue;
    if (encoded) {
      refuse(fmt::format("the parameter '{}' appears twice.", name));
      return std::nullopt;
    }
    encoded = item.value;
  }
  if (!encoded) return std::nullopt;
  std::string space;
  if (const auto value = http::percent_decode(*encoded, space)) return std::string(*value);
  refuse(fmt::format("a % in the parameter '{}' is not followed by two hexadecimal digits.", name));
  return std::nullopt;
}

void ParameterReader::refuse_if_present(std::string_view name, std::string sentence) {
  for (std::string_view rest = query_; !rest.empty();) {
    if (http::take_query_item(rest).name == name) return refuse(std::move(sentence));
  }
}

bool ParameterReader::flag(std::string_view name, bool by_default) {
  const auto value = text(name);
  if (!value) return by_default;
  if (http::equal_ignoring_case(*value, "false")) return false;
  if (!value->empty() && !http::equal_ignoring_case(*value, "true")) {
    refuse(
        fmt::format("'{}' is a switch. Write '{}' without a value, and not '{}={}'.", name, name, name, shown(*value)));
  }
  return true;
}

std::optional<std::chrono::milliseconds> ParameterReader::seconds(std::string_view name,
                                                                  std::chrono::milliseconds longest) {
  const auto value = text(name);
  if (!value) return std::nullopt;
  const auto time = parse_seconds(*value, longest);
  if (!time) {
    refuse(
        fmt::format("'{}' must be a number of seconds above 0 and up to {}, such as 30 or 0.5, or such a time with a "
                    "unit, as in 500ms or 5m, and not '{}'.",
                    name, longest.count() / 1000, shown(*value)));
  }
  return time;
}

std::optional<std::int64_t> ParameterReader::integer(std::string_view name, std::int64_t least, std::int64_t most) {
  const auto value = text(name);
  if (!value) return std::nullopt;
  const auto number = dht::base::parse_decimal<std::int64_t>(*value);
  if (number && *number >= least && *number <= most) return number;
  refuse(fmt::format("'{}' must be an integer from {} to {}, and not '{}'.", name, least, most, shown(*value)));
  return std::nullopt;
}

void ParameterReader::refuse_others() {
  for (std::string_view rest = query_; !rest.empty();) {
    const http::QueryItem item = http::take_query_item(rest);
    if (item.name.empty() || std::ranges::contains(names_, item.name)) continue;
    std::string known;
    for (const std::string_view name : names_)
      known += (known.empty() ? "" : ", ") + std::string(name);
    return refuse(known.empty()
                      ? fmt::format("it takes no parameters, and has '{}'.", shown(item.name))
                      : fmt::format("it has the parameter '{}', and takes only: {}.", shown(item.name), known));
  }
}

}  // namespace dhtd
