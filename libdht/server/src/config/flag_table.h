// add_flags: the flags of dhtd, with their help texts and the checks of single values.
//
// Thread rule: a plain function.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <CLI/CLI.hpp>

#include <dht/server_options.h>

#include "config/option_values.h"

namespace dhtd {

/// The variables that the flags set.
struct FlagValues {
  dht::ServerOptions options{};
  std::string config{};
  std::string slow{};
  std::optional<std::uint32_t> lease_ms{};
  std::optional<std::uint32_t> batching_delay_us{};
  dht::LogLevel log_level = dht::LogLevel::info;
  dht::LogFormat log_format = dht::LogFormat::text;
  bool wants_manual = false;
  bool only_checks = false;
};

/// `flags` and `values` must outlive each use of `app`.
void add_flags(CLI::App& app, FlagValues& flags, OptionValues& values);

}  // namespace dhtd
