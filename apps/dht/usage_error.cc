#include "usage_error.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/edit_distance.h"
#include "base/letter_case.h"
#include "command_error.h"

namespace dht_tool {
namespace {

/// What other tools call our commands.
constexpr std::pair<std::string_view, std::string_view> kSynonyms[] = {
    {"set", "put"}, {"delete", "del"}, {"remove", "del"}, {"rm", "del"},      {"list", "ls"},       {"keys", "ls"},
    {"scan", "ls"}, {"incr", "add"},   {"ttl", "expire"}, {"info", "status"}, {"health", "status"}, {"dump", "export"}};

enum class Likeness { none, two_typos, one_typo, beginning, same_meaning };

Likeness likeness_of(std::string_view typed, std::string_view name) {
  if (typed == name || std::ranges::contains(kSynonyms, std::pair(typed, name))) return Likeness::same_meaning;
  if (typed.size() >= 3 && name.starts_with(typed)) return Likeness::beginning;
  const std::size_t typos = dht::base::edit_distance(typed, name);
  if (typos == 1) return Likeness::one_typo;
  return typed.size() >= 6 && typos == 2 ? Likeness::two_typos : Likeness::none;
}

/// Returns a question with the most similar of `known`, each after `prefix`, or an empty text.
std::string suggest(const std::vector<std::string>& known, const std::string& prefix, const std::string& typed) {
  Likeness best = Likeness::two_typos;
  std::string names;
  for (const std::string& name : known) {
    const Likeness likeness = likeness_of(dht::base::to_lower(typed), name);
    if (likeness < best) continue;
    if (std::exchange(best, likeness) < likeness) names.clear();
    names += fmt::format("{}'{}{}'", names.empty() ? "" : " or ", prefix, name);
  }
  return names.empty() ? "" : fmt::format(" Did you mean {}?", names);
}

std::string suggest_command(const CLI::App& parent, const std::string& path, const std::string& typed) {
  std::vector<std::string> names;
  for (const CLI::App* command : parent.get_subcommands({}))
    names.push_back(command->get_name());
  return suggest(names, path + " ", typed);
}

std::string suggest_flag(const CLI::App* command, const std::string& typed) {
  std::vector<std::string> names{"help"};
  for (; command != nullptr; command = command->get_parent()) {
    for (const CLI::Option* option : command->get_options()) {
      if (option != command->get_help_ptr()) std::ranges::copy(option->get_lnames(), std::back_inserter(names));
    }
  }
  return suggest(names, "--", typed.substr(0, typed.find('=')).substr(typed.starts_with("--") ? 2 : 1));
}

/// CLI11 takes ++ for the end of a command, and drops it. It takes -hello for -h and more options, and -sum for
/// --server um. So a command would succeed without doing its work, or ask another node.
bool would_be_misread(std::string_view argument) {
  const bool begins_as_option = argument.starts_with("-h") || argument.starts_with("-q") || argument.starts_with("-s");
  return argument == "++" || (begins_as_option && argument.size() > 2);
}

/// Returns the option of `command` or of a parent that `argument` names, or null.
const CLI::Option* find_option(const CLI::App* command, const std::string& argument) {
  if (command == nullptr || !argument.starts_with('-')) return nullptr;
  const CLI::Option* const own = command->get_option_no_throw(argument.substr(0, argument.find('=')));
  return own != nullptr ? own : find_option(command->get_parent(), argument);
}

const CLI::App* find_subcommand(const CLI::App& command, const std::string& argument) {
  for (const CLI::App* subcommand : command.get_subcommands({})) {
    if (subcommand->check_name(argument)) return subcommand;
  }
  return nullptr;
}

CommandError missing_value(const std::string& option) {
  return {
      ExitCode::bad_usage,
      fmt::format("Nothing was done, because '{}' has no value. Give one as --OPTION=VALUE, or leave it out.", option)};
}

/// The arguments of `dht lock` end with its key. Any further word begins the locked command.
CommandError missing_dashes(const std::string& program) {
  return {ExitCode::bad_usage,
          fmt::format("Nothing was run: write -- before the command, as in 'dht lock KEY -- {} ...'.", program)};
}

/// What a command line has before its --, except the names of commands and the values of options.
struct SeenArguments {
  std::size_t operands = 0;
  std::size_t unknown_options = 0;  ///< CLI11 takes some of them for operands, such as -5
  std::string help_flag{};
  std::string program_flag{};  ///< such as --version

  void add(const CLI::Option* option, const std::string& argument) {
    if (option == nullptr && argument.size() > 1 && argument.starts_with('-')) {
      ++unknown_options;
    } else if (option == nullptr) {
      ++operands;
    } else if (option->check_lname("help")) {
      help_flag = argument;
    } else if (option->check_lname("version") || option->check_lname("man") || option->check_lname("bash-completion")) {
      program_flag = argument;
    }
  }
};

/// For example "dht plan join".
std::string path_of(const CLI::App& command) {
  if (command.get_parent() == nullptr) return command.get_name();
  return path_of(*command.get_parent()) + ' ' + command.get_name();
}

/// These flags print a text and exit with 0, so a script would believe that its command has run.
void refuse_flags_that_print(const CLI::App& command, const SeenArguments& seen) {
  if (command.get_parent() == nullptr) return;
  const bool has_arguments = command.get_name() != "help" && (seen.operands > 0 || seen.unknown_options > 0);
  if (seen.program_flag.empty() && (seen.help_flag.empty() || !has_arguments)) return;
  const bool is_help = seen.program_flag.empty();
  throw CommandError(
      ExitCode::bad_usage,
      fmt::format("Nothing was done, because '{}' goes with no {}. If it is a key or a value, write '--' before it. "
                  "See '{} --help'.",
                  is_help ? seen.help_flag : seen.program_flag, is_help ? "arguments" : "command", path_of(command)));
}

/// If the command has all its operands before --, CLI11 reads the words after -- as options again.
void refuse_options_after_dashes(const CLI::App& command, const SeenArguments& seen,
                                 std::span<const char* const> words) {
  if (command.get_name() == "lock") return;
  const auto operands = command.get_options([](const CLI::Option* option) { return option->get_positional(); });
  const std::size_t given = std::min(operands.size(), seen.operands + seen.unknown_options);
  const std::size_t missing = operands.size() - given;
  if (missing > 0 && operands.back()->get_allow_extra_args()) return;
  for (const std::string word : words | std::views::drop(missing)) {
    if (find_option(&command, word) == nullptr && !would_be_misread(word) && word != "--") continue;
    throw CommandError(ExitCode::bad_usage,
                       fmt::format("Nothing was done, because '{}' is not understood after '--'. Write options before "
                                   "'--', and all other arguments after it. See '{} --help'.",
                                   word, path_of(command)));
  }
}

}  // namespace

/// CLI11 would take the next argument as the value of --prefix=$UNSET or --prefix $UNSET, even if that is an option.
/// And --force=$UNSET would turn a check off.
const CLI::App& refuse_ambiguous_arguments(const CLI::App& program, std::span<const char* const> arguments) {
  const CLI::App* command = &program;
  std::string awaits_value;
  SeenArguments seen;
  for (std::size_t position = 0; position < arguments.size(); ++position) {
    const std::string argument = arguments[position];
    if (would_be_misread(argument)) {
      throw CommandError(
          ExitCode::bad_usage,
          fmt::format("'{}' is ambiguous. Write -- before such a key or value, or use --OPTION=VALUE.", argument));
    }
    const CLI::Option* const option = find_option(command, argument);
    if (option != nullptr && !awaits_value.empty()) throw missing_value(awaits_value);
    if (!std::exchange(awaits_value, {}).empty()) continue;
    if (argument == "--") {
      refuse_options_after_dashes(*command, seen, arguments.subspan(position + 1));
      break;
    }
    if (argument == "--force=" || argument == "--no-checksum=") throw missing_value(argument);
    if (option != nullptr && option->get_expected_max() > 0) {
      if (argument.find('=') == argument.size() - 1) throw missing_value(argument);
      if (!argument.contains('=')) awaits_value = argument;
    }
    if (const CLI::App* const subcommand = find_subcommand(*command, argument)) {
      command = subcommand;
      continue;
    }
    seen.add(option, argument);
    // A word after an unknown option may be its value. CLI11 reports that option.
    if (command->get_name() == "lock" && seen.operands > 1 && seen.unknown_options == 0) throw missing_dashes(argument);
  }
  if (!awaits_value.empty()) throw missing_value(awaits_value);
  refuse_flags_that_print(*command, seen);
  return *command;
}

std::string explain_usage_error(const CLI::App& program, const CLI::ParseError& error) {
  std::string path = program.get_name();
  const CLI::App* command = &program;
  while (!command->get_subcommands().empty()) {
    command = command->get_subcommands().front();
    path += " " + command->get_name();
  }
  const std::vector<std::string> unknown = program.remaining(/*recurse=*/true);
  if (unknown.empty() || unknown.front() == "--") return fmt::format("{}. See '{} --help'.", error.what(), path);
  const std::string& word = unknown.front();
  if (word.starts_with("--") && command->get_option_no_throw(word) != nullptr)
    return fmt::format("Write '{}' after '{}'.", word, path);
  const std::string question =
      word.starts_with('-') ? suggest_flag(command, word) : suggest_command(*command, path, word);
  const bool may_be_value = question.empty() && word.starts_with('-') && !word.starts_with("--");
  return fmt::format("'{}' is not understood here.{}{} See '{} --help'.", word, question,
                     may_be_value ? " If it is a key or a value, write '--' before it." : "", path);
}

}  // namespace dht_tool
