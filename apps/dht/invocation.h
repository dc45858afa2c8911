// Invocation: the options and arguments of one run of `dht`. ToolParser says which command has which of them.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <dht/defaults.h>

#include "import/file_reading.h"
#include "import/record_options.h"

namespace dht_tool {

struct ServerOptions {
  std::string address = "localhost:" + std::to_string(dht::kDefaultPort);  ///< HOST:PORT[/PATH], without a scheme
  std::vector<std::string> nodes{};  ///< if the user has named several; `address` is then the first
  bool uses_tls = false;
  bool is_plain_chosen = false;  ///< the user has written http://, so the token may travel in plain text
  std::string tls_authority_file;
  std::string token;
  std::string token_file;  ///< empty if the token is from the environment
  std::optional<double> timeout_s;

  /// The same options for another node.
  ServerOptions at(const std::string& other_address) const {
    ServerOptions other = *this;
    other.address = other_address;
    other.nodes.clear();
    return other;
  }
  /// For a watch, which should not wait long for a silent node if there are others.
  ServerOptions impatient() const {
    constexpr double kPatienceS = 5;
    ServerOptions other = *this;
    if (!nodes.empty() && timeout_s.value_or(kPatienceS) >= kPatienceS) other.timeout_s = kPatienceS;
    return other;
  }
};

/// When an entry of a file is written. In the order of the words of --if.
enum class ImportRule : std::uint8_t { newer, absent, always };

struct Invocation {
  ServerOptions server;
  bool quiet = false;
  bool json = false;
  bool force = false;

  std::optional<unsigned> database;
  std::string key;
  std::optional<std::string> value;
  std::string prefix;
  std::string separators = "/:";
  bool by_tags = false;
  bool as_table = false;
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
  double lock_ttl_s = 15;
  double lock_hold_s = 0;
  double lock_linger_s = 60;
  std::vector<std::string> locked_command;
  bool lists_dead_letters = false;
  std::optional<std::string> receipt;  ///< of the dead letter to revive
  bool revives_all = false;

  std::string wait;
  std::uint32_t least_members = 1;
  bool allows_fewer_members = false;
  std::optional<double> started_before_s;  ///< since 1970
  std::string peer;                        ///< HOST:PORT, without a scheme
  bool peer_has_https = false;
  bool peer_has_http = false;
  std::string zone;
  std::uint32_t weight = dht::kDefaultWeight;
  std::optional<std::string> name;
  std::vector<std::string> names;
  std::optional<std::uint32_t> replicas;
  std::optional<std::uint32_t> min_copies;

  std::string file;
  ImportRule rule = ImportRule::absent;
  bool is_rule_chosen = false;     ///< false: the command fails if a key keeps another value than the file has
  bool is_partial = false;         ///< the user knows that the file lacks entries
  bool lists_differences = false;  ///< print each key that does not get the file's value
  FileReading reading = FileReading::by_look;
  RecordOptions records;
  bool is_plain = false;
  bool is_salvage = false;
  bool only_check = false;
  bool restart_ttl = false;
  bool no_checksum = false;
  bool is_dry_run = false;
  std::uint32_t keep = 0;
  std::string metrics_file;

  bool once = false;
  std::optional<std::string> order;
  std::optional<std::string> over;  ///< in seconds, as is the next one
  std::optional<std::string> threshold;
  std::optional<std::string> match;
  std::optional<std::string> connection;

  /// The options for requests to `peer`. They carry the token, so they use TLS if either address asks for it.
  ServerOptions at_peer() const {
    ServerOptions options = server.at(peer);
    options.uses_tls = server.uses_tls || peer_has_https;
    options.is_plain_chosen = server.is_plain_chosen || peer_has_http;
    return options;
  }
};

}  // namespace dht_tool
