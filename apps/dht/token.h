// The token that dht sends.
//
// Thread rule: may be called from any thread.
#pragma once

#include <string>

namespace dht_tool {

/// Reads the file or, if `file` is empty, the variable DHT_TOKEN. Throws CommandError.
std::string read_token(const std::string& file);

}  // namespace dht_tool
