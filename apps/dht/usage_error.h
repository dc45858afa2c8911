// Explains a wrong command line, and suggests the command that the user may have meant.
//
// Thread rule: pure functions.
#pragma once

#include <span>
#include <string>

#include <CLI/CLI.hpp>

namespace dht_tool {

/// Throws CommandError for an argument that `program.parse` would silently misread. Returns the command that the
/// arguments name, or `program`.
const CLI::App& refuse_ambiguous_arguments(const CLI::App& program, std::span<const char* const> arguments);

/// `error` is what `program.parse` has thrown.
std::string explain_usage_error(const CLI::App& program, const CLI::ParseError& error);

}  // namespace dht_tool
