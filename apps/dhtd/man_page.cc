#include "man_page.h"

#include <sstream>
#include <string_view>
#include <utility>

#include <fmt/format.h>

namespace dhtd {
namespace {

/// Returns one line of roff that prints `text`.
std::string escape(std::string_view text) {
  std::string line = "\\&";
  for (const char c : text) {
    if (c == '\\' || c == '-') line.push_back('\\');
    line += c == '\'' ? "\\(aq" : std::string(1, c == '\n' ? ' ' : c);
  }
  return line;
}

std::string paragraphs(const std::string& text) {
  std::string roff;
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);)
    roff += line.empty() ? ".PP\n" : line.starts_with(' ') ? ".nf\n" + escape(line) + "\n.fi\n" : escape(line) + "\n";
  return roff;
}

std::string option_list(const CLI::App& command) {
  std::string roff;
  for (const CLI::Option* option : command.get_options()) {
    if (command.get_parent() != nullptr && option == command.get_help_ptr()) continue;
    const bool has_value = option->nonpositional() && option->get_expected_max() > 0;
    roff += fmt::format(".TP\n\\fB{}\\fR \\fI{}\\fR\n{}\n", escape(option->get_name(true, true)),
                        has_value ? escape(option->get_type_name()) : "", escape(option->get_description()));
  }
  return roff;
}

std::string command_list(const CLI::App& parent, const std::string& path) {
  std::string roff;
  for (const CLI::App* command : parent.get_subcommands({})) {
    const std::string name = path + " " + command->get_name();
    std::string usage = name;
    for (const CLI::Option* option : command->get_options()) {
      if (option->get_positional()) usage += " " + CLI::Formatter().make_option_usage(option);
    }
    roff += fmt::format(".SS {}\n{}.\n{}{}{}", escape(usage), escape(command->get_description()),
                        paragraphs(command->get_footer()), option_list(*command), command_list(*command, name));
  }
  return roff;
}

std::string man_page(const CLI::App& program, const std::string& see_also) {
  const std::string& name = program.get_name();
  const std::string description = program.get_description();
  const std::string summary = description.substr(0, description.find(".\n")).substr(name.size() + 2);
  const std::string commands = command_list(program, name);
  std::string roff = fmt::format(".TH {} 1 \"\" \"libdht {}\"\n.nh\n.ad l\n", name, DHTD_VERSION);
  roff += fmt::format(".SH NAME\n{} \\- {}\n", name, summary);
  roff += fmt::format(".SH SYNOPSIS\n.B {}\n[OPTIONS]{}\n", name, commands.empty() ? "" : " COMMAND [ARGUMENTS]");
  roff += ".SH DESCRIPTION\n" + paragraphs(description) + ".SH OPTIONS\n" + option_list(program);
  if (!commands.empty()) roff += ".SH COMMANDS\n" + commands;
  return roff + ".SH NOTES\n" + paragraphs(program.get_footer()) + ".SH SEE ALSO\n" + see_also;
}

}  // namespace

void add_man_flag(CLI::App& program, std::string see_also) {
  // CLI11 prints the text of this exception, and the program ends with success.
  const auto print = [&program, see_also = std::move(see_also)] {
    throw CLI::CallForVersion(man_page(program, see_also), 0);
  };
  program.add_flag_callback("--man", print, "Print the manual page and exit")->configurable(false);
}

}  // namespace dhtd
