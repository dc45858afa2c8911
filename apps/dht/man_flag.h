// add_man_flag: gives the tool the option --man, which prints its manual page.
#pragma once

#include <CLI/CLI.hpp>

namespace dht_tool {

void add_man_flag(CLI::App& program);

}  // namespace dht_tool
