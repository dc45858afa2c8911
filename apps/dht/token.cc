#include "token.h"

#include <algorithm>
#include <cstdlib>
#include <sstream>
#include <stdexcept>

#include <fmt/format.h>

#include <dht/text.h>

#include "base/split.h"
#include "command_error.h"
#include "file.h"

namespace dht_tool {
namespace {

std::string read_token_file(const std::string& path) try {
  return dht::decode_text(File::open(path).read_all(4096));
} catch (const std::invalid_argument& error) {
  throw CommandError(ExitCode::bad_file, fmt::format("Cannot use {}: {}.", path, error.what()));
}

}  // namespace

std::string read_token(const std::string& file) {
  const char* const variable = std::getenv("DHT_TOKEN");  // NOLINT(concurrency-mt-unsafe): nothing sets variables
  std::istringstream lines(!file.empty() ? read_token_file(file) : variable != nullptr ? variable : "");
  std::string token;
  for (std::string line; std::getline(lines >> std::ws, line);) {
    // A token may begin with #, but then has no blank.
    const bool is_comment = line.starts_with("# ");
    if (!is_comment) token += " " + line.substr(0, std::min(line.find(" #"), line.find("\t#")));
  }
  token = std::string(dht::base::trim(token));
  if (std::ranges::all_of(token, [](char c) { return c > ' ' && c < 0x7f; })) return token;
  throw CommandError(ExitCode::bad_usage,
                     "The token must be one word, as dhtd make-token printed it. Do not pass dhtd's --tokens file: it "
                     "has only hashes.");
}

}  // namespace dht_tool
