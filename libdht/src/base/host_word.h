// Host words: how people name the hosts of a cluster to `dhtd make-cluster`, `dhtd remove-host` and `dht plan leave`.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <string_view>

#include <arpa/inet.h>

#include <dht/defaults.h>
#include <dht/types.h>

#include "base/letter_case.h"
#include "base/numeric_host.h"

namespace dht::base {

/// Returns one spelling for each host, so that a repeated host is noticed. Nullopt if the host is malformed.
inline std::optional<std::string> canonical_host(const std::string& host) {
  if (!is_numeric_host(host)) return is_alphanumeric(host.front()) ? std::optional(to_lower(host)) : std::nullopt;
  const int family = is_ipv6_host(host) ? AF_INET6 : AF_INET;
  in6_addr bytes{};
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (inet_pton(family, host.c_str(), &bytes) != 1) return std::nullopt;
  return inet_ntop(family, &bytes, text.data(), text.size());
}

/// The word is a host name or an IP address, with or without a port. Returns nullopt if it is malformed.
inline std::optional<Address> canonical_address(const std::string& word) {
  const std::string default_port = std::to_string(kDefaultPort);
  std::optional<Address> address = parse_address(word);
  if (!address) address = parse_address(word + ':' + default_port);
  if (!address) address = parse_address('[' + word + "]:" + default_port);
  const std::optional<std::string> host = address ? canonical_host(address->host) : std::nullopt;
  if (!host) return std::nullopt;
  return Address{.host = *host, .port = address->port};
}

/// The name that `dhtd make-cluster` gives to the folder of a canonical address, and to its node.
inline std::string host_folder_name(const Address& address, bool with_port) {
  std::string name = is_ipv6_host(address.host) ? "ip6_" + address.host : address.host;
  std::ranges::replace(name, ':', '_');
  return with_port ? name + '-' + std::to_string(address.port) : name;
}

}  // namespace dht::base
