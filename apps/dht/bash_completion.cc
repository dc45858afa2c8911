#include "bash_completion.h"

#include <algorithm>
#include <cctype>

#include <fmt/format.h>

#include "base/split.h"

namespace dht_tool {
namespace {

constexpr const char* kScript = R"script(# Completion of dht for bash, written by dht --bash-completion.
_dht() {{
  # For each command: its options, and its next word. For each option with a value: the possible values.
  local -A options=({}
  ) arguments=({}
  ) values=({}
  )
  local command=dht word choices
  for word in "${{COMP_WORDS[@]:1:COMP_CWORD-1}}"; do
    [[ ${{options[$command $word]+known}} ]] && command+=" $word"
  done
  # Bash splits --option=value into three words.
  local previous=$3
  [[ $previous == = ]] && previous=${{COMP_WORDS[COMP_CWORD-2]}}
  if [[ $previous && ${{values[$previous]+known}} ]]; then
    choices=${{values[$previous]}}
  elif [[ $2 == -* ]]; then
    choices="${{options[$command]}} ${{options[dht]}}"
  else
    choices=${{arguments[$command]}}
  fi
  COMPREPLY=()
  if [[ $choices == FILE ]]; then
    compopt -o default
  else
    mapfile -t COMPREPLY < <(compgen -W "$choices" -- "$2")
  fi
}}
complete -F _dht dht)script";

struct CompletionTables {
  std::string options;
  std::string arguments;
  std::string values;
};

void add_row(std::string& table, const std::string& key, const std::string& words) {
  table += fmt::format("\n    ['{}']='{}'", key, dht::base::trim(words));
}

std::string values_of(const CLI::Option& option) {
  std::string type = option.get_type_name();
  std::ranges::replace(type, '|', ' ');
  return type == "FILE" || std::islower(type.front()) != 0 ? type : "";
}

void add_command(CompletionTables& tables, const CLI::App& command, const std::string& path) {
  std::string options;
  std::string arguments;
  for (const CLI::Option* option : command.get_options()) {
    if (option->get_name() == "FILE") arguments = "FILE";
    if (option->get_positional()) continue;
    options += " " + option->get_name();
    if (option->get_expected_max() > 0) add_row(tables.values, option->get_name(), values_of(*option));
  }
  for (const CLI::App* child : command.get_subcommands({})) {
    arguments += " " + child->get_name();
    add_command(tables, *child, path + " " + child->get_name());
  }
  add_row(tables.options, path, options);
  add_row(tables.arguments, path, arguments);
}

}  // namespace

std::string bash_completion(const CLI::App& program) {
  CompletionTables tables;
  add_command(tables, program, program.get_name());
  return fmt::format(kScript, tables.options, tables.arguments, tables.values);
}

}  // namespace dht_tool
