// AllowedHosts: the host names that a browser may use for this node.
//
// DNS rebinding: an attacker makes the name of a web site point to this machine. The browser of a visitor then treats
// this node as the server of that web site, and lets its pages read and write entries. Only the Host field reveals the
// attack: it contains the name of the web site.
//
// Thread rule: filled at the start. After that, many threads may call `contains` at the same time.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dhtd::http {

class AllowedHosts {
 public:
  AllowedHosts() = default;
  /// Allows the names in a comma-separated list. `*.example.com` and `.example.com` allow all names below example.com,
  /// and `*` allows every name.
  explicit AllowedHosts(std::string_view list);
  /// Allows exactly this name. Ignores a port after the name.
  void add(std::string_view host);

  /// True if a request may have `host` in its Host field. IP addresses, `localhost` and names below `localhost` are
  /// always allowed, because an attacker cannot make them point to another machine. An empty text is allowed, because
  /// browsers never send one.
  bool contains(std::string_view host) const noexcept;

 private:
  std::vector<std::string> names_{"localhost"};
  std::vector<std::string> endings_{".localhost"};
};

/// Returns the first item of `list` that is not valid for AllowedHosts; empty if all items are valid.
std::string_view find_bad_host(std::string_view list) noexcept;

}  // namespace dhtd::http
