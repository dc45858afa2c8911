// Reads the answer to `GET /kv` while it arrives.
//
// Thread rule: as for HttpClient.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "http_client.h"
#include "json_line.h"

namespace dht_tool {

/// Turns the line with which a listing or a watch has failed into an exception.
CommandError error_in_line(std::string_view line);

/// Calls `take` with each entry and its line, and `after_piece` whenever all received lines are taken. Throws
/// CommandError if the listing is incomplete, or if the node has changed its cluster meanwhile. With `summarizes`, a
/// line may have a summary in place of the value (large_collection.h).
void read_listing(HttpClient& client, const ServerOptions& server, std::string target, bool summarizes,
                  const std::function<void(const JsonLine&, std::string_view)>& take,
                  const std::function<void()>& after_piece);

}  // namespace dht_tool
