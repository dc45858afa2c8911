// man_page: writes the manual page of a program, from the same texts as its --help.
//
// Thread rule: a pure function.
#pragma once

#include <string>
#include <vector>

#include <dht/server_options.h>

namespace dhtd {

struct ManCommand {
  std::string usage;
  dht::CommandLineHelp help;
};

/// The first line of the program's description must have the form "NAME: summary". Indented lines of descriptions and
/// footers are printed as they are.
std::string man_page(const std::string& name, const dht::CommandLineHelp& program,
                     const std::vector<ManCommand>& commands, const std::string& see_also);

}  // namespace dhtd
