#include "client/upgrade.h"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>

#include "base/split.h"
#include "net/printable.h"
#include "wire/client.h"

namespace dht::client {
namespace {

constexpr std::size_t kLongestResponse = std::size_t{16} * 1024;
constexpr std::string_view kHttpVersion = "HTTP/1.";
constexpr std::string_view kEndOfHead = "\r\n\r\n";

/// Tells the errors of a server by their names in its JSON body, which are a stable part of the HTTP interface.
Status refusal_in(std::string_view status, std::string_view head, std::string_view body) {
  if (body.contains("\"unauthorized\"")) {
    return {Errc::access_denied, body.contains("requires a token")
                                     ? "requires a token. Set ClientOptions::token"
                                     : "does not know the token. Ask the operator for a valid one"};
  }
  if (body.contains("\"tls_required\"")) return {Errc::access_denied, "requires TLS. Set ClientOptions::tls"};
  if (body.contains("\"protected\""))
    return {Errc::access_denied, "serves only clients on its own machine. Start it with --tokens, or with --insecure"};
  if (body.contains("\"overloaded\"")) return {Errc::overloaded, "has too many connections (option --max-connections)"};
  const std::string line = net::printable_start(head);
  if (status.starts_with('5')) return {Errc::unreachable, fmt::format("is not available: it answered \"{}\"", line)};
  if (status == "426")
    return {Errc::incompatible, "is behind a proxy that drops the field Upgrade. Pass it, or proxy TCP"};
  return {Errc::incompatible, fmt::format("is no dht server: it answered \"{}\"", line)};
}

}  // namespace

std::string checked_token(std::string_view token) {
  token = base::trim(token, " \t\r\n");
  if (!std::ranges::all_of(token, [](char byte) { return byte >= ' ' && byte <= '~'; }))
    throw std::invalid_argument("ClientOptions::token has a line break, or a byte that is not printable ASCII");
  return std::string(token);
}

std::string upgrade_request(const Address& server, std::string_view token) {
  const std::string authorization = token.empty() ? "" : fmt::format("Authorization: Bearer {}\r\n", token);
  return fmt::format("GET {} HTTP/1.1\r\nHost: {}\r\nConnection: Upgrade\r\nUpgrade: {}\r\n{}\r\n", wire::kClientPath,
                     to_string(server), wire::kClientUpgrade, authorization);
}

std::optional<UpgradeResult> read_upgrade_response(std::string_view bytes, bool has_ended) {
  if (bytes.empty() && has_ended)
    return UpgradeResult{
        {Errc::unreachable, "has closed the connection without an answer; a proxy may lack a server, or expect TLS"}};
  const bool is_final = has_ended || bytes.size() > kLongestResponse;
  const std::size_t end = bytes.find(kEndOfHead);
  const bool is_http = kHttpVersion.starts_with(bytes.substr(0, kHttpVersion.size()));
  if (is_http && end == std::string_view::npos && !is_final) return std::nullopt;
  if (!is_http || end == std::string_view::npos) return UpgradeResult{refusal_in({}, bytes, {})};

  const std::string_view head = bytes.substr(0, end);
  const std::string_view body = bytes.substr(end + kEndOfHead.size());
  const std::string_view status = head.substr(std::min(head.size(), kHttpVersion.size() + 2), 3);
  if (status == "101" && head.contains(wire::kClientUpgrade)) return UpgradeResult{{}, end + kEndOfHead.size()};
  if (head.contains("application/json") && !body.contains("}") && !is_final) return std::nullopt;
  return UpgradeResult{refusal_in(status, head, body)};
}

}  // namespace dht::client
