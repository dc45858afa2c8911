// FileReading: what the text of a file stands for, as --format says it.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>

namespace dht_tool {

/// In the order of the words of --format.
enum class FileReading : std::uint8_t { entries, object, etcd, consul, csv, tsv, by_look };

}  // namespace dht_tool
