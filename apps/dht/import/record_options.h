// RecordOptions: how the rows of a table, or JSON objects with any fields, become entries.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <string>

namespace dht_tool {

/// In the order of the words of --as.
enum class RecordForm : std::uint8_t { json, hash };

struct RecordOptions {
  std::string key_field{};  ///< empty if the file is not read as records
  std::string key_prefix{};
  RecordForm form = RecordForm::json;
  std::string file_argument = "-";  ///< as on the command line, for the command that an error advises
};

}  // namespace dht_tool
