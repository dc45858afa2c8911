// Functions for request targets: split them into path and query, and percent-encode or decode text.
//
// Thread rule: pure functions.
#pragma once

#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace dhtd::http {

struct RequestTarget {
  std::string_view path;
  std::string_view query;
  std::string_view host{};  ///< with its port; empty unless the target is absolute
};

/// Splits a target of the form `/path?query` or `http://host/path?query` (RFC 9112, 3.2). A target of another form,
/// such as `*`, becomes the path.
RequestTarget split_target(std::string_view target) noexcept;

/// Splits a target of the form `/path?query`.
inline RequestTarget split_origin_form(std::string_view target) noexcept {
  const auto mark = target.find('?');
  if (mark == std::string_view::npos) return {target, {}};
  return {{target.data(), mark}, {target.data() + mark + 1, target.size() - mark - 1}};
}

/// True if `path` begins with `/kv/` or `/db/`.
inline bool is_entry_path(std::string_view path) noexcept {
  return path.size() >= 4 && (std::memcmp(path.data(), "/kv/", 4) == 0 || std::memcmp(path.data(), "/db/", 4) == 0);
}

/// The path that means the same as `/kv/?key=KEY`.
std::string path_of_key_in(std::string_view query);

/// Like `percent_decode`, but always returns a view of `space`.
std::optional<std::string_view> decode_escapes(std::string_view encoded, std::string& space);

/// Returns the decoded text: a view of `encoded` if nothing is escaped, otherwise a view of `space`. Returns nullopt if
/// a `%` is not followed by two hexadecimal digits. A `+` stays a plus.
inline std::optional<std::string_view> percent_decode(std::string_view encoded, std::string& space) {
  if (encoded.find('%') == std::string_view::npos) return encoded;
  return decode_escapes(encoded, space);
}

/// Returns `query` with `%20` in place of each `+`, which is how HTML forms and most HTTP libraries send a blank.
std::string with_plus_as_blank(std::string_view query);

/// One item of a query: `name=value`. Both parts are still percent-encoded.
struct QueryItem {
  std::string_view name;
  std::string_view value;  ///< empty if the item has no `=`
};
/// Removes the first item from a query of the form `a=1&b=2`, and returns it.
QueryItem take_query_item(std::string_view& query) noexcept;

/// Returns the decoded value of `name` in a query of the form `a=1&b=2`. Returns nullopt if the query does not have
/// `name`, has it more than once, or has a malformed escape in its value.
std::optional<std::string> query_value(std::string_view query, std::string_view name);

/// Appends a key in the form for the list of keys: CR, LF and `%` are escaped, so that each line of the list is one
/// key. The caller appends the line end.
void append_listed_key(std::string& out, std::string_view key);

}  // namespace dhtd::http
