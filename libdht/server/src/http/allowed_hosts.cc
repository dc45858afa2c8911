#include "http/allowed_hosts.h"

#include <algorithm>

#include "http/text.h"

namespace dhtd::http {
namespace {

bool is_digit(char c) noexcept { return c >= '0' && c <= '9'; }
bool is_letter(char c) noexcept { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }

/// Removes the port, and the dot at the end of a fully qualified name.
std::string_view bare_name(std::string_view host) noexcept {
  std::string_view before_digits = host;
  while (!before_digits.empty() && is_digit(before_digits.back()))
    before_digits.remove_suffix(1);
  if (before_digits.ends_with(':')) host = {host.data(), before_digits.size() - 1};
  if (host.ends_with('.')) host.remove_suffix(1);
  return host;
}

/// True for IP addresses such as `127.0.0.1` and `[::1]`, and for an empty text. Checks only the characters: browsers
/// never treat a text of these characters as a name.
bool is_ip_address(std::string_view host) noexcept {
  if (host.starts_with('[') && host.ends_with(']')) {
    return std::ranges::all_of(host.substr(1, host.size() - 2),
                               [](char c) { return is_digit(c) || is_letter(c) || c == ':' || c == '.'; });
  }
  return std::ranges::all_of(host, [](char c) { return is_digit(c) || c == '.'; });
}

bool has_name_characters(std::string_view host) noexcept {
  return std::ranges::all_of(host,
                             [](char c) { return is_letter(c) || is_digit(c) || c == '-' || c == '_' || c == '.'; });
}

}  // namespace

AllowedHosts::AllowedHosts(std::string_view list) {
  while (!list.empty()) {
    std::string_view item = take_item(list);
    const bool is_pattern = item.starts_with('*') || item.starts_with('.');
    if (item.starts_with('*')) item.remove_prefix(1);
    (is_pattern ? endings_ : names_).emplace_back(bare_name(item));
  }
}

void AllowedHosts::add(std::string_view host) { names_.emplace_back(bare_name(host)); }

bool AllowedHosts::contains(std::string_view host) const noexcept {
  host = bare_name(host);
  if (is_ip_address(host) || std::ranges::find(names_, host) != names_.end()) return true;
  const auto is_host = [host](std::string_view name) { return equal_ignoring_case(host, name); };
  const auto ends_host = [host](std::string_view ending) {
    return host.size() > ending.size() && equal_ignoring_case(host.substr(host.size() - ending.size()), ending);
  };
  return std::ranges::any_of(names_, is_host) ||
         (std::ranges::any_of(endings_, ends_host) && has_name_characters(host));
}

std::string_view find_bad_host(std::string_view list) noexcept {
  while (!list.empty()) {
    const std::string_view item = take_item(list);
    std::string_view name = bare_name(item);
    if (name == "*" || is_ip_address(name)) continue;
    if (name.starts_with("*.")) name.remove_prefix(1);
    if (!has_name_characters(name)) return item;
  }
  return {};
}

}  // namespace dhtd::http
