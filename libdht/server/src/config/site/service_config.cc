#include "config/site/service_config.h"

#include <algorithm>
#include <optional>
#include <set>
#include <sstream>
#include <stdexcept>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/server_options.h>
#include <dht/text.h>

#include "config/config_file.h"
#include "config/option_values.h"
#include "node/runtime/disk_member_file.h"

namespace dhtd::site {
namespace {

/// Asks the table of options, so that no new option with a path can be forgotten here.
std::set<std::string> names_of_path_options() {
  const dht::CommandLineHelp help = dht::parse_command_line({"--man"}).manual.value_or(dht::CommandLineHelp());
  std::set<std::string> names;
  for (const auto& [flags, value_name, description, group] : help.flags) {
    if (is_path(value_name.substr(0, value_name.find(':')))) names.insert(flags.substr(flags.rfind("--") + 2));
  }
  return names;
}

/// Nullopt if the line stays as it is.
std::optional<std::string> service_path_for(const ConfigLine& line, const ServicePaths& paths,
                                            std::vector<std::string>& warnings) {
  const std::filesystem::path path = std::filesystem::path(line.value).lexically_normal();
  if (line.name == "member-file" && line.value == dht::node::kNoMemberFile) return std::nullopt;
  if (line.name == "data-dir" || line.name == "member-file") {
    const bool is_data = line.name == "data-dir";
    const std::filesystem::path& own = is_data ? paths.data_dir : paths.member_file;
    if (path.is_relative() || path / "" == own / "") return own;
    warnings.push_back(
        is_data ? fmt::format("line {}: data-dir has no effect, because the service uses {}. Mount the disk there",
                              line.number, own.string())
                : fmt::format("line {}: the service may be unable to write this member-file. Its own is {}",
                              line.number, own.string()));
    return std::nullopt;
  }
  for (const std::string& file : paths.copied_files) {
    if (path == file || path == paths.copies_dir / file) return paths.copies_dir / file;
  }
  if (path.is_absolute()) return std::nullopt;
  throw std::invalid_argument(
      fmt::format("line {}: {} is '{}', but only these files are installed: {}. Use one of them, or put the file on "
                  "the host and write its full path",
                  line.number, line.name, dht::escape_controls(line.value), fmt::join(paths.copied_files, ", ")));
}

/// Nullopt if quotes cannot keep the name.
std::optional<std::string> name_as_written(const std::string& name) {
  const auto is_plain = [](char c) { return c > ' ' && c <= '~' && c != '#' && c != ';' && c != '\''; };
  if (name.contains('"')) return std::nullopt;
  return std::ranges::all_of(name, is_plain) ? name : '"' + name + '"';
}

}  // namespace

ServiceConfig make_service_config(std::string_view file, const ServicePaths& paths) {
  std::vector<std::string> lines;
  std::istringstream text(dht::decode_text(file));
  for (std::string line; std::getline(text, line);)
    lines.push_back(line);
  const std::set<std::string> path_options = names_of_path_options();
  ServiceConfig config;
  for (const ConfigLine& line : parse_config_file(file)) {
    std::optional<std::string> value;
    if (line.name == "name") value = name_as_written(line.as_name());
    if (path_options.contains(line.name) && !line.value.empty()) value = service_path_for(line, paths, config.warnings);
    if (value) lines.at(static_cast<std::size_t>(line.number - 1)) = fmt::format("{} = {}", line.name, *value);
  }
  config.text = fmt::format("{}\n", fmt::join(lines, "\n"));
  return config;
}

}  // namespace dhtd::site
