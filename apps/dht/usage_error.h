// Explains a wrong command line, and suggests the command that the user may have meant.
//
// Thread rule: a pure function.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace dht_tool {

/// `error` is what `program.parse` has thrown.
std::string explain_usage_error(const CLI::App& program, const CLI::ParseError& error);

}  // namespace dht_tool
