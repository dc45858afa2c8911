#include "config/option_sources.h"

#include <algorithm>
#include <filesystem>
#include <map>
#include <stdexcept>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/edit_distance.h"
#include "base/letter_case.h"
#include "base/read_file.h"
#include "config/config_file.h"
#include "http/text.h"
#include "node/runtime/disk_member_file.h"

namespace dhtd {
namespace {

/// The file may be a pipe, so its size is not known before the read.
std::vector<ConfigLine> read_config_file(const std::string& path) {
  constexpr std::size_t kMostBytes = std::size_t{1} << 20;
  std::error_code unreadable;
  const std::string bytes = dht::base::read_file(path, unreadable, kMostBytes);
  if (unreadable) throw std::runtime_error(path + ": the file of options cannot be read");
  if (bytes.size() > kMostBytes) throw std::runtime_error(path + ": the file of options is larger than 1 MiB");
  try {
    return parse_config_file(bytes);
  } catch (const std::invalid_argument& error) {
    throw std::runtime_error(fmt::format("{}, {}", path, error.what()));
  }
}

/// Returns false for --help and --version, which set nothing.
bool takes_value(const CLI::Option* option) { return option->get_configurable(); }

/// Returns the option's environment variable, such as DHTD_MAX_KEY_BYTES for --max-key-bytes.
std::string variable_of(const CLI::Option& option) {
  std::string variable = "DHTD_" + option.get_lnames().front();
  for (char& c : variable)
    c = c == '-' ? '_' : dht::base::to_upper(c);
  return variable;
}

/// A file of variables with Windows' line ends leaves a CR in an empty value.
bool is_blank(std::string_view value) noexcept { return value.empty() || value == "\r"; }

/// True if Kubernetes or Docker has set this variable for a service called dhtd. Both set
/// DHTD_PORT=tcp://10.96.7.11:9876, and Docker also sets DHTD_NAME=/CONTAINER/dhtd. Their other variables, such
/// as DHTD_SERVICE_HOST, belong to no option.
bool is_service_link(std::string_view variable, std::string_view value) {
  if (variable == "DHTD_NAME") return value.starts_with('/') && value.ends_with("/dhtd");
  return value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://");
}

/// True for the further variables of such a service, and of one called dhtd-redis, such as
/// DHTD_REDIS_PORT_6379_TCP_ADDR.
bool describes_service(std::string_view variable) {
  constexpr std::string_view kParts[] = {"_SERVICE_HOST", "_SERVICE_PORT", "_TCP_", "_UDP_", "_SCTP_", "_ENV_"};
  return std::ranges::any_of(kParts, [&](auto part) { return variable.find(part) != std::string_view::npos; });
}

/// A relative data directory begins at the file of options, so that the working directory cannot select an empty one.
std::string data_dir_in(const std::filesystem::path& config, const std::string& value, const std::string& place) {
  namespace fs = std::filesystem;
  std::error_code unreadable;
  const bool is_relative = !value.empty() && !value.starts_with('/') && value != "~" && !value.starts_with("~/");
  const bool is_stream = config.string().starts_with("/dev/") || !fs::is_regular_file(config, unreadable);
  if (!is_relative || is_stream) return value;
  const fs::path directory = config.parent_path() / value;
  const auto has_data = [&](const fs::path& path) { return fs::exists(path / "format", unreadable); };
  if (has_data(directory) || !has_data(value)) return directory;
  throw std::runtime_error(fmt::format(
      "{}: a relative data-dir begins at this file, but the node's data is in {}, and not in {}. Nothing was "
      "changed. Write the full path",
      place, fs::absolute(value).lexically_normal().string(), fs::absolute(directory).lexically_normal().string()));
}

/// Sets an option that is not on the command line. Error messages name `source` instead of the option.
void set(CLI::Option& option, const std::string& value, const std::string& source, OptionSources& sources) {
  sources[option.get_name()] = source;
  try {
    option.add_result(value);
    option.run_callback();
  } catch (const CLI::ParseError& error) {
    std::string text = error.what();
    if (const auto name = text.find(option.get_name()); name != std::string::npos) {
      text.replace(name, option.get_name().size(), source);
    }
    throw std::runtime_error(text);
  }
}

/// Returns the option whose name differs from `name` only by case, separators, a typing error or a word; or null.
const CLI::Option* find_similar(const std::vector<CLI::Option*>& options, std::string_view name) {
  const auto letters_of = [](std::string_view text) {
    std::string letters = http::to_lower(text);
    std::erase_if(letters, [](char c) { return c == '-' || c == '_'; });
    return letters;
  };
  const std::string typed = letters_of(name);
  const CLI::Option* similar = nullptr;
  std::size_t least = typed.size() < 8 ? 2 : 3;
  for (const CLI::Option* option : options) {
    const std::string letters = letters_of(option->get_lnames().front());
    const bool differs_by_word = (typed.size() >= 4 && letters.find(typed) != std::string::npos) ||
                                 (letters.size() >= 6 && typed.starts_with(letters));
    if (differs_by_word && similar == nullptr) similar = option;
    const std::size_t distance = dht::base::edit_distance(typed, letters);
    if (distance < std::exchange(least, std::min(least, distance))) similar = option;
  }
  return similar;
}

std::string value_name_of(const CLI::Option& option) {
  const std::string described = option.get_type_name();
  return described.substr(0, described.find(':'));
}

/// Throws if the line is ambiguous for this kind of value.
std::string value_in(const ConfigLine& line, std::string_view value_name, const std::string& path) try {
  if (line.name == "member-file" && line.value == dht::node::kNoMemberFile) return line.value;
  if (is_path(value_name)) return line.as_path(std::filesystem::path(path).parent_path());
  return value_name == "NAME" ? line.as_name() : line.value;
} catch (const std::invalid_argument& error) {
  throw std::runtime_error(fmt::format("{}, {}", path, error.what()));
}

}  // namespace

void take_environment(CLI::App& options, const dht::Environment& environment, OptionSources& sources,
                      OptionValues& values) {
  for (CLI::Option* option : options.get_options(takes_value)) {
    const std::string variable = variable_of(*option);
    const auto value = option->empty() ? environment(variable) : std::nullopt;
    if (!value || is_blank(*value)) continue;
    if (is_service_link(variable, *value)) {
      values.warn(fmt::format("ignored {}={}: Kubernetes or Docker have set this variable for a service called dhtd",
                              variable, *value));
    } else {
      // A file of variables with Windows' line ends leaves a CR in each value.
      set(*option, value->substr(0, value->find_last_not_of('\r') + 1), variable, sources);
    }
  }
}

void refuse_empty_variables(CLI::App& options, const dht::Environment& environment) {
  for (const char* name : {"--config", "--data-dir", "--member-file", "--tokens", "--cluster-secret-file",
                           "--tls-certificate", "--tls-key", "--tls-authority"}) {
    const CLI::Option& option = *options.get_option(name);
    const std::string variable = variable_of(option);
    if (const auto value = environment(variable); !option.empty() || !value || !is_blank(*value)) continue;
    throw std::runtime_error(
        fmt::format("{} is empty, so this node would run without {}. Give it a value, or unset it", variable, name));
  }
}

void refuse_misspelled_variables(CLI::App& options, std::span<const std::string> variables,
                                 const dht::Environment& environment) {
  constexpr std::string_view kPrefix = "DHTD_";
  for (const std::string& variable : variables) {
    if (!http::equal_ignoring_case(variable.substr(0, kPrefix.size()), kPrefix)) continue;
    const std::string value = environment(variable).value_or("");
    if (value.empty() || is_service_link(variable, value) || describes_service(variable)) continue;
    const CLI::Option* const meant = find_similar(options.get_options(takes_value), variable.substr(kPrefix.size()));
    if (meant == nullptr || !meant->empty() || variable == variable_of(*meant)) continue;
    throw std::runtime_error(fmt::format("{}: there is no such option. Did you mean {}? Correct the name, or unset it",
                                         variable, variable_of(*meant)));
  }
}

std::string suggest_flag(CLI::App& options) {
  for (const std::string& argument : options.remaining()) {
    const CLI::Option* const meant = find_similar(options.get_options(), argument.substr(0, argument.find('=')));
    if (meant != nullptr && argument.starts_with('-')) return fmt::format(". Did you mean '{}'?", meant->get_name());
  }
  return {};
}

void take_config_file(CLI::App& options, const std::string& path, OptionSources& sources, OptionValues& values) {
  std::map<std::string, std::pair<std::string, std::string>> chosen;  // by option: its value, and its source
  for (const ConfigLine& line : read_config_file(path)) {
    const std::string place = fmt::format("{}, line {}", path, line.number);
    const CLI::Option* const option = options.get_option_no_throw("--" + line.name);
    if (option == nullptr || !takes_value(option) || line.name == "config") {
      const CLI::Option* const meant =
          option == nullptr ? find_similar(options.get_options(takes_value), line.name) : nullptr;
      throw std::runtime_error(fmt::format("{}: there is no option '{}'{}", place, line.name,
                                           meant ? ". Did you mean '" + meant->get_lnames().front() + "'?" : ""));
    }
    if (!option->empty()) continue;
    std::string value = value_in(line, value_name_of(*option), path);
    if (line.name == "data-dir") {
      const std::string written = value;
      value = data_dir_in(path, written, place);
      if (value != written) values.warn_of_other_syntax(option->get_name(), written);
    }
    auto& [whole_value, source] = chosen[option->get_name()];
    const bool adds_up = !source.empty() && value_name_of(*option) == "LIST";
    if (!source.empty() && !adds_up && whole_value != value)
      values.warn(fmt::format("{}: {} is set again, and the earlier line is ignored", place, line.name));
    whole_value = adds_up ? whole_value + "," + value : value;
    source = fmt::format("{}{}: {}", place, adds_up ? " or an earlier one" : "", line.name);
  }
  for (const auto& [name, setting] : chosen)
    set(*options.get_option(name), setting.first, setting.second, sources);
}

}  // namespace dhtd
