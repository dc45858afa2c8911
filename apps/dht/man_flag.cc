#include "man_flag.h"

#include <string>
#include <vector>

#include "man_page.h"

namespace dht_tool {
namespace {

dht::CommandLineHelp help_of(const CLI::App& command) {
  dht::CommandLineHelp help{.description = command.get_description(), .footer = command.get_footer()};
  for (const CLI::Option* option : command.get_options()) {
    if (command.get_parent() != nullptr && option == command.get_help_ptr()) continue;
    const bool has_value = option->nonpositional() && option->get_expected_max() > 0;
    help.flags.push_back(
        {option->get_name(true, true), has_value ? option->get_type_name() : "", option->get_description()});
  }
  return help;
}

void list_commands(const CLI::App& parent, const std::string& path, std::vector<dhtd::ManCommand>& commands) {
  for (const CLI::App* command : parent.get_subcommands({})) {
    const std::string name = path + " " + command->get_name();
    std::string usage = name;
    for (const CLI::Option* option : command->get_options()) {
      if (option->get_positional()) usage += " " + CLI::Formatter().make_option_usage(option);
    }
    commands.push_back({usage, help_of(*command)});
    list_commands(*command, name, commands);
  }
}

}  // namespace

void add_man_flag(CLI::App& program) {
  // CLI11 prints the text of this exception, and the program ends with success.
  const auto print = [&program] {
    std::vector<dhtd::ManCommand> commands;
    list_commands(program, program.get_name(), commands);
    throw CLI::CallForVersion(dhtd::man_page(program.get_name(), help_of(program), commands, "dhtd(1)"), 0);
  };
  program.add_flag_callback("--man", print, "Print the manual page and exit")->configurable(false);
}

}  // namespace dht_tool
