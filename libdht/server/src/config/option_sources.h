// take_environment, take_config_file: read options from the environment and from the file of --config. Both set only
// options that are not set yet. For an option that is set already, they do not even check the value. Errors name the
// variable or the line.
//
// Thread rule: plain functions.
#pragma once

#include <span>
#include <string>

#include <CLI/CLI.hpp>

#include "config/option_checks.h"
#include "config/option_values.h"

namespace dhtd {

/// Sets options from variables such as DHTD_MAX_KEY_BYTES. Ignores variables that Kubernetes or Docker has set, with a
/// warning. Throws std::runtime_error for a bad value.
void take_environment(CLI::App& options, const dht::Environment& environment, OptionSources& sources,
                      OptionValues& values);

/// Throws std::runtime_error for a variable whose name is nearly that of an option which is not set, such as
/// DHTD_MAXMEMORY. Call it after all sources are taken, because a script may pass its own variable on as the option.
void refuse_misspelled_variables(CLI::App& options, std::span<const std::string> variables,
                                 const dht::Environment& environment);

/// Throws std::runtime_error if the variable of an option that protects data is empty, and no other source has set the
/// option. Call this after all sources are read.
void refuse_empty_variables(CLI::App& options, const dht::Environment& environment);

/// Returns a question that names the flag which an unexpected argument may mean, or an empty text.
std::string suggest_flag(CLI::App& options);

/// Sets options from the file. The lines of a list add up; of other lines with one name the last counts. Throws
/// std::runtime_error if the file cannot be read or has a bad line.
void take_config_file(CLI::App& options, const std::string& path, OptionSources& sources, OptionValues& values);

}  // namespace dhtd
