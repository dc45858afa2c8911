// why_no_command: the error message for a mistyped command of dhtd.
//
// Thread rule: a pure function.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include <dht/text.h>

#include "base/edit_distance.h"
#include "base/letter_case.h"

namespace dhtd {

/// Nullopt if `word` is a command.
inline std::optional<std::string> why_no_command(std::string_view word) {
  constexpr std::array<std::string_view, 9> kCommands{"make-cluster",       "make-token", "make-secret",
                                                      "make-certificate",   "add-host",   "remove-host",
                                                      "renew-certificates", "--help",     "--version"};
  // Only install.sh runs make-service-config, so it is never suggested.
  if (std::ranges::contains(kCommands, word) || word == "make-service-config") return std::nullopt;
  const std::string typed = dht::base::to_lower(word);
  const auto distance_to = [&typed](std::string_view command) -> std::size_t {
    const bool is_part = typed.size() >= 4 && command.contains(typed);
    const bool has_same_noun = typed.ends_with(command.substr(command.rfind('-') + 1));
    return is_part || has_same_noun ? 0 : dht::base::edit_distance(typed, command);
  };
  const std::string_view nearest = std::ranges::min(kCommands, {}, [&](std::string_view command) {
    return std::pair(distance_to(command), dht::base::edit_distance(typed, command));
  });
  const std::string advice = distance_to(nearest) <= nearest.size() / 4
                                 ? fmt::format("Did you mean '{}'?", nearest)
                                 : "A node starts without a command. To use a running cluster, see 'dht --help'.";
  return fmt::format("There is no command '{}'. {}", dht::escape_controls(word), advice);
}

}  // namespace dhtd
