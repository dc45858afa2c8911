#include "import/record_advice.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <optional>
#include <stdexcept>
#include <vector>

#include <fmt/format.h>

#include "base/shell_word.h"
#include "import/entry_format.h"

namespace dht_tool {
namespace {

/// The most likely one comes first.
std::vector<std::string> key_field_candidates(FieldNames names) {
  constexpr std::size_t kMostCandidates = 20;
  std::vector<std::string> candidates;
  if (const auto usual = find_usual_key_field(names)) candidates.emplace_back(names[*usual]);
  for (const std::string_view name : names) {
    if (candidates.size() == kMostCandidates) break;
    if (!name.empty() && !std::ranges::contains(candidates, name)) candidates.emplace_back(name);
  }
  return candidates;
}

std::string likely_key_prefix(const std::string& file_argument) {
  const bool is_stream = file_argument == "-" || file_argument.starts_with("/dev/");
  return is_stream ? "record:" : std::filesystem::path(file_argument).stem().string() + ':';
}

/// Returns why an import with this key field would refuse the beginning of the file.
std::optional<std::string> fault_with(const std::string& key_field, std::string_view beginning, FileReading reading) {
  const RecordOptions options{.key_field = key_field};
  EntrySink sink(nullptr);
  const std::unique_ptr<EntryFormat> format = make_records(sink, beginning, reading, options);
  if (!format) return "no title row has this column";
  try {
    format->feed(beginning);
    if (beginning.size() < kBeginningBytes) format->finish();
  } catch (const std::invalid_argument& fault) {
    return fault.what();
  }
  return std::nullopt;
}

/// After a blank, dht would take a value that begins with - for an option.
std::string option_with_value(std::string_view option, const std::string& value) {
  return fmt::format(" {}{}{}", option, value.starts_with('-') ? '=' : ' ', dht::base::shell_word(value));
}

std::string import_command(const std::string& key_field, FileReading reading, const std::string& file_argument) {
  std::string command = "dht import " + dht::base::shell_word(file_argument);
  command += option_with_value("--key-field", key_field);
  command += option_with_value("--key-prefix", likely_key_prefix(file_argument));
  if (names_rows(reading)) command += option_with_value("--format", std::string(name_of(reading)));
  return command;
}

}  // namespace

std::string advise_key_field(FieldNames names, std::string_view beginning, FileReading reading,
                             const RecordOptions& options) {
  std::string advice = "To store each record as JSON, name the one that is unique";
  std::string obstacle;
  for (const std::string& candidate : key_field_candidates(names)) {
    const std::optional<std::string> fault = fault_with(candidate, beginning, reading);
    if (!fault) {
      return fmt::format("{}, for example:\n  {}\nAdd --as hash to store hashes", advice,
                         import_command(candidate, reading, options.file_argument));
    }
    if (obstacle.empty())
      obstacle = fmt::format(". But with{}, {}", option_with_value("--key-field", candidate), *fault);
  }
  return advice + " with --key-field" + obstacle;
}

}  // namespace dht_tool
