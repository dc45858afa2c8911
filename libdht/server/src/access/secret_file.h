// parse_secret_file: reads the text of the file of --cluster-secret-file: one or two secrets, each on a line. A `#`
// begins a comment at the beginning of a line, or after a blank.
//
// Thread rule: a pure function.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace dhtd::access {

/// Takes the bytes of the file, in any encoding that dht::decode_text knows. Does not check the number of secrets.
/// Throws std::invalid_argument for another encoding, and for a secret that is too short without its comment.
std::vector<std::string> parse_secret_file(std::string_view file);

}  // namespace dhtd::access
