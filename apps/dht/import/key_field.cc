#include "import/key_field.h"

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/letter_case.h"
#include "base/shell_word.h"
#include "output.h"

namespace dht_tool {
namespace {

std::string likely_key_field(FieldNames names) {
  for (const std::string_view usual : {"id", "_id", "key", "uuid"}) {
    if (const auto position = find_key_field(names, usual)) return std::string(names[*position]);
  }
  const auto first = std::ranges::find_if_not(names, &std::string_view::empty);
  return std::string(first == names.end() ? "NAME" : *first);
}

std::string likely_key_prefix(const std::string& file_argument) {
  const bool is_stream = file_argument == "-" || file_argument.starts_with("/dev/");
  return is_stream ? "record:" : std::filesystem::path(file_argument).stem().string() + ':';
}

}  // namespace

std::optional<std::size_t> find_key_field(FieldNames names, std::string_view key_field) {
  const auto is_similar = [key_field](std::string_view name) {
    return dht::base::equal_ignoring_case(name, key_field);
  };
  auto found = std::ranges::find(names, key_field);
  if (found == names.end() && std::ranges::count_if(names, is_similar) == 1)
    found = std::ranges::find_if(names, is_similar);
  if (found == names.end()) return std::nullopt;
  return static_cast<std::size_t>(found - names.begin());
}

std::optional<std::string_view> find_repeated_name(FieldNames names) {
  std::vector<std::string_view> sorted(names.begin(), names.end());
  std::erase(sorted, "");
  std::ranges::sort(sorted);
  const auto repeated = std::ranges::adjacent_find(sorted);
  if (repeated == sorted.end()) return std::nullopt;
  return *repeated;
}

std::string list_field_names(FieldNames names) {
  constexpr std::size_t kLongestName = 60;
  std::vector<std::string> quoted;
  for (const std::string_view name : names) {
    if (!name.empty()) quoted.push_back(fmt::format("'{}'", shortened(printable(name), kLongestName)));
  }
  return listed(std::move(quoted));
}

std::string advise_key_field(FieldNames names, const RecordOptions& options) {
  using dht::base::shell_word;
  return fmt::format(
      "To store each record as JSON, name the one that is unique, for example:\n"
      "  dht import {} --key-field {} --key-prefix {}\n"
      "Add --as hash to store hashes",
      shell_word(options.file_argument), shell_word(likely_key_field(names)),
      shell_word(likely_key_prefix(options.file_argument)));
}

}  // namespace dht_tool
