// take_environment, take_config_file: read options from the environment and from the file of --config. Both set only
// options that are not set yet. For an option that is set already, they do not even check the value. Errors name the
// variable or the line.
//
// In the file each line is `name = value`. The value is the rest of the line. Quotes around the value are removed.
// Blanks, commas and brackets in a value have no special meaning. A line that begins with `#` or `;` is a comment. If a
// name comes twice, the last line counts.
//
// Thread rule: plain functions.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "config/option_checks.h"

namespace dhtd {

/// Sets options from variables such as DHTD_MAX_KEY_BYTES. Ignores variables that Kubernetes or Docker has set, and
/// returns a warning for each of them. Throws std::runtime_error for a bad value.
std::vector<std::string> take_environment(CLI::App& options, const dht::Environment& environment,
                                          OptionSources& sources);

/// Sets options from the file. Throws std::runtime_error if the file cannot be read or has a bad line.
void take_config_file(CLI::App& options, const std::string& path, OptionSources& sources);

}  // namespace dhtd
