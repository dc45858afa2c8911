#include "config/option_sources.h"

#include <cctype>
#include <fstream>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <fmt/format.h>

namespace dhtd {
namespace {

std::string trimmed(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r";
  const auto first = text.find_first_not_of(kBlanks);
  if (first == std::string_view::npos) return {};
  return std::string(text.substr(first, text.find_last_not_of(kBlanks) - first + 1));
}

std::string without_quotes(std::string text) {
  const bool quoted = text.size() >= 2 && (text.front() == '"' || text.front() == '\'') && text.back() == text.front();
  return quoted ? text.substr(1, text.size() - 2) : text;
}

struct ConfigLine {
  std::string place;  ///< the file and the line number, for error messages
  std::string name;
  std::string value;
};

std::vector<ConfigLine> read_config_file(const std::string& path) {
  std::ifstream file(path);
  std::vector<ConfigLine> settings;
  std::string line;
  for (int number = 1; std::getline(file, line); ++number) {
    if (number == 1 && line.starts_with("\xEF\xBB\xBF")) line.erase(0, 3);  // the byte order mark of some editors
    const std::string text = trimmed(line);
    if (text.empty() || text.front() == '#' || text.front() == ';') continue;
    std::string place = fmt::format("{}, line {}", path, number);
    const auto equals = text.find('=');
    if (equals == std::string::npos) throw std::runtime_error(place + ": the line is not of the form name = value");
    ConfigLine setting{.place = std::move(place),
                       .name = trimmed(std::string_view(text).substr(0, equals)),
                       .value = without_quotes(trimmed(std::string_view(text).substr(equals + 1)))};
    std::erase_if(settings, [&](const ConfigLine& earlier) { return earlier.name == setting.name; });
    settings.push_back(std::move(setting));
  }
  // Check `bad()`, too: a directory can be opened, but not read.
  if (!file.is_open() || file.bad()) throw std::runtime_error(path + ": the file of options cannot be read");
  return settings;
}

/// Returns false for --help and --version, which set nothing.
bool takes_value(const CLI::Option* option) { return option->get_configurable(); }

/// Returns the option's environment variable, such as DHTD_MAX_KEY_BYTES for --max-key-bytes.
std::string variable_of(const CLI::Option& option) {
  std::string variable = "DHTD_" + option.get_lnames().front();
  for (char& c : variable)
    c = c == '-' ? '_' : static_cast<char>(std::toupper(static_cast<unsigned char>(c)));
  return variable;
}

/// True if Kubernetes or Docker has set this variable for a service called dhtd. Both set
/// DHTD_PORT=tcp://10.96.7.11:9876, and Docker also sets DHTD_NAME=/CONTAINER/dhtd. Their other variables, such
/// as DHTD_SERVICE_HOST, belong to no option.
bool is_service_link(std::string_view variable, std::string_view value) {
  if (variable == "DHTD_NAME") return value.starts_with('/') && value.ends_with("/dhtd");
  return value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://");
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

}  // namespace

std::vector<std::string> take_environment(CLI::App& options, const dht::Environment& environment,
                                          OptionSources& sources) {
  std::vector<std::string> warnings;
  for (CLI::Option* option : options.get_options(takes_value)) {
    const std::string variable = variable_of(*option);
    const auto value = option->empty() ? environment(variable) : std::nullopt;
    if (!value || value->empty()) continue;
    if (is_service_link(variable, *value)) {
      warnings.push_back(fmt::format(
          "ignored {}={}: Kubernetes or Docker have set this variable for a service called dhtd", variable, *value));
    } else {
      set(*option, *value, variable, sources);
    }
  }
  return warnings;
}

void take_config_file(CLI::App& options, const std::string& path, OptionSources& sources) {
  for (const ConfigLine& line : read_config_file(path)) {
    CLI::Option* option = options.get_option_no_throw("--" + line.name);
    if (option == nullptr || !takes_value(option) || line.name == "config") {
      throw std::runtime_error(fmt::format("{}: there is no option '{}'", line.place, line.name));
    }
    if (option->empty()) set(*option, line.value, fmt::format("{}: {}", line.place, line.name), sources);
  }
}

}  // namespace dhtd
