#include "command_line.h"

#include <algorithm>
#include <cstdlib>
#include <span>
#include <sstream>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>

#include <dht/cluster_map.h>
#include <dht/redis_database.h>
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

CLI::Validator up_to(int most) { return CLI::Range(1, most).description(""); }

class ToolParser {
 public:
  explicit ToolParser(Invocation& call);
  CommandFunction parse(int argc, const char* const* argv);

 private:
  void add_common_options();
  void add_entry_commands();
  void add_lock_command();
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
  CLI::App app_{kDescription, "dht"};
  CLI::App* parent_ = &app_;
  CLI::App* last_ = &app_;
  const char* heading_ = "";  ///< of the next commands, in --help
  CommandFunction chosen_ = nullptr;
};

ToolParser::ToolParser(Invocation& call) : call_(call) {
  app_.footer(kFooter)->fallthrough()->require_subcommand(1);
  app_.get_formatter()->label("SUBCOMMAND", "COMMAND");
  app_.get_formatter()->label("Positionals", "Arguments");
  add_common_options();
  heading_ = "Use entries";
  add_entry_commands();
  add_lock_command();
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

void ToolParser::add_entry_commands() {
  command("get", run_get, "Print the value of an entry",
          "On a terminal a newline follows the value, and a hash or (sorted) set is a table; one above 8 KiB comes "
          "by pages. A pipe gets the stored bytes, up to 32 MiB.");
  key();
  json("Print key, version, TTL and value as JSON");
  flag("--table", call_.as_table, "Print a whole hash, set or sorted set as a table, also into a pipe")
      ->excludes("--json");
  option("--limit", call_.count, "N", "Print a page of about N elements (default on a terminal: 100)")
      ->check(up_to(1'000'000))
      ->excludes("--json");
  option("--cursor", call_.from, "NUMBER", "Begin where an earlier page has ended")
      ->check(check_not_empty)
      ->excludes("--json");

  command("put", run_put, "Store a value");
  key();
  option("VALUE", call_.value, "", "The value (default: all bytes of the standard input, unless it is empty)");
  option("--ttl", call_.ttl, "SECONDS", "The entry expires after this time (default: never)");
  flag("--keep-ttl", call_.keep_ttl, "Keep the entry's expiry")->excludes("--ttl");
  add_if_version();
  flag("--if-absent", call_.if_absent, "Only if the key has no entry")->excludes("--if-version");
  json("Print the new version as JSON");

  command("del", run_del, "Delete an entry, or all entries with a prefix",
          "It is not an error if there is no such entry. With --prefix the command is a flush: it needs the role of "
          "dhtd's --flush-role, and is not atomic. Ctrl-C stops it. 'dht ls PREFIX' shows what it would delete.");
  option("KEY", call_.key, "", "The key of the entry")->check(check_not_empty);
  database();
  add_if_version();
  option("--prefix", call_.prefix, "TEXT", "Delete all keys that begin with this text, which must not be empty")
      ->check(check_not_empty)
      ->excludes("KEY", "--if-version");
  flag("--json", call_.json, "Print the number of deleted entries as JSON")->needs("--prefix");

  command("expire", run_expire, "Give an entry a new TTL, and keep its value",
          "The entry gets a new version. The exit code is 1 if the key has no entry.");
  key();
  option("TTL", call_.ttl, "SECONDS", "The entry expires after this time, such as 90 or 5m")->required();
  add_if_version();
  json("Print the new version and TTL as JSON");

  command("add", run_add, "Add to a counter, and print the sum", "An absent key counts as 0.");
  key();
  option("AMOUNT", call_.amount, "", "An integer, which may be negative (default: 1)");
  option("--ttl", call_.ttl, "SECONDS", "A new counter expires after this time (default: never)");
}

void ToolParser::add_lock_command() {
  command(
      "lock", run_lock, "Run a command while holding a lock",
      "dht waits for the lock, renews it while the command or any of its descendants runs, and exits with the "
      "command's exit code. The command gets the fencing token in $DHT_FENCING_TOKEN. If the lock cannot be renewed, "
      "dht ends all these processes before the lock expires, and exits with 76. If another holder still has the lock "
      "after --timeout, dht exits with 75. In the crontab of several hosts, this runs a daily job on one of them:\n"
      "  dht -q lock --timeout 0 --hold 12h lock:report -- make-report");
  key();
  // `parse` takes the words after -- away, so CLI11 sees only a command without it.
  option("COMMAND", call_.locked_command, "", "The program and its arguments, after --")->check([](const std::string&) {
    return "write -- before it";
  });
  option("--ttl", call_.lock_ttl_s, "SECONDS", "How long the lock outlives a holder that has crashed (default: 15)")
      ->check(check_lock_ttl);
  option(
      "--hold", call_.lock_hold_s, "SECONDS",
      "Keep the lock for at least this time after taking it, even if the\ncommand ends, fails or crashes (default: 0)")
      ->check(check_lock_hold);
  option("--linger", call_.lock_linger_s, "SECONDS",
         "How long to wait for processes that outlive the command, before\ndht ends them and fails (default: 60)")
      ->check(check_seconds);
}

void ToolParser::add_lookup_commands() {
  command("ls", run_ls, "List keys, in no particular order unless you give --sort",
          "Control characters and backslashes are printed as \\xHH.");
  option("PREFIX", call_.prefix, "", "Only keys that begin with this text");
  database("The database: 0 to 15 (default: 0; with --json all entries, with the\nkeys that they have in an export)");
  flag("--values", call_.with_values, "Print a tab and the value after each key");
  flag("--sort", call_.sorts, "Sort the keys by their bytes. Refused for more than 50,000 keys or 4 MiB");
  option("--limit", call_.limit, "N", "Stop after N entries");
  json("Print a line of JSON for each entry");

  command("du", run_du, "Show the entries and bytes of each prefix or hash tag, the largest first",
          "A prefix ends at the first separator after PREFIX. The bytes are those of keys and values, in one copy. The "
          "command reads all these entries, but only the size of a large collection.");
  option("PREFIX", call_.prefix, "", "Only keys that begin with this text");
  database("Only this database (default: all; 0 with PREFIX, or if the token has a prefix)");
  option("--separators", call_.separators, "TEXT", "Each of these characters ends a prefix (default: /:)")
      ->check(check_ascii);
  flag("--tags", call_.by_tags, "Add up by {tag} instead, and show the partition of each")->excludes("--separators");
  option("--limit", call_.count, "N", "Show the N largest prefixes or tags (default: 20)")->check(up_to(1'000'000));
  json("Print the figures as JSON");

  command("watch", run_watch, "Print an entry, or the entries with a prefix, and then each change",
          "With KEY, a line is the value. An absent entry is an empty line, and of several quick changes only the last "
          "may\n"
          "be printed. With --prefix no change is left out, and a line is one of these, with tabs between its parts:\n"
          "  put KEY VALUE\n"
          "  erase KEY CAUSE\n"
          "  synced TOKEN    all present entries are printed\n"
          "  reset           changes are lost, and all entries follow again");
  option("KEY", call_.key, "", "The key of the entry")->check(check_not_empty);
  option("--prefix", call_.watched_prefix, "TEXT", "Watch all keys that begin with this text")->excludes("KEY");
  database();
  option("--from", call_.from, "TOKEN", "Resume an earlier watch, and do not print the present entries")
      ->check(check_not_empty)
      ->needs("--prefix");
  option("--count", call_.count, "N", "Stop after N lines (default: never)")->check(up_to(1'000'000'000));
  json("Print lines of JSON: those of GET /watch, or the entry, which has the\nversion \"0\" if it is absent");

  command("where", run_where, "Show which members hold a key");
  key();
  json("Print the answer of /dht/where");
}

void ToolParser::add_health_commands() {
  command("status", run_status, "Show the cluster and its members");
  choice("--wait", call_.wait, "healthy",
         "First wait until all members are active, all copies exist, and\nrebalancing is done");
  add_least_members()->needs("--wait");
  json("Print the answer of /dht/status");

  command("doctor", run_doctor, "Name what is unsafe in the cluster, and the cure",
          "Changes nothing. Needs the role operate, without a prefix. The exit code is 1 if something is unsafe, and "
          "otherwise 3 if a member could not be checked.");
  json("Print the answer of /dht/doctor");

  command("verify", run_verify, "Let all members read their files and compare their copies",
          "Needs the role operate. The exit code is 1 if a file is damaged or copies differ, and otherwise 3 if a part "
          "of the cluster could not be verified. The members continue if dht is interrupted.");
  json("Print the result as JSON");
}

void ToolParser::add_cluster_commands() {
  command("join", run_join, "Let the node at --server join the cluster of PEER",
          "The node's entries are merged into that cluster, unless a key has two values. The join continues if dht is "
          "interrupted.");
  option("PEER", call_.peer, "", "HOST:PORT of any member of the cluster")->required()->check(check_address);
  flag("--force", call_.force,
       "Also if the node must first leave a cluster with other members. If it is alone:\nalso if a key has two values, "
       "of which the older one is lost");

  command("leave", run_leave, "Let members hand their data over and leave",
          "Several members leave together, so that none gets the copies of another. A member's process keeps running, "
          "and refuses clients. The leave continues if dht is interrupted.");
  // In a list CLI11 reads [] as no name, which would mean the node at --server.
  option("NAME", call_.name, "", "The member (default: the node at --server)");
  option("OTHERS", call_.names, "", "The names of further members");
  flag("--force", call_.force, "Also if the other members have no room for all copies");

  command("forget", run_forget, "Force-remove members that will never return",
          "The command returns when the missing copies are restored.");
  option("NAME", call_.names, "", "The members")->required()->check(check_not_empty);
  flag("--force", call_.force, "Also if a member has the last copy of entries, or another history. Its data is lost");

  command("recover", run_recover, "Go on without a lost majority, from the node at --server",
          "If the missing voters still run, there are two clusters afterwards. Read recovery.md in the manual first.");
  flag("--force", call_.force, "Do it. Without this flag the command only says what would happen");

  const std::string summary =
      "Finish an upgrade: raise the protocol version to " + std::to_string(dht::kNewestProtocol);
  command("raise-protocol", run_raise_protocol, summary.c_str(),
          "From then on no member can go back to the previous release. All members must be up, and run this release "
          "without "
          "--keep-protocol. Without this command the leader raises the version one day after the last member was "
          "upgraded. 'dht status' shows when.");

  command("set-copies", run_set_copies, "Change the number of copies, and their minimum",
          "The command returns when the copies are made. The change continues if dht is interrupted.");
  option("--replicas", call_.replicas, "N", "Copies of each entry (default: as before)")
      ->check(up_to(dht::kMostReplicas));
  option("--min,--min-copies", call_.min_copies, "N",
         "Serve no key that has fewer copies: 1, or less than --replicas (default: as before)")
      ->check(up_to(dht::kMostReplicas));
  flag("--force", call_.force, "Also if only one copy is left");

  command("stop-next", run_stop_next, "Wait until a member may be stopped, and print its name",
          "The member is the one that has run longest. The command stops nothing. To restart all members:\n"
          "  begin=$(date +%s)\n"
          "  while true; do\n"
          "    name=$(dht stop-next --members 3 --started-before $begin)\n"
          "    case $? in 0) ;; 1) break ;; *) exit 1 ;; esac\n"
          "    ssh $name systemctl restart dhtd || exit 1\n"
          "  done");
  option("--started-before", call_.started_before_s, "TIME",
         "Exit with 1 if all members started after this time, in seconds\nsince 1970")
      ->check(check_seconds);
  add_least_members();
  json("Print name, address and zone as JSON");
}

void ToolParser::add_activity_commands() {
  command(
      "top", run_top, "Show the hottest keys, the largest values and the busiest clients",
      "Rates are those of the whole cluster in the last five seconds. Those of keys and prefixes are estimated from "
      "samples. Needs the role observe. Ctrl-C ends the command.");
  flag("--once", call_.once, "Print one report and exit; the default for a table in a pipe");
  order("The order of tokens and clients (default: requests)");
  option("--limit", call_.limit, "N", "Rows of each table, up to 100 (default: 10; fewer on a small terminal)");
  json("Print each report as a line of JSON");

  command("slow", run_slow, "Show the last slow requests of all members, and where the time went",
          "Needs the role observe, and operate for --set-threshold.\n"
          "The parts of the time, in milliseconds:\n"
          "  QUEUE     waiting for its turn on the client's node\n"
          "  FORWARD   the way to the key's primary and back\n"
          "  BACKUP    waiting for the backups\n"
          "  DISK      waiting for the primary's disk\n"
          "  FAILOVER  no primary served the key\n"
          "  WORK      computing a large answer");
  option("--over", call_.over, "TIME", "Only requests that took at least this long, such as 100ms")->check(check_time);
  option("--limit", call_.limit, "N", "Show the last N requests, up to 1000 (default: 20)");
  option("--set-threshold", call_.threshold, "TIME",
         "From now on keep the requests that take longer, until a member restarts\n(at the start: 10ms)")
      ->check(check_time)
      ->excludes("--over", "--limit");
  json("Print the answer of /dht/slow");

  command("clients", run_clients, "List the connections of all members, or close one", "Needs the role operate.");
  option("--match", call_.match, "TEXT", "Only connections with this text in their address, token or name");
  order("The order of the connections (default: requests)");
  option("--limit", call_.limit, "N", "Show the first N connections, up to 1000 (default: 100)");
  option("--kill", call_.connection, "ID", "Close this connection. Its client can connect again")
      ->excludes("--match", "--sort", "--limit");
  json("Print the answer of /dht/clients");
}

void ToolParser::add_plan_commands() {
  command("plan", nullptr, "Show what a join or leave would move; changes nothing");
  parent_ = last_->require_subcommand(1);

  heading_ = "Commands";
  command("join", run_plan_join, "Show what would move to a new member");
  option("PEER", call_.peer, "", "As for dht join (default: a new node joins the cluster of --server)")
      ->check(check_address);
  option("--count", call_.count, "N", "The number of new nodes (default: 1)")->check(up_to(1000))->excludes("PEER");
  option(
      "--zone", call_.zone, "NAME",
      "The zone of the new nodes (default: the cluster's zone if it has\nonly one, otherwise a new zone for each node)")
      ->excludes("PEER");
  option("--weight", call_.weight, "N", "The --weight of the new nodes (default: 100)")
      ->check(up_to(dht::kMostWeight))
      ->excludes("PEER");
  json("Print the plan as JSON");

  command("leave", run_plan_leave, "Show what would move away from members");
  option("NAME", call_.names, "",
         "The members, by name or as dhtd remove-host takes them: HOST,\nHOST:PORT or the folder (default: the node at "
         "--server)");
  json("Print the plan as JSON");
  parent_ = &app_;
}

void ToolParser::add_file_commands() {
  command(
      "export", run_export, "Write all entries to a file",
      "The file has the entries of one instant. That needs the role observe, and room for the entries twice. Only a "
      "complete export replaces the file.");
  option("FILE", call_.file, "", "The file, or - for the standard output")->required()->check(check_not_empty);
  option("--prefix", call_.prefix, "TEXT", "Only keys that begin with this text, in all databases");
  add_plain();
  last_->add_flag("--consistent")->description("Write the entries of one instant (the default)")->excludes("--plain");
  flag("--salvage", call_.is_salvage,
       "Write only what the damaged member at --server can still read of the\npartitions of which it is the primary")
      ->excludes("--consistent");
  flag("--force", call_.force,
       "Also replace a file that is no export, an export of another cluster\nor of twice the entries, or with "
       "--salvage any export");

  command("backup", run_backup, "Add a dated export to a directory, and delete the oldest ones",
          "The file has the entries of one instant, and is verified and synced. That needs the role "
          "observe. Only backups of the same cluster and prefix are deleted, and only "
          "after a success. The command prints the name of the new file.");
  option("DIR", call_.file, "", "The directory; it is created if it is missing")->required()->check(check_not_empty);
  option("--keep", call_.keep, "N", "Keep this many backups, with the new one (default: all)")->check(up_to(1'000'000));
  option("--prefix", call_.prefix, "TEXT", "Only keys that begin with this text");
  last_->add_flag("--all-databases")
      ->description("Apply --prefix, or the token's prefix, to all databases (the default)");
  add_plain();
  add_least_members("Wait up to --timeout for at least N members, up or down");
  flag("--allow-fewer", call_.allows_fewer_members,
       "With only a majority of --members: write the file, delete nothing,\nand exit with 8")
      ->needs("--members");
  flag("--force", call_.force, "Also delete old backups if the new one has less than half their entries");
  option("--metrics-file", call_.metrics_file, "FILE",
         "Write the new file's time and size for Prometheus' node exporter");

  command("restore", run_restore, "Write the newest backup of a directory into the cluster",
          "If the newest backup is damaged, empty or much smaller than an older one, or if the directory has several "
          "clusters or prefixes, the command lists the files and exits with 5. It deletes nothing, and prints each key "
          "that keeps another value than the file has. It may be interrupted and repeated.");
  option("DIR", call_.file, "", "The directory of dht backup, or one of its files")->required()->check(check_not_empty);
  add_rule("When to write an entry, as for dht import");
  option("--prefix", call_.prefix, "TEXT", "Only keys that begin with this text")->check(check_not_empty);
  database("Only the entries of this database (default: all)");
  add_least_members("Wait up to --timeout for at least N members, up or down");
  flag("--dry-run", call_.is_dry_run, "Print what would happen to each key, and change nothing");
  flag("--restart-ttl", call_.restart_ttl, "Give each entry the TTL that it had left at the backup");

  command(
      "import", run_import, "Write the entries of a file into the cluster",
      "The file is an export, JSON lines with \"key\" and \"value\", a JSON object, CSV with the title row key,value,\n"
      "or the output of 'consul kv export' or 'etcdctl get -w json'.\n"
      "With --key-field it is CSV with any titles, or JSON records in an array or on lines:\n"
      "  dht import customers.csv --key-field id --key-prefix customer:\n"
      "The whole file is checked first. An import deletes nothing, and may be interrupted and repeated.");
  option("FILE", call_.file, "", "The file, or - for the standard input")->required()->check(check_not_empty);
  option("--key-field", call_.records.key_field, "NAME",
         "Store each row or JSON object as one entry. This column or field has\nits key, which must be unique")
      ->check(check_not_empty);
  option("--key-prefix", call_.records.key_prefix, "TEXT", "Put this text before the key of each record")
      ->needs("--key-field");
  choice("--as", call_.records.form, "json|hash", "Store each record as a JSON object, or as a hash (default: json)")
      ->needs("--key-field");
  add_rule(
      "When to write an entry. absent: if the key has no entry. newer: also\nif the file's entry was written later "
      "than the cluster's\n(default: as absent, but fail if a key keeps another value)");
  choice(
      "--format", call_.reading, "entries|object|etcd|consul|csv|tsv|copy",
      "How to read the file. entries: objects with a plain key and value, also inside\nanother object. etcd: the same, "
      "both in base64. consul: the value in base64.\n"
      "object: each name of one object is a key. csv: each row below the title row\nis an entry, and quotes enclose "
      "fields. tsv: the same with tabs, and quotes\nare text. copy: as tsv, with the backslash escapes of PostgreSQL's "
      "COPY\n"
      "and mysql --batch (default: as the file looks)");
  option("--prefix", call_.prefix, "TEXT", "Only keys that begin with this text");
  database("Only the entries of this database (default: all)");
  flag("--check", call_.only_check, "Only check the file; needs no cluster");
  flag("--dry-run", call_.is_dry_run, "Print the keys that would be created or overwritten, and change nothing")
      ->excludes("--check");
  flag("--partial", call_.is_partial, "Also take a filtered export, or a listing that has further pages");
  flag("--no-checksum", call_.no_checksum, "Also take an export that lacks its last line, or that was changed");
  flag("--restart-ttl", call_.restart_ttl,
       "Give each entry the TTL that it had left at the export\n"
       "(default: keep each expiry time, and skip expired entries)");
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

}  // namespace

CommandFunction parse_command_line(int argc, const char* const* argv, Invocation& call) {
  return ToolParser(call).parse(argc, argv);
}

}  // namespace dht_tool
