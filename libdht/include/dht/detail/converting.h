// converting: adapts the result of an operation for another handler.
//
// Thread rule: the returned handler has the rule of the handler that it wraps.
#pragma once

#include <system_error>
#include <utility>

namespace dht::detail {

/// Returns a handler that gives `done` the result of `convert(error, result)`. `convert` may change the error.
template <typename Done, typename Convert>
auto converting(Done done, Convert convert) {
  return [done = std::move(done), convert = std::move(convert)](std::error_code error, auto result) mutable {
    auto converted = convert(error, std::move(result));
    done(error, std::move(converted));
  };
}

}  // namespace dht::detail
