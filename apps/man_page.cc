#include "man_page.h"

#include <sstream>
#include <string_view>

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

std::string option_list(const dht::CommandLineHelp& command) {
  std::string roff;
  // The first group stands directly below the heading of the section.
  std::string group = command.flags.empty() ? "" : command.flags.front().group;
  for (const dht::FlagHelp& flag : command.flags) {
    if (flag.group != group) roff += fmt::format(".SS {}\n", escape(flag.group));
    group = flag.group;
    roff += fmt::format(".TP\n\\fB{}\\fR \\fI{}\\fR\n{}\n", escape(flag.names),
                        flag.value_name.empty() ? "" : escape(flag.value_name), escape(flag.description));
  }
  return roff;
}

}  // namespace

std::string man_page(const std::string& name, const dht::CommandLineHelp& program,
                     const std::vector<ManCommand>& commands, const std::string& see_also) {
  const std::string summary = program.description.substr(0, program.description.find(".\n")).substr(name.size() + 2);
  std::string roff = fmt::format(".TH {} 1 \"\" \"libdht {}\"\n.nh\n.ad l\n", name, DHTD_VERSION);
  roff += fmt::format(".SH NAME\n{} \\- {}\n", name, summary);
  roff += fmt::format(".SH SYNOPSIS\n.B {}\n[OPTIONS]{}\n", name, commands.empty() ? "" : " COMMAND [ARGUMENTS]");
  roff += ".SH DESCRIPTION\n" + paragraphs(program.description) + ".SH OPTIONS\n" + option_list(program);
  if (!commands.empty()) roff += ".SH COMMANDS\n";
  for (const auto& [usage, help] : commands)
    roff += fmt::format(".SS {}\n{}.\n{}{}", escape(usage), escape(help.description), paragraphs(help.footer),
                        option_list(help));
  return roff + ".SH NOTES\n" + paragraphs(program.footer) + ".SH SEE ALSO\n" + see_also;
}

}  // namespace dhtd
