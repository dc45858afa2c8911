#include "usage_error.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace dht_tool {
namespace {

/// What other tools call our commands.
constexpr std::pair<std::string_view, std::string_view> kSynonyms[] = {
    {"set", "put"}, {"delete", "del"}, {"remove", "del"}, {"rm", "del"},      {"list", "ls"},       {"keys", "ls"},
    {"scan", "ls"}, {"incr", "add"},   {"ttl", "expire"}, {"info", "status"}, {"health", "status"}, {"dump", "export"}};

/// A typo is a wrong, extra or missing letter, or two swapped letters.
bool is_within_typos(std::string_view typed, std::string_view name, unsigned typos) {
  const auto common = static_cast<std::size_t>(std::ranges::mismatch(typed, name).in1 - typed.begin());
  typed.remove_prefix(common);
  name.remove_prefix(common);
  if (typed.empty() || name.empty()) return typed.size() + name.size() <= typos;
  if (typos == 0) return false;
  const auto fits_after = [&](std::size_t typed_letters, std::size_t name_letters) {
    return is_within_typos(typed.substr(typed_letters), name.substr(name_letters), typos - 1);
  };
  const bool is_swap = typed.substr(1).starts_with(name[0]) && name.substr(1).starts_with(typed[0]);
  return fits_after(1, 1) || fits_after(1, 0) || fits_after(0, 1) || (is_swap && fits_after(2, 2));
}

enum class Likeness { none, two_typos, one_typo, beginning, same_meaning };

Likeness likeness_of(std::string_view typed, std::string_view name) {
  if (typed == name || std::ranges::count(kSynonyms, std::pair(typed, name)) != 0) return Likeness::same_meaning;
  if (typed.size() >= 3 && name.starts_with(typed)) return Likeness::beginning;
  if (is_within_typos(typed, name, 1)) return Likeness::one_typo;
  return typed.size() >= 6 && is_within_typos(typed, name, 2) ? Likeness::two_typos : Likeness::none;
}

/// Returns a question with the most similar commands of `parent`, or an empty text.
std::string suggest_command(const CLI::App& parent, const std::string& path, const std::string& typed) {
  Likeness best = Likeness::two_typos;
  std::string names;
  for (const CLI::App* command : parent.get_subcommands({})) {
    const Likeness likeness = likeness_of(CLI::detail::to_lower(typed), command->get_name());
    if (likeness < best) continue;
    if (std::exchange(best, likeness) < likeness) names.clear();
    names += fmt::format("{}'{} {}'", names.empty() ? "" : " or ", path, command->get_name());
  }
  return names.empty() ? "" : fmt::format(" Did you mean {}?", names);
}

}  // namespace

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
  return fmt::format("'{}' is not understood here.{} See '{} --help'.", word, suggest_command(*command, path, word),
                     path);
}

}  // namespace dht_tool
