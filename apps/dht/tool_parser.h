// ToolParser: the commands and options of dht. The commands on entries and files are declared in data_options.cc, and
// those on the cluster in cluster_options.cc.
//
// Thread rule: use an object from one thread.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>

#include <dht/redis_database.h>

#include "argument_checks.h"
#include "argument_text.h"
#include "command_line.h"

namespace dht_tool {

inline CLI::Validator up_to(int most) { return CLI::Range(1, most).description(""); }

class ToolParser {
 public:
  explicit ToolParser(Invocation& call);
  CommandFunction parse(int argc, const char* const* argv);

 private:
  void add_common_options();
  void add_entry_commands();
  void add_lock_command();
  void add_queue_command();
  void add_lookup_commands();
  void add_health_commands();
  void add_cluster_commands();
  void add_activity_commands();
  void add_plan_commands();
  void add_file_commands();
  void finish_server_options();

  /// Adds a command. The methods below add options to the last command.
  void command(const char* name, CommandFunction function, const char* summary, const char* details = "") {
    last_ = parent_->add_subcommand(name, summary)->footer(details)->group(heading_);
    if (function != nullptr) last_->require_subcommand(0)->callback([this, function] { chosen_ = function; });
  }
  template <typename Value>
  CLI::Option* option(const char* names, Value& value, const char* type, const char* description) {
    return with_type(last_->add_option(names, value, description), type);
  }
  /// CLI11 would turn an empty text into nullopt.
  CLI::Option* option(const char* names, std::optional<std::string>& value, const char* type, const char* description) {
    const auto set = [&value](const std::string& text) { value = text; };
    return with_type(last_->add_option_function<std::string>(names, set, description), type);
  }
  static CLI::Option* with_type(CLI::Option* option, const char* type) {
    if (std::string_view(type) == "N") option->check(check_not_negative);
    return option->type_name(type)->transform([type](std::string text) { return normalize(type, std::move(text)); });
  }
  CLI::Option* flag(const char* names, bool& value, const char* description) {
    return last_->add_flag(names, value, description);
  }
  void key() {
    option("KEY", call_.key, "", "The key of the entry")->required()->check(check_not_empty);
    database();
  }
  void database(const char* description = "The database, as Redis clients select it: 0 to 15 (default: 0)") {
    option("--db", call_.database, "N", description)
        ->check(CLI::Range(0U, dht::RedisDatabase::kCount - 1).description(""));
  }
  /// `words` are the possible values, with | between them. An enumeration must have the same order.
  template <typename Value>
  CLI::Option* choice(const char* name, Value& value, const char* words, const char* description) {
    const std::vector<std::string> all = split_at('|', words);
    const auto set = [&value, all](const std::string& word) {
      if constexpr (std::is_enum_v<Value>) {
        value = static_cast<Value>(std::ranges::find(all, word) - all.begin());
      } else {
        value = word;
      }
    };
    return with_type(last_->add_option_function<std::string>(name, set, description), words)
        ->transform(CLI::IsMember(all, CLI::ignore_case).description(""));
  }
  void order(const char* description) { choice("--sort", call_.order, "requests|bytes|cpu", description); }
  void add_if_version() {
    option("--if-version", call_.if_version, "VERSION", "Only if the entry has this version")->check(check_version);
  }
  CLI::Option* add_least_members(const char* description = "Also wait until the cluster has at least N members") {
    return option("--members", call_.least_members, "N", description)->check(up_to(100'000));
  }
  void add_rule(const char* description) {
    choice("--if", call_.rule, "newer|absent|always", description)->each([this](const std::string&) {
      call_.is_rule_chosen = true;
    });
  }
  void add_plain() {
    flag("--plain", call_.is_plain,
         "Read each entry at its own moment, so that transactions may be torn.\nThe role read is enough");
  }
  void json(const char* description) { flag("--json", call_.json, description); }

  Invocation& call_;
  CLI::App app_;
  CLI::App* parent_ = &app_;
  CLI::App* last_ = &app_;
  const char* heading_ = "";  ///< of the next commands, in --help
  CommandFunction chosen_ = nullptr;
};

}  // namespace dht_tool
