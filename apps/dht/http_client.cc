#include "http_client.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <exception>
#include <filesystem>
#include <map>
#include <new>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/entry.h>
#include <dht/types.h>

#include "base/split.h"
#include "stopwatch.h"
#include "token.h"

namespace dht_tool {
namespace {

/// The state of one request, for the callbacks of libcurl. No exception may pass through libcurl.
struct Transfer {
  CURL* curl;
  const NodeRequest& request;
  double max_silence_s;
  bool& has_passed_on;
  NodeAnswer answer{};
  Stopwatch silence{};
  curl_off_t sent_bytes = 0;
  unsigned sends = 0;  ///< counted only for a request that must not be repeated
  bool has_whole_header = false;
  std::exception_ptr failure{};
};

/// Keeps the value of a header line that the commands use, without quotes.
void take_header_field(std::string_view line, NodeAnswer& answer) {
  const std::size_t colon = line.find(':');
  if (colon == line.npos) return;
  const std::string name(line.substr(0, colon));
  std::string value(dht::base::trim(line.substr(colon + 1), " \t\r\n"));
  std::erase(value, '"');
  if (curl_strequal(name.c_str(), "ETag")) answer.version = value;
  if (curl_strequal(name.c_str(), "DHT-TTL")) answer.ttl = value;
  if (curl_strequal(name.c_str(), "Content-Type")) answer.is_json = value.starts_with("application/json");
  if (curl_strequal(name.c_str(), "Date")) {
    if (const auto date = curl_getdate(value.c_str(), nullptr); date > 0) answer.time_s = date;
  }
}

/// libcurl takes an answer that is cut off within its header for a whole one.
std::size_t on_header_line(char* bytes, std::size_t /*one*/, std::size_t size, void* state) {
  Transfer& transfer = *static_cast<Transfer*>(state);
  curl_easy_getinfo(transfer.curl, CURLINFO_RESPONSE_CODE, &transfer.answer.status);
  const std::string_view line(bytes, size);
  if (transfer.answer.status < 200 || transfer.has_whole_header) return size;
  transfer.has_whole_header = line == "\r\n" || line == "\n";
  try {
    take_header_field(line, transfer.answer);
  } catch (...) {
    transfer.failure = std::current_exception();
    return 0;
  }
  return size;
}

std::size_t on_body(char* bytes, std::size_t, std::size_t size, void* state) {
  Transfer& transfer = *static_cast<Transfer*>(state);
  curl_easy_getinfo(transfer.curl, CURLINFO_RESPONSE_CODE, &transfer.answer.status);
  try {
    if (transfer.request.take_body && transfer.answer.status == 200) {
      transfer.has_passed_on = true;
      transfer.request.take_body({bytes, size});
    } else if (transfer.answer.body.append(bytes, size).size() > dht::kMaxValueBytes) {
      throw CommandError(ExitCode::refused, "The answer is longer than the largest value. Check --server.");
    }
  } catch (...) {
    transfer.failure = std::current_exception();
    return 0;
  }
  transfer.silence = {};
  return size;
}

/// Ends the request if the node is silent for too long. The limits of libcurl would also count the time in which
/// `take_body` waits for a slow pipe.
int on_progress(void* state, curl_off_t, curl_off_t, curl_off_t, curl_off_t sent_bytes) {
  Transfer& transfer = *static_cast<Transfer*>(state);
  if (std::exchange(transfer.sent_bytes, sent_bytes) != sent_bytes) transfer.silence = {};
  return transfer.silence.seconds() > transfer.max_silence_s ? 1 : 0;
}

/// libcurl silently sends a request again if a reused connection ends without an answer. A new connection for each
/// request would prevent that, too, but behind a load balancer it may lead to another node.
int allow_one_send(void* state, char* /*address*/, char* /*own_address*/, int /*port*/, int /*own_port*/) {
  return ++static_cast<Transfer*>(state)->sends == 1 ? CURL_PREREQFUNC_OK : CURL_PREREQFUNC_ABORT;
}

const char* reason_of(CURLcode code) {
  return code == CURLE_ABORTED_BY_CALLBACK ? "--timeout is over" : curl_easy_strerror(code);
}

ExitCode exit_code_of(long status, std::string_view error) {
  if (error == "no_such_key" || error == "no_such_client" || error == "precondition_failed")
    return ExitCode::negative_answer;
  if (status == 400) return ExitCode::bad_usage;
  if (status == 503 || status == 408 || error == "unreachable") return ExitCode::unavailable;
  return status == 502 || status == 504 ? ExitCode::outcome_unknown : ExitCode::refused;
}

/// Returns an empty string if the field is missing or no string, as in the JSON of a proxy.
std::string text_field(const Json& object, const char* name) {
  return object.contains(name) && object.at(name).is_string() ? object.at(name).get<std::string>() : "";
}

/// True for a 408 or 5xx without one of dhtd's error codes. A proxy sends these even if it has passed the request on.
bool is_proxy_failure(const NodeAnswer& answer) {
  constexpr auto kCodesOfNodes = std::to_array<std::string_view>(
      {"too_slow", "internal", "handler_failed", "not_implemented", "bad_report", "not_applied", "no_cluster",
       "overloaded", "stopped", "cancelled", "unreachable", "cluster_changed", "not_safe_to_stop", "outcome_unknown",
       "version_not_supported", "out_of_memory"});
  return (answer.status == 408 || answer.status >= 500) &&
         std::ranges::count(kCodesOfNodes, text_field(parse_json(answer.body), "error")) == 0;
}

CommandError proxy_failure(const std::string& address, long status, const NodeRequest& request) {
  const std::string cause =
      fmt::format("The answer from {} has the status {} without an error code of dhtd, so a proxy may have sent it.",
                  address, status);
  if (request.method == "GET" || request.is_repeatable)
    return {ExitCode::unavailable, cause + " Try again, or check the proxy and --server.", status};
  return {ExitCode::outcome_unknown,
          cause + " The node may have applied the request, or may still do so. A retry may apply it twice.", status};
}

/// Throws if the token would leave this machine in plain text, although the user has not chosen that.
void protect_token(const ServerOptions& server) {
  if (server.token.empty() || server.uses_tls || server.is_plain_chosen) return;
  const auto address = dht::parse_address(server.address.substr(0, server.address.find('/')));
  if (address && dht::is_loopback_host(address->host)) return;
  throw CommandError(ExitCode::refused,
                     fmt::format("Nothing was sent to {}, because the token would travel in plain text. For TLS, use "
                                 "--tls-authority or https://. For plain text, write http:// in --server.",
                                 server.address));
}

}  // namespace

HttpClient::HttpClient(ServerOptions server) : server_(std::move(server)), curl_(curl_easy_init(), curl_easy_cleanup) {
  if (!curl_) throw std::bad_alloc();
}

NodeAnswer HttpClient::send(const NodeRequest& request) {
  // A node would take a path such as /db for the beginning of a key.
  if (!was_admitted_ && has_node_ && request.target != "/dht/status" && server_.address.find('/') != std::string::npos)
    probe(server_.address);
  // When a token is replaced, the files of the node and of this command do not change at the same moment.
  constexpr double kTokenPatienceS = 5;
  for (std::optional<Stopwatch> refused;;) {
    bool has_passed_on = false;
    try {
      NodeAnswer answer = send_to_any_node(request, has_passed_on);
      was_admitted_ = true;
      return answer;
    } catch (const CommandError& error) {
      was_admitted_ = was_admitted_ || has_passed_on;
      if (error.http_status() != 401 || has_passed_on || server_.token_file.empty()) throw;
      if (!refused) refused.emplace();
      const bool is_new = reload_token();
      if (refused->seconds() >= kTokenPatienceS || (!is_new && !was_admitted_)) throw;
      if (!is_new) std::this_thread::sleep_for(std::chrono::milliseconds(250));
    }
  }
}

bool HttpClient::reload_token() try {
  std::error_code unknown;
  if (!std::filesystem::is_regular_file(server_.token_file, unknown) || server_.token_file == "-") return false;
  const std::string token = read_token(server_.token_file);
  return !token.empty() && std::exchange(server_.token, token) != token;
} catch (const CommandError&) {
  return false;  // the file may be half written
}

NodeAnswer HttpClient::send_to_any_node(const NodeRequest& request, bool& has_passed_on) {
  for (std::size_t attempt = 1;; ++attempt) {
    if (!has_node_) choose_node();
    try {
      return send_once(request, has_passed_on, server_.timeout_s.value_or(kDefaultTimeoutS));
    } catch (const CommandError& error) {
      if (!error.is_temporary() || !give_up_node()) throw;
      if (error.code() != ExitCode::unavailable || has_passed_on || attempt == server_.nodes.size()) throw;
    }
  }
}

bool HttpClient::give_up_node() {
  if (server_.nodes.empty()) return false;
  std::stable_partition(server_.nodes.begin(), server_.nodes.end(),
                        [this](const std::string& node) { return node != server_.address; });
  has_node_ = false;
  return true;
}

std::string HttpClient::probe(const std::string& address) {
  constexpr double kProbeTimeoutS = 2;
  server_.address = address;
  bool has_passed_on = false;
  const Json where = parse_json(send_once({.target = kClusterIdTarget}, has_passed_on, kProbeTimeoutS).body);
  if (!where.contains("cluster")) throw to_command_error(200, "");
  return where.at("cluster");
}

void HttpClient::choose_node() {
  std::map<std::string, std::vector<std::string>> nodes_of;
  std::string without_cluster;
  std::string failures;
  std::optional<CommandError> refusal;
  for (const std::string& node : server_.nodes) {
    try {
      const std::string cluster = probe(node);
      nodes_of[cluster].push_back(node);
      if (cluster == cluster_ || (cluster_.empty() && 2 * nodes_of[cluster].size() > server_.nodes.size())) break;
    } catch (const CommandError& error) {
      if (!error.is_temporary()) refusal = refusal.value_or(error);
      if (error.is_temporary() && error.http_status() != 0) without_cluster = node;
      failures.append(" ").append(error.what());
    }
  }
  if (refusal && (cluster_.empty() ? nodes_of.empty() : !nodes_of.contains(cluster_))) throw CommandError(*refusal);
  if (cluster_.empty() && !nodes_of.empty()) {
    const auto size_of = [](const auto& item) { return item.second.size(); };
    const auto most = std::ranges::max_element(nodes_of, {}, size_of);
    if (std::ranges::count(nodes_of, most->second.size(), size_of) > 1) {
      throw CommandError(ExitCode::unavailable,
                         fmt::format("Nothing was changed: the nodes of --server are in different clusters, {} and {} "
                                     "for example. Name only members of one cluster.",
                                     nodes_of.begin()->second.front(), nodes_of.rbegin()->second.front()));
    }
    cluster_ = most->first;
  }
  has_node_ = nodes_of.contains(cluster_);
  if (!has_node_ && (without_cluster.empty() || !cluster_.empty()))
    throw CommandError(ExitCode::unavailable, "No node of --server answers as a member of the cluster." + failures);
  // A node without a cluster can at least tell why it has none.
  server_.address = has_node_ ? nodes_of[cluster_].front() : without_cluster;
}

NodeAnswer HttpClient::send_once(const NodeRequest& request, bool& has_passed_on, double timeout_s) {
  protect_token(server_);
  CURL* const curl = curl_.get();
  Transfer transfer{curl, request, std::max(timeout_s, 1.0) + request.wait_s, has_passed_on};
  const std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> fields(
      curl_slist_append(nullptr, "Content-Type: application/octet-stream"), curl_slist_free_all);
  if (!server_.token.empty()) curl_slist_append(fields.get(), ("Authorization: Bearer " + server_.token).c_str());
  if (!request.extra_header.empty()) curl_slist_append(fields.get(), request.extra_header.c_str());
  const std::string url = (server_.uses_tls ? "https://" : "http://") + server_.address + request.target;
  char detail[CURL_ERROR_SIZE] = "";

  curl_easy_setopt(curl, CURLOPT_URL, url.c_str());
  curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);  // ".." is a key like any other
  curl_easy_setopt(curl, CURLOPT_PROXY, "");       // a web proxy from the environment must not see the token
  curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
  curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
  curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, detail);
  curl_easy_setopt(curl, CURLOPT_HTTPHEADER, fields.get());
  curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header_line);
  curl_easy_setopt(curl, CURLOPT_HEADERDATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
  curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer);
  curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
  curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &transfer);
  if (!server_.tls_authority_file.empty()) {
    curl_easy_setopt(curl, CURLOPT_CAINFO, server_.tls_authority_file.c_str());
    curl_easy_setopt(curl, CURLOPT_CAPATH, nullptr);
  }
  if (request.method != "GET" && !request.is_repeatable) {
    curl_easy_setopt(curl, CURLOPT_PREREQFUNCTION, allow_one_send);
    curl_easy_setopt(curl, CURLOPT_PREREQDATA, &transfer);
  }
  if (request.method != "GET") {
    curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
    curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.empty() ? "" : request.body.data());
    curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
  }
  // The options point to local variables. The reset keeps the connection.
  const std::unique_ptr<CURL, decltype(&curl_easy_reset)> reset_options(curl, curl_easy_reset);

  CURLcode code = curl_easy_perform(curl);
  if (code == CURLE_OK && !transfer.has_whole_header) code = CURLE_GOT_NOTHING;
  if (transfer.failure) std::rethrow_exception(transfer.failure);
  // After the first send, the error of a further connection must not pass for "nothing was sent".
  if (code != CURLE_OK && transfer.sends > 0) throw unknown_outcome(transfer.sends > 1 ? CURLE_GOT_NOTHING : code);
  if (code != CURLE_OK) throw describe_failure(code, detail, request);
  NodeAnswer& answer = transfer.answer;
  curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &answer.status);
  if (is_proxy_failure(answer)) throw proxy_failure(server_.address, answer.status, request);
  if (const char* place = nullptr;
      curl_easy_getinfo(curl, CURLINFO_REDIRECT_URL, &place) == CURLE_OK && place != nullptr) {
    throw CommandError(ExitCode::refused,
                       fmt::format("A proxy redirects the request to {}. If that is a login, dht cannot pass it. "
                                   "Otherwise correct --server.",
                                   place),
                       answer.status);
  }
  if (answer.status / 100 != 2 && answer.status != 304) throw to_command_error(answer.status, answer.body);
  return std::move(answer);
}

CommandError HttpClient::describe_failure(CURLcode code, const char* detail, const NodeRequest& request) const {
  const std::string& node = server_.address;
  if (code == CURLE_SSL_CACERT_BADFILE)
    return {ExitCode::bad_file,
            fmt::format("Cannot read the authority in {}. Check --tls-authority.", server_.tls_authority_file)};
  if (code == CURLE_PEER_FAILED_VERIFICATION)
    return {ExitCode::refused, fmt::format("The certificate of {} is not trusted ({}). Check --tls-authority, the "
                                           "host's name, and whether the certificate has expired.",
                                           node, detail)};
  if (code == CURLE_SSL_CONNECT_ERROR)
    return {ExitCode::unavailable,
            fmt::format("No TLS connection to {} ({}). If the node has no TLS, give its address as http://{}.", node,
                        detail, node)};
  const char* const reason = reason_of(code);
  long sent_bytes = 0;
  curl_easy_getinfo(curl_.get(), CURLINFO_REQUEST_SIZE, &sent_bytes);
  if (sent_bytes == 0)
    return {ExitCode::unavailable,
            fmt::format("Cannot reach {} ({}). Start dhtd there, or name another node with --server.", node, reason)};
  const std::string silence = fmt::format("No complete answer from {} ({}).", node, reason);
  if (request.method == "GET" && code == CURLE_PARTIAL_FILE)
    return {ExitCode::unavailable,
            silence + " The node has stopped, or the output was not read within the node's --idle-timeout."};
  if (request.method == "GET")
    return {ExitCode::unavailable, silence + " Try again, or name another node with --server."};
  return unknown_outcome(code);
}

CommandError HttpClient::unknown_outcome(CURLcode code) const {
  return {ExitCode::outcome_unknown,
          fmt::format("No complete answer from {} ({}). The node may have carried out the request, or may still do so.",
                      server_.address, reason_of(code))};
}

Json HttpClient::get_json(std::string target) {
  const NodeAnswer answer = send({.target = std::move(target)});
  Json json = parse_json(answer.body);
  if (!json.is_object()) throw to_command_error(answer.status, "");
  return json;
}

Json parse_json(std::string_view text) {
  constexpr int kDeepest = 16;
  const auto keep = [](int depth, Json::parse_event_t, const Json&) { return depth <= kDeepest; };
  return Json::parse(text, keep, /*allow_exceptions=*/false);
}

CommandError to_command_error(long status, std::string_view json) {
  const Json failure = parse_json(json);
  std::string message = text_field(failure, "message");
  const std::string error = text_field(failure, "error");
  if (message.empty() || error.empty()) {
    const char* const cause = status == 413 ? "A proxy may limit the size of a request. Raise its limit."
                              : status == 401 || status == 403 || status == 200
                                  ? "A proxy may ask for a login, which dht cannot pass. Check --server."
                                  : "Check --server, and any proxy in front of the node.";
    return {exit_code_of(status, ""),
            fmt::format("The answer has the status {}, and does not come from a dhtd. {}", status, cause), status,
            AnswerKind::of_proxy};
  }
  if (status == 401) message += " dht takes the token from DHT_TOKEN or --token-file.";
  if (error == "tls_required") message += " dht also uses TLS with --tls-authority.";
  return {exit_code_of(status, error), message, status};
}

std::string percent_encode(std::string_view bytes) {
  if (bytes.empty()) return {};  // libcurl takes the length 0 for a text that ends with a zero byte
  const std::unique_ptr<char, decltype(&curl_free)> text(
      curl_easy_escape(nullptr, bytes.data(), static_cast<int>(bytes.size())), curl_free);
  if (!text) throw std::bad_alloc();
  return text.get();
}

void add_parameter(std::string& target, std::string_view name, const std::optional<std::string>& value) {
  if (!value) return;
  target += fmt::format("{}{}={}", target.find('?') == std::string::npos ? '?' : '&', name, percent_encode(*value));
}

void add_database(std::string& target, const Invocation& call) {
  if (call.database) add_parameter(target, "db", std::to_string(*call.database));
}

}  // namespace dht_tool
