// The elements of a collection as lines of JSON.
//
// Thread rule: pure functions.
#pragma once

#include <string>
#include <string_view>

#include <dht/collections.h>

namespace dhtd {

/// `flat` is the flat form of the elements, or empty. The bookkeeping of a stream or a queue gives no line.
std::string json_lines_of(std::string_view flat, dht::ValueType type, bool is_reversed);

}  // namespace dhtd
