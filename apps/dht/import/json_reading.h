// JsonReading: what the JSON in a file stands for, as --format says it.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>

namespace dht_tool {

enum class JsonReading : std::uint8_t { by_look, entries, object, etcd, consul };

}  // namespace dht_tool
