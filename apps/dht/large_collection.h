// Large collections. A node sends a summary in place of their value if the request asks for that, and their elements
// by pages. All errors are thrown as CommandError.
//
// Thread rule: plain functions.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "http_client.h"
#include "invocation.h"
#include "json_line.h"

namespace dht_tool {

/// Calls `send` with `flag` added to the request. A node of release 0.8.0 refuses the flag, and then gets the request
/// as it is.
NodeAnswer send_with_flag(NodeRequest request, std::string_view flag,
                          const std::function<NodeAnswer(const NodeRequest&)>& send);

/// The field `name` of a line of JSON. Bytes that are not UTF-8 come in base64, under another name.
std::string bytes_in(const Json& line, const std::string& name);

/// Such as `(large hash) 20000 fields, 1.2 MiB`. `summary` is the node's JSON.
std::string summary_as_line(const Json& summary);
// `entry` is parsed from `line` of a listing or watch, which has a value or a summary.
std::string content_as_line(const JsonLine& entry, std::string_view line);
std::uint64_t content_bytes(const JsonLine& entry, std::string_view line);

/// Prints the collection of `call.key` as a table, from `call.from` on. Stops after one page if `call.count` is set.
void print_by_pages(HttpClient& client, const Invocation& call, const Json& summary);

}  // namespace dht_tool
