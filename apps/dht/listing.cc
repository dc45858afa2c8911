#include "listing.h"

#include <utility>

#include "cluster_status.h"
#include "large_collection.h"
#include "line_splitter.h"

namespace dht_tool {

CommandError error_in_line(std::string_view line) {
  const std::string code = parse_json(line).value("error", "");
  const bool is_lasting = code == "too_large" || code == "incomplete";
  return to_command_error(is_lasting ? 409 : 503, line);
}

void read_listing(HttpClient& client, const ServerOptions& server, std::string target, bool summarizes,
                  const std::function<void(const JsonLine&, std::string_view)>& take,
                  const std::function<void()>& after_piece) {
  LineSplitter lines;
  JsonLineParser parser;
  bool is_complete = false;
  const auto take_line = [&](std::string_view line) {
    const JsonLine entry = parser.parse(line).value_or(JsonLine{});
    if (!entry.key.empty()) return take(entry, line);
    const Json last = parse_json(line);
    if (!last.is_object()) throw to_command_error(200, "");
    if (last.contains("error")) throw error_in_line(line);
    is_complete = true;
  };
  NodeRequest request{.target = std::move(target)};
  request.take_body = [&](std::string_view piece) {
    lines.feed(piece, take_line);
    after_piece();
  };
  const std::string cluster = fetch_cluster_id(client);
  if (summarizes) {
    send_with_flag(request, "summaries", [&](const NodeRequest& asked) { return client.send(asked); });
  } else {
    client.send(request);
  }
  if (fetch_cluster_id(client) != cluster) throw cluster_changed_error(server);
  if (!is_complete) throw CommandError(ExitCode::unavailable, "The list is cut off. Try again.");
}

}  // namespace dht_tool
