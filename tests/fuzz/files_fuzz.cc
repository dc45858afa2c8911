// Fuzzes the parsers of files that people write: imports, options, secrets and tokens.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <stdexcept>
#include <string>

#include <dht/units.h>

#include "access/secret_file.h"
#include "access/token.h"
#include "command_error.h"
#include "config/config_file.h"
#include "import/entry_file.h"

namespace {

/// Returns the entries as one text, or nothing if the file is refused.
std::string import_in_pieces(std::string_view bytes, std::size_t piece_bytes,
                             const dht_tool::RecordOptions& records = {}) try {
  std::string entries;
  const auto take = [&entries](const dht_tool::JsonLine& entry) { entries += entry.key + '=' + *entry.value; };
  dht_tool::EntryFile file("", take, /*needs_checksum=*/true, dht_tool::FileReading::by_look, records);
  for (std::size_t at = 0; at < bytes.size(); at += piece_bytes)
    file.feed(bytes.substr(at, piece_bytes));
  file.finish();
  return entries;
} catch (const dht_tool::CommandError&) {
  return {};
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming): libFuzzer prescribes the name
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  // The fuzzer would hardly find these beginnings.
  for (const char* beginning : {"", "key,value,ttl\n", R"({"dht_export":1}{"key":)", R"([{"key":"a","flags":)",
                                R"({"header":{"cluster_id":1},"kvs":[)"}) {
    const std::string file = beginning + std::string(bytes);
    if (import_in_pieces(file, file.size()) != import_in_pieces(file, 3)) std::abort();
  }
  const dht_tool::RecordOptions records{
      .key_field = "id", .form = size % 2 == 0 ? dht_tool::RecordForm::json : dht_tool::RecordForm::hash};
  for (const char* beginning : {"id,", R"([{"id":)"}) {
    const std::string file = beginning + std::string(bytes);
    if (import_in_pieces(file, file.size(), records) != import_in_pieces(file, 3, records)) std::abort();
  }
  dht::parse_byte_size(bytes);
  dht::parse_duration(bytes, std::chrono::seconds(1));
  try {
    dhtd::access::parse_secret_file(bytes);
  } catch (const std::invalid_argument&) {
    // A refusal is a right result.
  }
  try {
    size % 2 == 0 ? void(dhtd::parse_config_file(bytes)) : void(dhtd::access::parse_tokens(bytes));
  } catch (const std::invalid_argument&) {
    // A refusal is a right result.
  }
  return 0;
}
