#include "entry_request.h"

#include <algorithm>
#include <array>
#include <string_view>

#include <fmt/format.h>

namespace dht_tool {
namespace {

constexpr std::string_view kEntryPath = "/kv/";

/// True if a proxy that normalizes paths could turn the key into another one.
bool is_fragile_in_path(const std::string& key) {
  const auto has = [path = '/' + key + '/'](const char* part) { return path.contains(part); };
  return std::ranges::any_of(std::array{"//", "/./", "/../", "\\", ";", "%", "?", "#"}, has);
}

}  // namespace

NodeAnswer send_for_key(HttpClient& client, const std::string& key, NodeRequest request) {
  if (is_fragile_in_path(key)) {
    add_parameter(request.target, "key", key);
  } else {
    request.target.insert(std::min(request.target.find('?'), request.target.size()), percent_encode(key));
  }
  return client.send(request);
}

NodeRequest entry_request(const char* method, const Invocation& call) {
  NodeRequest request{.method = method, .target = std::string(kEntryPath)};
  add_database(request.target, call);
  add_parameter(request.target, "ttl", call.ttl);
  if (call.keep_ttl) add_parameter(request.target, "keep-ttl", "true");
  if (call.if_version) request.extra_header = fmt::format("If-Match: \"{}\"", *call.if_version);
  if (call.if_absent || call.if_version == "0") request.extra_header = "If-None-Match: *";
  return request;
}

NodeAnswer ask_for_entry(HttpClient& client, const Invocation& call, const NodeRequest& request) {
  NodeAnswer answer = send_for_key(client, call.key, request);
  const bool has_version =
      !answer.version.empty() && answer.version.find_first_not_of("0123456789") == std::string::npos;
  if (!has_version && answer.status != 304) throw to_command_error(answer.status, "");
  return answer;
}

NodeAnswer ask_for_entry_or_absence(HttpClient& client, const Invocation& call, const NodeRequest& request) try {
  return ask_for_entry(client, call, request);
} catch (const CommandError& error) {
  if (error.code() != ExitCode::negative_answer) throw;
  return {.version = "0"};
}

void wait_while_version_is(NodeRequest& request, const std::string& version, double seconds) {
  add_parameter(request.target, "wait", fmt::format("{:.3f}", seconds));
  request.extra_header = fmt::format("If-None-Match: \"{}\"", version);
  request.wait_s = seconds;
}

}  // namespace dht_tool
