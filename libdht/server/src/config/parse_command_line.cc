// parse_command_line: combines the arguments, the environment and the file of --config to the options of a server.
#include <algorithm>
#include <cstdlib>
#include <span>
#include <sstream>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <unistd.h>

#include <dht/server_options.h>
#include <dht/text.h>

#include "config/container_limits.h"
#include "config/flag_checks.h"
#include "config/flag_table.h"
#include "config/help_texts.h"
#include "config/option_checks.h"
#include "config/option_sources.h"
#include "config/site/command_names.h"
#include "config/start_check.h"
#include "config/write_buffer.h"
#include "node/runtime/disk_member_file.h"

namespace dhtd {
namespace {

constexpr int kBadUsage = 2;

dht::ParsedCommandLine usage_error(std::string_view message) {
  return {.exit_code = kBadUsage,
          .err = fmt::format("{}\nRun with --help for more information.\n", dht::escape_controls(message))};
}

/// Finds an unset variable of the shell. CLI11 would take the next argument as the value of `--zone=$UNSET` or `--zone
/// $UNSET`, and `--insecure=$UNSET` would admit everybody.
bool lacks_value(CLI::App& app, const std::string& argument, std::string_view next_argument) {
  if (argument == "--insecure=") return true;
  if (!argument.starts_with("--")) return false;
  const bool ends_with_sign = argument.ends_with('=');
  const CLI::Option* const option =
      app.get_option_no_throw(argument.substr(0, argument.size() - (ends_with_sign ? 1 : 0)));
  if (option == nullptr || option->get_expected_min() == 0) return false;
  return ends_with_sign || next_argument.starts_with("--");
}

/// The systemd service creates this file's directory when it starts, and has another user than `dhtd --check`.
bool is_member_file_of_service(std::string_view path) noexcept { return path.ends_with("/dhtd-member/member"); }

class CommandLineParser {
 public:
  CommandLineParser() { add_flags(app_, flags_, values_); }

  /// `variables` has the names of all variables in the environment, as far as they are known.
  dht::ParsedCommandLine parse(std::vector<std::string> arguments, const dht::Environment& environment,
                               std::span<const std::string> variables);

 private:
  void take_arguments(std::vector<std::string> arguments);
  dht::ServerOptions chosen_options() const;
  /// Throws for options that exclude or need one another, and warns of options that have no effect.
  void check_combination(const dht::ServerOptions& options);
  dht::ParsedCommandLine result_of_check(const dht::ServerOptions& options);
  dht::ParsedCommandLine result_for_start(dht::ServerOptions options);
  /// CLI11 also ends --help and --version with an error.
  dht::ParsedCommandLine result_of_error(const CLI::ParseError& error);
  dht::CommandLineHelp help() const;
  bool is_given(const char* option) const { return !app_.get_option(option)->empty(); }

  FlagValues flags_;
  OptionValues values_;
  OptionSources sources_;
  CLI::App app_{kDescription, "dhtd"};
  bool wants_short_help_ = false;
};

dht::ParsedCommandLine CommandLineParser::parse(std::vector<std::string> arguments, const dht::Environment& environment,
                                                std::span<const std::string> variables) try {
  values_.set_home(environment("HOME"));
  take_arguments(std::move(arguments));
  take_environment(app_, environment, sources_, values_);
  if (!flags_.config.empty()) take_config_file(app_, flags_.config, sources_, values_);
  refuse_empty_variables(app_, environment);
  refuse_misspelled_variables(app_, variables, environment);
  dht::ServerOptions options = chosen_options();
  check_combination(options);
  return flags_.only_checks ? result_of_check(options) : result_for_start(std::move(options));
} catch (const CLI::ExtrasError& error) {
  return usage_error(error.what() + suggest_flag(app_));
} catch (const CLI::ParseError& error) {
  return result_of_error(error);
} catch (const std::exception& error) {
  return usage_error(error.what());
}

void CommandLineParser::take_arguments(std::vector<std::string> arguments) {
  if (!arguments.empty() && !arguments.front().starts_with('-')) {
    if (const auto message = why_no_command(arguments.front())) throw std::invalid_argument(*message);
  }
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string_view next = i + 1 < arguments.size() ? arguments[i + 1] : std::string_view();
    if (lacks_value(app_, arguments[i], next))
      throw std::invalid_argument(fmt::format("'{}' has no value. Give one, or leave the option out.", arguments[i]));
  }
  // No node may start if CLI11 takes --check for the value of a short option.
  flags_.only_checks = std::ranges::contains(arguments, "--check");
  wants_short_help_ = std::ranges::contains(arguments, "-h");
  std::ranges::reverse(arguments);  // CLI11 takes the last argument first
  app_.parse(std::move(arguments));
}

dht::ServerOptions CommandLineParser::chosen_options() const {
  dht::ServerOptions options = flags_.options;
  if (flags_.batching_delay_us) options.max_batching_delay = std::chrono::microseconds(*flags_.batching_delay_us);
  if (flags_.lease_ms) options.lease = std::chrono::milliseconds(*flags_.lease_ms);
  options.slow = parse_time(flags_.slow);
  return options;
}

void CommandLineParser::check_combination(const dht::ServerOptions& options) {
  if (options.data_dir.empty() && options.sync_answers && is_given("--sync")) {
    throw std::invalid_argument(source_of("--sync", sources_) +
                                " always needs --data-dir: without it, this node keeps its entries only in memory");
  }
  for (const char* option : {"--sync", "--cache", "--read-threads", "--return-patience", "--scrub-interval",
                             "--max-disk", "--write-buffer", "--replace-damaged"}) {
    if (!options.data_dir.empty() || !is_given(option)) continue;
    values_.warn(source_of(option, sources_) +
                 " has no effect without --data-dir: this node keeps its entries in memory");
  }
  if (options.logs_slow_keys && !options.slow)
    values_.warn(source_of("--log-slow-keys", sources_) + " has no effect without --slow");
  for (const std::string& option : values_.https_options()) {
    if (std::string warning = warning_for_https(source_of(option, sources_), tls_mode_of(options)); !warning.empty())
      values_.warn(std::move(warning));
  }
  for (std::string& warning : check_together(options, sources_))
    values_.warn(std::move(warning));
}

dht::ParsedCommandLine CommandLineParser::result_of_check(const dht::ServerOptions& options) {
  if (std::string fault = dht::node::member_file_fault(options.member_file);
      !fault.empty() && !is_member_file_of_service(options.member_file))
    values_.warn(std::move(fault));
  check_start(options, [this](dht::LogLevel level, std::string_view line) {
    if (level >= dht::LogLevel::warning) values_.warn(std::string(line));
  });
  dht::ParsedCommandLine checked{.out = "The options and credentials are valid.\n"};
  for (const std::string& warning : values_.take_warnings())
    checked.err += fmt::format("Warning: {}.\n", dht::escape_controls(warning));
  return checked;
}

dht::ParsedCommandLine CommandLineParser::result_for_start(dht::ServerOptions options) {
  if (const std::string fault = dht::node::member_file_fault(options.member_file); !fault.empty())
    throw std::invalid_argument(fault);
  const bool needs_limit = options.data_dir.empty() && !is_given("--max-memory");
  const std::uint64_t fitting = needs_limit ? fitting_memory_bytes(completed(options), read_memory_limits()) : 0;
  std::uint64_t write_buffer = 0;
  if (!options.data_dir.empty() && options.write_buffer_bytes == 0)
    write_buffer =
        fitting_write_buffer_bytes(completed(options), read_memory_limits(), read_disk_room(options.data_dir));
  return {.options = std::move(options),
          .warnings = values_.take_warnings(),
          .log_level = flags_.log_level,
          .log_format = flags_.log_format,
          .fitting_memory_bytes = fitting,
          .fitting_write_buffer_bytes = write_buffer};
}

dht::ParsedCommandLine CommandLineParser::result_of_error(const CLI::ParseError& error) {
  if (wants_short_help_ && error.get_name() == "CallForHelp") return {.out = kShortHelp};
  std::ostringstream out;
  std::ostringstream err;
  const int code = app_.exit(error, out, err);
  return {.exit_code = code == 0 ? 0 : kBadUsage,
          .out = out.str(),
          .err = dht::escape_controls_as_json(err.str()),
          .manual = flags_.wants_manual ? std::optional(help()) : std::nullopt};
}

dht::CommandLineHelp CommandLineParser::help() const {
  dht::CommandLineHelp help{.description = app_.get_description(), .footer = app_.get_footer()};
  for (const CLI::Option* option : app_.get_options()) {
    help.flags.push_back({option->get_name(true, true), option->get_expected_max() > 0 ? option->get_type_name() : "",
                          option->get_description(), option->get_group()});
  }
  return help;
}

}  // namespace
}  // namespace dhtd

namespace dht {

ParsedCommandLine parse_command_line(const std::vector<std::string>& arguments, const Environment& environment) {
  const auto of_process = [](const std::string& variable) {
    const char* value = std::getenv(variable.c_str());
    return value == nullptr ? std::nullopt : std::optional<std::string>(value);
  };
  if (environment) return dhtd::CommandLineParser().parse(arguments, environment, {});
  std::vector<std::string> variables;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry)
    variables.emplace_back(std::string_view(*entry).substr(0, std::string_view(*entry).find('=')));
  return dhtd::CommandLineParser().parse(arguments, of_process, variables);
}

ParsedCommandLine parse_command_line(int argc, const char* const* argv) {
  return parse_command_line(std::vector<std::string>(argv + std::min(argc, 1), argv + argc));
}

}  // namespace dht
