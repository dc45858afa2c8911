// What `top`, `slow` and `clients` share: the request, and the texts of cells.
//
// Thread rule: plain functions.
#pragma once

#include <string>
#include <vector>

#include "http_client.h"

namespace dht_tool {

/// Throws CommandError if the answer is no report.
Json fetch_report(HttpClient& client, const NodeRequest& request);
/// Returns a sentence for each member that the report lacks.
std::vector<std::string> missing_members(const Json& report);

/// The field `name` of a row, or "-" if it is empty.
std::string cell_of(const Json& row, const char* name);
/// The key or prefix in the field `name`, with its database unless that is 0.
std::string key_cell_of(const Json& row, const std::string& name);

}  // namespace dht_tool
