// Invocation: the options and arguments of one run of `dht`. command_line.cc says which command has which of them.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <dht/defaults.h>

namespace dht_tool {

struct ServerOptions {
  std::string address = "localhost:" + std::to_string(dht::kDefaultPort);  ///< HOST:PORT, without a scheme
  bool uses_tls = false;
  std::string tls_authority_file;
  std::string token;
  std::optional<double> timeout_s;

  /// The same options for another node.
  ServerOptions at(const std::string& other_address) const {
    ServerOptions other = *this;
    other.address = other_address;
    return other;
  }
};

/// When an entry of a file is written.
enum class ImportRule : std::uint8_t { newer, absent, always };

struct Invocation {
  ServerOptions server;
  bool quiet = false;
  bool json = false;
  bool force = false;

  std::string key;
  std::optional<std::string> value;
  std::string prefix;
  bool with_values = false;
  bool sorts = false;
  std::optional<std::string> watched_prefix;
  std::string from;
  // The node checks the next three numbers, so that the tool has no second set of rules.
  std::string amount = "1";
  std::optional<std::string> ttl;
  std::optional<std::string> limit;
  bool keep_ttl = false;
  bool if_absent = false;
  std::optional<std::string> if_version;
  std::optional<std::uint32_t> count;

  std::string wait;
  std::uint32_t least_members = 1;
  std::optional<double> started_before_s;  ///< since 1970
  std::string peer;                        ///< HOST:PORT, without a scheme
  bool peer_has_https = false;
  std::string zone;
  std::optional<std::string> name;
  std::vector<std::string> names;
  std::optional<std::uint32_t> replicas;
  std::optional<std::uint32_t> min_copies;

  std::string file;
  ImportRule rule = ImportRule::newer;
  bool is_consistent = false;
  bool only_check = false;
  bool restart_ttl = false;
  bool no_checksum = false;

  /// The options for requests to `peer`. They carry the token, so they use TLS if either address asks for it.
  ServerOptions at_peer() const {
    ServerOptions options = server.at(peer);
    options.uses_tls = server.uses_tls || peer_has_https;
    return options;
  }
};

}  // namespace dht_tool
