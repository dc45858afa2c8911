// RefusedCalls: the scripts and commands that a node has recently refused, because it lacks them.
//
// Thread rule: a plain value.
#pragma once

#include <chrono>
#include <cstddef>
#include <set>
#include <string>

namespace dhtd {

struct RefusedCalls {
  /// A refusal counts for this long.
  static constexpr std::chrono::minutes kPeriod{15};
  static constexpr std::size_t kMostNames = 8;

  bool has_scripts = false;
  /// Commands of Redis, in lower case. Every access token may read them, so they never are a client's own text.
  std::set<std::string> commands{};
  bool has_other_commands = false;

  bool operator==(const RefusedCalls&) const = default;
};

}  // namespace dhtd
