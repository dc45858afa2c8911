#include "server_list.h"

#include <algorithm>
#include <string>
#include <utility>

#include <dht/types.h>

#include "argument_text.h"
#include "base/letter_case.h"
#include "base/split.h"
#include "command_error.h"

namespace dht_tool {
namespace {

/// Returns HOST:PORT, followed by the path of a URL.
std::string address_and_path(const std::string& typed, bool uses_tls) {
  if (const auto address = dht::parse_address(typed)) return to_string(*address);
  if (const std::size_t scheme = typed.find("://"); scheme != std::string::npos) {
    const std::string origin = typed.substr(0, typed.find('/', scheme + 3));
    std::string path = typed.substr(origin.size());
    path.erase(path.find_last_not_of('/') + 1);
    auto address = dht::parse_address(origin);
    if (!address) address = dht::parse_address(origin + (uses_tls ? ":443" : ":80"));
    if (address && path.find_first_of("?# ") == std::string::npos) return to_string(*address) + path;
  }
  throw CommandError(
      ExitCode::bad_usage,
      "'" + typed + "' is not of the form HOST:PORT or https://HOST/PATH. Check --server and DHT_SERVER.");
}

}  // namespace

void parse_server_list(ServerOptions& server) {
  for (const std::string& address : split_at(',', server.address)) {
    const std::string typed = dht::base::to_lower(dht::base::trim(address, kWhiteSpace));
    const bool uses_tls =
        typed.starts_with("https://") || (!typed.starts_with("http://") && !server.tls_authority_file.empty());
    if (typed.starts_with("http://")) server.is_plain_chosen = true;
    std::string node = address_and_path(address, uses_tls);
    if (std::exchange(server.uses_tls, uses_tls) != uses_tls && !server.nodes.empty())
      throw CommandError(ExitCode::bad_usage, "Only some nodes of --server would use TLS. Give all the same scheme.");
    if (!std::ranges::contains(server.nodes, node)) server.nodes.push_back(std::move(node));
  }
  server.address = server.nodes.front();
  if (server.nodes.size() == 1) server.nodes.clear();
}

}  // namespace dht_tool
