#include "command_line.h"

#include <algorithm>
#include <cstdlib>
#include <span>
#include <sstream>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include <dht/types.h>

#include "argument_checks.h"
#include "argument_text.h"
#include "base/letter_case.h"
#include "bash_completion.h"
#include "command_error.h"
#include "file.h"
#include "man_flag.h"
#include "server_list.h"
#include "token.h"
#include "tool_parser.h"
#include "usage_error.h"

namespace dht_tool {
namespace {

constexpr const char* kDescription =
    "dht: use and operate a cluster of dhtd nodes.\n"
    "\n"
    "Any node of the cluster can be the --server:\n"
    "  dht put greeting hello --ttl 60\n"
    "  dht get greeting\n"
    "  dht --server node2:9876 status --wait healthy\n"
    "  dht top\n"
    "  dht backup /var/backups/dht --keep 7\n";

constexpr const char* kFooter =
    "'dht help COMMAND' lists the options of a command. Write -- before a key or value that begins with -.\n"
    "A number of seconds may have a unit: 500ms, 90s, 1h30m.\n"
    "\n"
    "Exit codes:\n"
    "  0  done\n"
    "  1  the key is absent, a condition does not hold, verify or doctor\n"
    "     has found a fault, or stop-next has no member left\n"
    "  2  wrong usage\n"
    "  3  unavailable or timed out: the command may be retried\n"
    "  4  outcome unknown: the change may have been applied\n"
    "  5  refused: token, certificate, limit or conflict\n"
    "  6  a file is damaged, or cannot be read or written\n"
    "  7  the backup is made, but has less than half the entries of\n"
    "     an older one, so nothing was deleted\n"
    "  8  the backup is made with --allow-fewer, and nothing was deleted\n"
    "  74 lock: the command has left processes that had to be ended\n"
    "  75 lock: another holder has the lock, so the command was not started\n"
    "  76 lock: the lock was lost, so the command was ended";

}  // namespace

ToolParser::ToolParser(Invocation& call) : call_(call), app_(kDescription, "dht") {
  app_.footer(kFooter)->fallthrough()->require_subcommand(1);
  app_.get_formatter()->label("SUBCOMMAND", "COMMAND");
  app_.get_formatter()->label("Positionals", "Arguments");
  add_common_options();
  heading_ = "Use entries";
  add_entry_commands();
  add_lock_command();
  add_queue_command();
  add_lookup_commands();
  heading_ = "Inspect the cluster";
  add_health_commands();
  add_activity_commands();
  add_plan_commands();
  heading_ = "Change the cluster";
  add_cluster_commands();
  heading_ = "Back up and import";
  add_file_commands();
  heading_ = "Get help";
  command("help", nullptr, "Print the help of a command");
  option("COMMAND", call_.names, "", "The command, such as put or plan join (default: list the commands)");
}

void ToolParser::add_common_options() {
  app_.set_help_flag("-h,--help", "Print this help and exit");
  app_.set_version_flag("--version", std::string("dht ") + DHTD_VERSION, "Print the version and exit");
  add_man_flag(app_);
  app_.add_flag_callback(
      "--bash-completion", [this] { throw CLI::CallForVersion(bash_completion(app_), 0); },
      "Print the completion script for bash and exit");
  ServerOptions& server = call_.server;
  const auto default_from = [](const char* variable, std::string& value) {
    if (const char* text = std::getenv(variable); text != nullptr && *text != '\0') value = text;
  };
  default_from("DHT_SERVER", server.address);
  default_from("DHT_TLS_AUTHORITY", server.tls_authority_file);
  option("-s,--server", server.address, "HOST:PORT",
         "The node to ask, or several nodes of one cluster, with commas between\nthem; or a URL, such as "
         "https://HOST/PATH. Beyond loopback, a token needs TLS\nor http://\n"
         "(default: $DHT_SERVER, or localhost:9876)");
  option("--token-file", server.token_file, "FILE", "Read the token from this file (default: the token in $DHT_TOKEN)");
  option("--tls-authority", server.tls_authority_file, "FILE",
         "Use TLS, and trust the CA in this PEM file\n(default: $DHT_TLS_AUTHORITY, or the system's trust store)");
  option("--timeout", server.timeout_s, "SECONDS",
         "How long to wait for an answer (default: 30), and for the cluster\nin --wait, lock, stop-next, verify, join, "
         "leave, "
         "forget and del --prefix (default: no limit)")
      ->check(check_seconds);
  flag("-q,--quiet", call_.quiet, "Show no progress and no summary");
}

void ToolParser::finish_server_options() {
  ServerOptions& server = call_.server;
  parse_server_list(server);
  const bool concerns_one_node =
      call_.is_salvage || chosen_ == run_join || chosen_ == run_recover || (chosen_ == run_leave && !call_.name) ||
      (chosen_ == run_plan_leave && call_.names.empty()) || (chosen_ == run_plan_join && !call_.peer.empty());
  if (concerns_one_node && !server.nodes.empty()) {
    throw CommandError(ExitCode::bad_usage,
                       "Nothing was changed: this command concerns the node at --server, so name only one.");
  }
  call_.peer_has_https = dht::base::to_lower(call_.peer).starts_with("https://");
  call_.peer_has_http = dht::base::to_lower(call_.peer).starts_with("http://");
  if (!call_.peer.empty()) call_.peer = to_string(*dht::parse_address(call_.peer));
  server.token = read_token(server.token_file);
}

CommandFunction ToolParser::parse(int argc, const char* const* argv) {
  const std::span<const char* const> arguments(argv + std::min(argc, 1), argv + argc);
  const std::string name = refuse_ambiguous_arguments(app_, arguments).get_name();
  std::vector<std::string> words(arguments.begin(), arguments.end());
  if (name == "help") {
    // As the last word, --help could become a key or an option's value, and the command would run.
    *std::ranges::find(words, name) = "--help";
    std::erase(words, "--");
  }
  // CLI11 would change some arguments of the locked command, such as [a,b].
  if (const auto dashes = std::ranges::find(words, "--"); name == "lock" && dashes != words.end()) {
    call_.locked_command.assign(dashes + 1, words.end());
    words.erase(dashes, words.end());
  }
  try {
    app_.parse(std::vector(words.rbegin(), words.rend()));
  } catch (const CLI::Success& text) {
    if (name == "help" && app_.remaining_size(/*recurse=*/true) > 0)
      throw CommandError(ExitCode::bad_usage, explain_usage_error(app_, text));
    std::ostringstream out;
    app_.exit(text, out);
    write_standard_output(out.str());
    return nullptr;
  } catch (const CLI::ParseError& error) {
    throw CommandError(ExitCode::bad_usage, explain_usage_error(app_, error));
  }
  finish_server_options();
  call_.records.file_argument = call_.file;
  return chosen_;
}

CommandFunction parse_command_line(int argc, const char* const* argv, Invocation& call) {
  return ToolParser(call).parse(argc, argv);
}

}  // namespace dht_tool
