#include "access/secret_file.h"

#include <algorithm>
#include <sstream>
#include <stdexcept>

#include <fmt/format.h>

#include <dht/gnutls.h>
#include <dht/text.h>

#include "base/split.h"

namespace dhtd::access {

std::vector<std::string> parse_secret_file(std::string_view file) {
  std::vector<std::string> secrets;
  std::istringstream lines(dht::decode_text(file));
  for (std::string line; std::getline(lines >> std::ws, line);) {
    if (line.starts_with('#')) continue;
    const std::size_t comment = std::min(line.find(" #"), line.find("\t#"));
    const std::string_view secret = dht::base::trim(std::string_view(line).substr(0, comment));
    if (comment != std::string::npos && secret.size() < dht::HmacSecret::kLeastBytes) {
      throw std::invalid_argument(
          fmt::format("a secret has fewer than {} bytes, because a # after a blank begins a comment. "
                      "dhtd make-secret writes a valid line",
                      dht::HmacSecret::kLeastBytes));
    }
    secrets.emplace_back(secret);
  }
  return secrets;
}

}  // namespace dhtd::access
