// current_date_line: the header field Date (RFC 9110, 5.6.7 and 6.6.1). Each thread formats it at most once a second.
//
// Thread rule: may be called from any thread. The result is valid until the next call on the same thread.
#pragma once

#include <string_view>

#include "http/limits.h"

namespace dhtd::http {

/// Returns the line with its line end, or an empty text if `limits` has no clock.
std::string_view current_date_line(const Limits& limits);

}  // namespace dhtd::http
