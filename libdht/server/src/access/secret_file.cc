#include "access/secret_file.h"

#include <algorithm>
#include <sstream>
#include <stdexcept>
#include <vector>

#include <dht/gnutls.h>
#include <dht/text.h>

namespace dhtd::access {
namespace {

using SecretLines = std::vector<std::string>;

/// The lines that are not blank, without blanks at their ends.
SecretLines literal_secrets(std::string_view text) {
  SecretLines secrets;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines >> std::ws, line);)
    secrets.push_back(line.erase(line.find_last_not_of(" \t\r") + 1));
  return secrets;
}

bool is_comment(const std::string& line) noexcept { return line.starts_with('#'); }

SecretLines decoded_secrets(std::string_view file) try {
  SecretLines secrets = literal_secrets(dht::decode_text(file));
  std::erase_if(secrets, is_comment);
  for (std::string& secret : secrets) {
    const std::size_t comment = std::min(secret.find(" #"), secret.find("\t#"));
    secret.erase(secret.find_last_not_of(" \t", comment) + 1);
  }
  return secrets;
} catch (const std::invalid_argument&) {
  return {};  // random bytes may begin like UTF-16
}

bool are_usable(const SecretLines& secrets) {
  const auto is_short = [](const std::string& secret) { return secret.size() < dht::HmacSecret::kLeastBytes; };
  return !secrets.empty() && secrets.size() <= 2 && std::ranges::none_of(secrets, is_short) &&
         std::ranges::none_of(secrets, is_comment);
}

}  // namespace

SecretFile parse_secret_file(std::string_view file) {
  const SecretLines literal = literal_secrets(file);
  SecretLines secrets = decoded_secrets(file);
  SecretFile parsed{.has_two_readings = are_usable(literal) && literal != secrets};
  if (!are_usable(secrets) && are_usable(literal)) secrets = literal;
  parsed.lines = secrets.size();
  // A proof has room for two secrets. One secret in common is enough.
  if (parsed.has_two_readings && std::ranges::find_first_of(secrets, literal) == secrets.end()) {
    secrets.resize(1);
    secrets.push_back(literal.back());
  }
  secrets.resize(2);
  parsed.secrets = {secrets[0], secrets[1]};
  return parsed;
}

}  // namespace dhtd::access
