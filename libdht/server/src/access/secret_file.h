// parse_secret_file: reads the text of the file of --cluster-secret-file: one or two secrets, each on a line.
//
// Release 0.2.0 took a byte order mark, UTF-16 or a comment for a part of the secret. Nodes of that release with the
// same file must still connect, so their reading is kept as the second secret.
//
// Thread rule: a pure function.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

namespace dhtd::access {

struct SecretFile {
  std::size_t lines = 0;  ///< that have a secret
  /// For dht::HmacSecret. The second may be empty.
  std::array<std::string, 2> secrets{};
  bool has_two_readings = false;
};

/// Takes the bytes of the file. Does not check the number of lines or the length of a secret.
SecretFile parse_secret_file(std::string_view file);

}  // namespace dhtd::access
