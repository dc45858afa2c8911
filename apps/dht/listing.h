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

/// Calls `take` with each entry and its line, and `after_piece` whenever all received lines are taken. Throws
/// CommandError if the listing is incomplete, or if the node has changed its cluster meanwhile.
void read_listing(HttpClient& client, const ServerOptions& server, std::string target,
                  const std::function<void(const JsonLine&, std::string_view)>& take,
                  const std::function<void()>& after_piece);

}  // namespace dht_tool
