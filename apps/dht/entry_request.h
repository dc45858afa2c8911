// Functions that make and send the HTTP requests for one entry. All errors are thrown as CommandError.
//
// Thread rule: plain functions.
#pragma once

#include <string>

#include "http_client.h"
#include "invocation.h"

namespace dht_tool {

/// Returns a request with the database, TTL and condition of `call`, but without the key.
NodeRequest entry_request(const char* method, const Invocation& call);
/// Makes a GET wait for another version. After `seconds` the node answers 304.
void wait_while_version_is(NodeRequest& request, const std::string& version, double seconds);

/// Adds the key to `request`, whose path is `/kv/` or `/queue/`, and sends it.
NodeAnswer send_for_key(HttpClient& client, const std::string& key, NodeRequest request);
/// Sends a request whose answer must describe an entry. Throws if the answer has no version, unless it is a 304.
NodeAnswer ask_for_entry(HttpClient& client, const Invocation& call, const NodeRequest& request);
/// Like `ask_for_entry`, but an absent entry is not an error, and has the version "0".
NodeAnswer ask_for_entry_or_absence(HttpClient& client, const Invocation& call, const NodeRequest& request);

}  // namespace dht_tool
