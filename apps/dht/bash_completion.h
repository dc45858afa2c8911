// bash_completion: writes the script with which bash completes the commands and options of `dht`.
//
// Thread rule: a pure function.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace dht_tool {

/// Values of the type FILE are completed as files. A type in lower case lists the values: `newer|absent`.
std::string bash_completion(const CLI::App& program);

}  // namespace dht_tool
