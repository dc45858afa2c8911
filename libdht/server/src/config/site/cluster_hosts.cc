#include "config/site/cluster_hosts.h"

#include <algorithm>
#include <optional>
#include <stdexcept>

#include <fmt/format.h>

#include <dht/text.h>

#include "base/host_word.h"
#include "base/letter_case.h"
#include "base/numeric_host.h"

namespace dhtd::site {
namespace {

bool is_loopback_host(std::string_view host) noexcept {
  return host == "localhost" || host == "::1" || (dht::base::is_numeric_host(host) && host.starts_with("127."));
}

std::string node_name_for(const dht::Address& address, bool is_host_repeated) {
  return dht::base::host_folder_name(address, is_host_repeated || address.host == kOperatorFolder);
}

}  // namespace

std::vector<std::string> split_host_list(std::span<const std::string> arguments) {
  std::vector<std::string> words;
  for (const std::string& argument : arguments) {
    words.emplace_back();
    for (const char c : argument) {
      c == ',' || dht::base::is_space(c) ? void(words.emplace_back()) : words.back().push_back(c);
      if (words.back() == "\ufeff") words.back().clear();
    }
  }
  std::erase(words, "");
  return words;
}

dht::Address parse_host_word(const std::string& word) {
  const std::optional<dht::Address> address = dht::base::canonical_address(word);
  if (!address) {
    throw std::invalid_argument(
        fmt::format("'{}' is not a host such as db1, 192.0.2.1:7000 or [2001:db8::1]:7000. Separate hosts by blanks or "
                    "commas",
                    dht::escape_controls(word)));
  }
  if (address->host == "0.0.0.0" || address->host == "::")
    throw std::invalid_argument(fmt::format("'{}' is no address that other nodes can connect to", word));
  return *address;
}

std::vector<ClusterHost> parse_cluster_hosts(std::span<const std::string> words,
                                             std::span<const std::string> existing_names) {
  std::vector<dht::Address> addresses(words.size());
  std::ranges::transform(words, addresses.begin(), parse_host_word);
  if (addresses.size() < kLeastClusterHosts) {
    throw std::invalid_argument(
        fmt::format("a cluster needs at least {} hosts to survive the loss of one, but the command names {}. The "
                    "directory comes first, for example: dhtd make-cluster cluster db1 db2 db3",
                    kLeastClusterHosts, addresses.size()));
  }
  std::vector<ClusterHost> hosts;
  for (const dht::Address& address : addresses) {
    const bool is_repeated = std::ranges::count(addresses, address.host, &dht::Address::host) > 1;
    const bool is_loopback = is_loopback_host(address.host);
    if (is_loopback != is_loopback_host(addresses.front().host)) {
      throw std::invalid_argument(
          fmt::format("other machines cannot connect to {}. Name this machine as the other hosts know it",
                      (is_loopback ? address : addresses.front()).host));
    }
    // A machine's own name may resolve to a loopback address there, or to the outer address of a NAT.
    const char* const wildcard = dht::base::is_ipv6_host(address.host) ? "::" : "0.0.0.0";
    const std::string name =
        hosts.size() < existing_names.size() ? existing_names[hosts.size()] : node_name_for(address, is_repeated);
    // The first node of a machine stays installed when a second one is added. Only its name has no port.
    const bool is_first = fmt::format("{}-{}", name, address.port) == node_name_for(address, true);
    hosts.push_back({.name = name,
                     .address = address,
                     .listen_host = is_loopback ? address.host : wildcard,
                     .shares_machine = is_loopback || (is_repeated && !is_first)});
    if (std::ranges::count(addresses, address) > 1)
      throw std::invalid_argument(to_string(address) +
                                  " is named twice, or is a host already. Give each node a host or a port of its own");
    if (std::ranges::contains(existing_names, name) && hosts.size() > existing_names.size())
      throw std::invalid_argument("another host has the folder " + name);
    if (std::ranges::count(hosts, name, &ClusterHost::name) > 1) {
      throw std::invalid_argument(
          fmt::format("two nodes would be named {}, because a port becomes part of a name. Choose another port", name));
    }
  }
  return hosts;
}

}  // namespace dhtd::site
