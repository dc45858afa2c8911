// FileReading: what the text of a file stands for, as --format says it.
//
// Thread rule: plain values.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace dht_tool {

/// In the order of the words of --format.
enum class FileReading : std::uint8_t { entries, object, etcd, consul, csv, tsv, copy, by_look };

/// The word of --format, which is empty for `by_look`.
constexpr std::string_view name_of(FileReading reading) noexcept {
  constexpr std::array kWords{"entries", "object", "etcd", "consul", "csv", "tsv", "copy", ""};
  return kWords[static_cast<std::size_t>(reading)];
}

/// True if tabs separate the fields, and quotes are text.
constexpr bool names_tabs(FileReading reading) noexcept {
  return reading == FileReading::tsv || reading == FileReading::copy;
}
constexpr bool names_rows(FileReading reading) noexcept { return reading == FileReading::csv || names_tabs(reading); }
constexpr bool names_json(FileReading reading) noexcept {
  return reading != FileReading::by_look && !names_rows(reading);
}

}  // namespace dht_tool
