// The arguments of SCAN, HSCAN and SSCAN.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/table.h>

#include "redis/protocol/arguments.h"

namespace dhtd::redis {

struct ScanOptions {
  dht::TableCursor from = 0;
  std::string_view pattern = "*";
  std::uint32_t count = 10;
  std::optional<std::string> type{};  ///< in lower case
};

/// `words` begin with the cursor. Throws CommandError.
ScanOptions parse_scan_options(Arguments words, bool takes_type);

}  // namespace dhtd::redis
