// JsonReading: what the JSON in a file stands for, as --format says it.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>

namespace dht_tool {

/// In the order of the words of --format.
enum class JsonReading : std::uint8_t { entries, object, etcd, consul, by_look };

}  // namespace dht_tool
