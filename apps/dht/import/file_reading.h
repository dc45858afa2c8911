// FileReading: what the text of a file stands for, as --format says it.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>

namespace dht_tool {

/// In the order of the words of --format.
enum class FileReading : std::uint8_t { entries, object, etcd, consul, csv, tsv, by_look };

constexpr bool names_rows(FileReading reading) noexcept {
  return reading == FileReading::csv || reading == FileReading::tsv;
}
constexpr bool names_json(FileReading reading) noexcept {
  return reading != FileReading::by_look && !names_rows(reading);
}

}  // namespace dht_tool
