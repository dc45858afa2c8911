// ParameterReader: reads the parameters of a request from its query, such as `ttl=30&keep-ttl`.
//
// A handler asks for each parameter that it knows, and then for the first fault: a malformed value, a parameter that
// appears twice, or one that the handler has not asked for. So a misspelt parameter is never ignored.
//
// Thread rule: used from one thread. The query must stay valid.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/small_vector.h"
#include "http/failure.h"

namespace dhtd {

class ParameterReader {
 public:
  explicit ParameterReader(std::string_view query) noexcept : query_(query) {}

  // Each method returns an empty result if the request does not have the parameter, or if its value is malformed.

  std::optional<std::string> text(std::string_view name);
  /// A flag needs no value: `name`, `name=true` or `name=false`.
  bool flag(std::string_view name, bool by_default = false);
  /// A time above zero.
  std::optional<std::chrono::milliseconds> seconds(std::string_view name, std::chrono::milliseconds longest);
  std::optional<std::int64_t> integer(std::string_view name, std::int64_t least, std::int64_t most);

  /// Notes that the request is not valid. The sentence says why.
  void refuse(std::string sentence);
  void refuse_if_present(std::string_view name, std::string sentence);
  /// Call this after all parameters were asked for.
  void refuse_others();
  /// The first fault, or nullopt.
  const std::optional<http::HttpFailure>& failure() const noexcept { return failure_; }

 private:
  std::string_view query_;
  dht::base::SmallVector<std::string_view, 24> names_;  ///< the parameters that were asked for
  std::optional<http::HttpFailure> failure_;
};

}  // namespace dhtd
