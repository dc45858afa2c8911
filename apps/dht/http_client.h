// HttpClient: sends requests to a node with libcurl, and keeps the connection. All errors are thrown as CommandError.
//
// If the user has named several nodes, it uses those of the cluster to which most of them belong, because a node that
// has left goes on answering from another table. After a failure it goes on at the next node. It repeats a request
// there only if the request was certainly not applied, and no part of the answer was passed on.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <curl/curl.h>
#include <nlohmann/json.hpp>

#include "command_error.h"
#include "invocation.h"

namespace dht_tool {

using Json = nlohmann::ordered_json;

/// The default of --timeout: how long a node may be silent or unavailable.
inline constexpr double kDefaultTimeoutS = 30;

/// Its answer names the cluster. Unlike the status, it does not need the leader.
inline constexpr const char* kClusterIdTarget = "/dht/where?key=any";

struct NodeRequest {
  std::string method = "GET";
  std::string target{};
  std::string_view body{};
  std::string extra_header{};  ///< a further header field, or empty
  double wait_s = 0;           ///< how long the node may be silent in addition to the timeout
  /// True if the request may be applied twice. A GET always may.
  bool is_repeatable = false;
  /// If set, gets the body of a successful answer in pieces, and `NodeAnswer::body` stays empty. May throw.
  std::function<void(std::string_view)> take_body{};
};

struct NodeAnswer {
  long status = 0;
  std::string version{};  ///< from ETag; empty if there is no entry
  std::string ttl{};      ///< from DHT-TTL; empty if the entry does not end
  std::string body{};
  std::optional<std::int64_t> time_s{};  ///< from Date, since 1970
  bool is_json = false;                  ///< from Content-Type; a value never has this type
};

class HttpClient {
 public:
  explicit HttpClient(ServerOptions server);

  /// Returns an answer with a status of 2xx or 304. Throws for other answers, with the node's message.
  NodeAnswer send(const NodeRequest& request);
  Json get_json(std::string target);
  /// Makes the next request look for another node. Returns false if the user has named only one.
  bool give_up_node();

 private:
  NodeAnswer send_to_any_node(const NodeRequest& request, bool& has_passed_on);
  /// Reads --token-file again. Returns true if the token has changed.
  bool reload_token();
  void choose_node();
  /// Returns the id of the cluster of a node that the user has named.
  std::string probe(const std::string& address);
  NodeAnswer send_once(const NodeRequest& request, bool& has_passed_on, double timeout_s);
  CommandError describe_failure(CURLcode code, const char* detail, const NodeRequest& request) const;
  CommandError unknown_outcome(CURLcode code) const;

  ServerOptions server_;  ///< `address` is the node in use, and the first of `nodes` is tried next
  bool has_node_ = server_.nodes.empty();
  bool was_admitted_ = false;
  std::string cluster_;
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_;
};

/// Returns a discarded value if `text` is malformed. Leaves deeply nested values out, because they overflow the stack.
Json parse_json(std::string_view text);
/// Turns an HTTP status and a node's error in JSON into an exception.
CommandError to_command_error(long status, std::string_view json);
std::string percent_encode(std::string_view bytes);
/// Adds nothing for nullopt.
void add_parameter(std::string& target, std::string_view name, const std::optional<std::string>& value);
/// Adds --db, if the user has given it.
void add_database(std::string& target, const Invocation& call);

}  // namespace dht_tool
