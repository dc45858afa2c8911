// add_man_flag: gives a program the option --man, which prints its manual page. The page is made from the same
// description, options, commands and footer as the text of --help.
//
// Thread rule: plain functions.
#pragma once

#include <string>

#include <CLI/CLI.hpp>

namespace dhtd {

/// The first line of the description of `program` must have the form "NAME: summary". Indented lines of the description
/// and the footer are printed as they are.
void add_man_flag(CLI::App& program, std::string see_also);

}  // namespace dhtd
