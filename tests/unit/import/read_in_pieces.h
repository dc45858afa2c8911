// read: gives a file to an EntryFile in small pieces, and returns all that the import would get.
//
// Thread rule: a pure function.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "command_error.h"
#include "import/entry_file.h"

namespace dht_tool {

using Entries = std::map<std::string, std::string>;

struct Outcome {
  Entries entries;
  FileReport report;
  std::string error;
};

inline Outcome read(std::string_view bytes, std::size_t piece_bytes = 7, bool needs_checksum = true,
                    FileReading reading = FileReading::by_look, const RecordOptions& records = {}) {
  Outcome outcome;
  const auto take = [&outcome](const JsonLine& entry) { outcome.entries[entry.key] = *entry.value; };
  EntryFile file("the file", take, needs_checksum, reading, records);
  try {
    for (std::size_t at = 0; at < bytes.size(); at += piece_bytes)
      file.feed(bytes.substr(at, piece_bytes));
    file.finish();
  } catch (const CommandError& error) {
    outcome.error = error.what();
  }
  outcome.report = file.report();
  return outcome;
}

}  // namespace dht_tool
