#include "http/target.h"

#include <algorithm>
#include <charconv>

#include "http/text.h"

namespace dhtd::http {
namespace {

/// Returns the path and query of a target like `http://host/path?query`, and any other text unchanged.
std::string_view without_authority(std::string_view target, std::string_view& host) noexcept {
  const auto scheme_end = target.find("://");
  if (scheme_end == std::string_view::npos) return target;
  const auto scheme = target.substr(0, scheme_end);
  if (!equal_ignoring_case(scheme, "http") && !equal_ignoring_case(scheme, "https")) return target;
  target.remove_prefix(scheme_end + 3);
  const auto path = target.find_first_of("/?");
  host = target.substr(0, path);
  return path == std::string_view::npos ? std::string_view() : target.substr(path);
}

}  // namespace

RequestTarget split_target(std::string_view target) noexcept {
  std::string_view host;
  if (target.empty() || target.front() != '/') target = without_authority(target, host);
  const RequestTarget parts = split_origin_form(target);
  return {parts.path.empty() ? "/" : parts.path, parts.query, host};
}

std::optional<std::string_view> decode_escapes(std::string_view encoded, std::string& space) {
  auto escape = encoded.find('%');
  space.clear();
  space.reserve(encoded.size());
  while (escape != std::string_view::npos) {
    space.append(encoded.substr(0, escape));
    if (encoded.size() - escape < 3) return std::nullopt;
    const char* const digits = encoded.data() + escape + 1;
    unsigned char byte = 0;
    if (std::from_chars(digits, digits + 2, byte, 16).ptr != digits + 2) return std::nullopt;
    space.push_back(static_cast<char>(byte));
    encoded.remove_prefix(escape + 3);
    escape = encoded.find('%');
  }
  space.append(encoded);
  return space;
}

std::string with_plus_as_blank(std::string_view query) {
  std::string result;
  for (auto plus = query.find('+'); plus != std::string_view::npos; plus = query.find('+')) {
    result.append(query.substr(0, plus)).append("%20");
    query.remove_prefix(plus + 1);
  }
  result.append(query);
  return result;
}

QueryItem take_query_item(std::string_view& query) noexcept {
  const auto end = std::min(query.find('&'), query.size());
  const auto item = query.substr(0, end);
  query.remove_prefix(std::min(end + 1, query.size()));
  const auto equals = std::min(item.find('='), item.size());
  return {item.substr(0, equals), item.substr(std::min(equals + 1, item.size()))};
}

std::optional<std::string> query_value(std::string_view query, std::string_view name) {
  std::optional<std::string_view> encoded;
  while (!query.empty()) {
    const QueryItem item = take_query_item(query);
    if (item.name != name) continue;
    if (encoded) return std::nullopt;
    encoded = item.value;
  }
  if (!encoded) return std::nullopt;
  std::string space;
  const auto value = percent_decode(*encoded, space);
  return value ? std::optional(std::string(*value)) : std::nullopt;
}

void append_listed_key(std::string& out, std::string_view key) {
  for (auto special = key.find_first_of("\r\n%"); special != std::string_view::npos;
       special = key.find_first_of("\r\n%")) {
    out.append(key.substr(0, special));
    out.append(key[special] == '\r' ? "%0D" : key[special] == '\n' ? "%0A" : "%25");
    key.remove_prefix(special + 1);
  }
  out.append(key);
}

std::string path_of_key_in(std::string_view query) {
  std::string path = "/kv/";
  append_listed_key(path, query_value(query, "key").value_or(""));
  return path;
}

}  // namespace dhtd::http
