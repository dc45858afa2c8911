#include "config/flag_table.h"

#include <map>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/cluster_map.h>
#include <dht/node.h>
#include <dht/partitioner.h>
#include <dht/types.h>
#include <dht/units.h>

#include "base/split.h"
#include "config/flag_checks.h"
#include "config/help_texts.h"
#include "config/option_checks.h"
#include "config/site/command_names.h"
#include "config/site/make_commands.h"

namespace dhtd {
namespace {

constexpr std::chrono::seconds kSecond{1};

/// Accepts a number from `least` to `most`. The check has no description, because the help texts name the range.
template <typename Number, typename Most>
CLI::Validator in_range(Number least, Most most) {
  return CLI::Range(static_cast<Most>(least), most).description("");
}

class FlagTable {
 public:
  FlagTable(CLI::App& app, FlagValues& flags, OptionValues& values) : app_(app), flags_(flags), values_(values) {}
  void add_all();

 private:
  void add_identity();
  void add_cluster();
  void add_security();
  void add_http();
  void add_redis();
  void add_storage();
  void add_limits();
  void add_log();
  /// The options that are added from now on stand below this heading in --help.
  void begin_group(const std::string& heading) { app_.option_defaults()->group(heading); }
  CLI::Option* with_type(CLI::Option* option, const std::string& type) {
    const auto normalize = [&values = values_, option, type](std::string& text) {
      return values.normalize(option->get_name(), type, text);
    };
    option->type_name(type)->transform(CLI::Validator(normalize, ""));
    if (type == "PORT") option->check(in_range(0, 65535));
    return type == "HOST:PORT" ? option->check(check_advertised) : option;
  }
  /// `description` has a {} for each of `defaults`.
  template <typename Value, typename... Defaults>
  CLI::Option* add(const std::string& names, Value& value, const std::string& type, std::string_view description,
                   const Defaults&... defaults) {
    return with_type(app_.add_option(names, value, fmt::format(fmt::runtime(description), defaults...)), type);
  }
  CLI::Option* add_seconds(const char* name, auto& time, std::string_view description, const auto&... defaults) {
    const auto set = [&time](double seconds) {
      time = std::chrono::round<std::chrono::milliseconds>(std::chrono::duration<double>(seconds));
    };
    const std::string text = fmt::format(fmt::runtime(description), defaults...);
    return with_type(app_.add_option_function<double>(name, set, text), "SECONDS");
  }
  template <typename Value>
  void add_choice(const char* name, Value& value, const char* type, std::vector<std::pair<std::string, Value>> choices,
                  const char* description) {
    const auto set = [&value, by_word = std::map(choices.begin(), choices.end())](const std::string& word) {
      value = by_word.at(word);
    };
    with_type(app_.add_option_function<std::string>(name, set, description), type)
        ->check(CLI::IsMember(std::move(choices)).description(""));
  }
  /// Adds a list with commas. The option may be repeated.
  CLI::Option* add_list(const char* name, std::vector<std::string>& list, const char* description) {
    const auto set = [&list](const std::string& text) {
      if (!text.empty()) list = dht::base::split_at_commas(text);
      if (text.ends_with(',')) list.pop_back();
    };
    return with_type(app_.add_option_function<std::string>(name, set, description), "LIST")->join(',');
  }

  CLI::App& app_;
  FlagValues& flags_;
  dht::ServerOptions& options_ = flags_.options;  ///< has the default values while the help texts are made
  OptionValues& values_;
};

void FlagTable::add_all() {
  app_.footer(std::string(kFooter) + kMakeCommandsUsage);
  app_.set_help_flag("-h,--help", "Print this help and exit; -h prints only the common options");
  app_.set_version_flag("--version", std::string("dhtd ") + DHTD_VERSION, "Print the version and exit");
  const auto ask_for_manual = [&flags = flags_] {
    flags.wants_manual = true;
    throw CLI::CallForHelp();
  };
  app_.add_flag_callback("--man", ask_for_manual, "Print the manual page and exit")->configurable(false);
  app_.add_flag("--check", flags_.only_checks, "Check the options and credentials, change nothing, and exit")
      ->configurable(false);
  app_.option_defaults()->multi_option_policy(CLI::MultiOptionPolicy::TakeLast);
  add("--config", flags_.config, "FILE", "Read options from this file");
  add_identity();
  add_cluster();
  add_security();
  add_http();
  add_redis();
  add_storage();
  add_limits();
  add_log();
}

void FlagTable::add_identity() {
  begin_group("This node");
  add("-n,--name", options_.name, "NAME", "Name of this node, unique in its cluster (default: host:port)")
      ->check(check_name);
  add("-k,--host", options_.host, "HOST", "Listen on every address that HOST resolves to (default: {})", options_.host);
  add("-p,--port", options_.port, "PORT", "Port for clients and members; 0: any free port (default: {})",
      options_.port);
  add("--advertise", options_.advertise, "HOST:PORT",
      "Address at which other members reach this node. Needed in containers,\n"
      "behind NAT and with a wildcard as --host (default: host:port)");
  add("--zone", options_.zone, "NAME",
      "Failure domain of this node: its machine, rack or data centre. Copies\n"
      "and voters are spread over the zones (default: the advertised host)")
      ->check(check_name);
  add("--weight", options_.weight, "N",
      "This node's share of the data, in proportion to the weights of the other\n"
      "members: 1 to {} (default: {})",
      dht::kMostWeight, options_.weight)
      ->check(in_range(1, dht::kMostWeight));
  add("--threads", options_.threads, "N",
      "Threads that serve requests (default: one for each core that the CPU\n"
      "affinity and the quota of the control group allow)")
      ->check(in_range(0u, dht::kMostThreads));
}

void FlagTable::add_cluster() {
  begin_group("Cluster");
  add("--join", options_.join, "LIST",
      "Seed addresses: HOST:PORT, separated by commas. A name may have several\n"
      "addresses. Give all nodes the same list. A node refuses clients until it\n"
      "has joined or bootstrapped a cluster (default: bootstrap alone)")
      ->check(check_peers)
      ->join(',');
  add("--expect", options_.expect, "N",
      "With --join: the least number of nodes that bootstrap a cluster. Needed\n"
      "if --join has only one name. Set it to the number of all nodes\n"
      "(default: most seeds, if the others prove that they have no table)")
      ->check(in_range(1u, 10'000));
  add("--member-file", options_.member_file, "FILE",
      "Where a member remembers the others, so that it serves no empty table after\n"
      "a restart; or none (default: a file in ~/.local/state/dhtd)");
  add("--partitions", options_.partitions, "N",
      "Number of partitions: a power of two up to 16384, fixed at bootstrap\n"
      "(default: that of the joined cluster, else 8 for each node of --expect or\n"
      "--join, rounded up, and at least {})",
      dht::default_partition_count(1))
      ->check(check_partitions);
  add("--replicas", options_.replicas, "N",
      "Copies of each entry, each on another member: 1 to 7. After the bootstrap,\n"
      "'dht set-copies' changes it\n"
      "(default: that of the joined cluster, else {}, or {} with --when-full\n"
      "evict, and at least --min-copies + 1)",
      dht::kDefaultReplicas, dht::kDefaultCacheReplicas)
      ->check(check_replicas);
  add("--min-copies", options_.min_copies, "N",
      "Serve no key that has fewer copies: 1, or less than --replicas. After the\n"
      "bootstrap, 'dht set-copies' changes it\n"
      "(default: that of the joined cluster, else automatic: 2 once three members\n"
      "have all copies, and 1 after a leave or forget that leaves fewer running)")
      ->check(check_replicas);
  app_.add_flag("--refuse-after-leave", options_.refuse_after_leave,
                "Refuse clients after GET /dht/leave, as after any other leave, and keep no\n"
                "entries (default: the node is then a table of its own under /db)");
  add("--lease", flags_.lease_ms, "MS",
      "Milliseconds without contact until a member refuses requests and is\n"
      "marked down: 10 to 60000, fixed at bootstrap\n"
      "(default: {}, or the setting of the joined cluster)",
      dht::ClusterSettings().lease_ms)
      ->check(check_lease);
  app_.add_flag("--keep-protocol", options_.keep_protocol,
                "Keep the way back to the previous release: while this node is a member,\n"
                "the cluster does not raise its protocol version, neither on request\n"
                "nor a day after an upgrade. A new cluster begins with version 6");
  add_seconds("--stop-timeout", options_.stop_timeout,
              "Time limit for the hand-over after SIGTERM (default: none while it makes\n"
              "progress, and 60 s without progress)")
      ->check(check_seconds);
  app_.add_flag("--stop-waits-for-members", options_.stop_waits_for_members,
                "With --data-dir: after SIGTERM, keep serving while the cluster needs this\n"
                "node because other members are down, unless all others stop, too");
  add("--move-rate", options_.move_bytes_per_s, "BYTES",
      "Fixed rate for rebalancing and repair, in bytes that this node sends per\n"
      "second: 16K or more (default: 0, full speed under light load, and\n"
      "throttled under heavy load)")
      ->check(check_move_rate);
  add_choice("--balance", options_.balance_bytes, "WHAT", {{"bytes", true}, {"partitions", false}},
             "What the leader keeps even among the members: bytes, or only the numbers\nof partitions. Give all nodes "
             "the same (default: bytes)");
  add_choice(
      "--read-at", options_.read_at_backups, "COPY", {{"any", true}, {"primary", false}},
      "Which copy may answer a read: any, or only the primary. Reads are\nlinearizable with both (default: any)");
}

void FlagTable::add_security() {
  begin_group("Security");
  add("--tokens", options_.tokens_file, "FILE",
      "Require a token from this file of every client, also of local ones\n"
      "(default: no tokens, and only local clients are served)")
      ->check(check_file_name);
  add_choice("--flush-role", options_.flush_needs_operate, "ROLE", {{"write", false}, {"operate", true}},
             "The role that FLUSHALL, FLUSHDB and deleting a prefix need: write or\noperate. Give all nodes the same "
             "(default: write)");
  add("--cluster-secret-file", options_.cluster_secret_file, "FILE",
      "File with one or two secrets. Other nodes must know one of them\n"
      "(default: no secret, and only nodes on this machine may connect)")
      ->check(check_file_name);
  app_.add_flag(
      "--insecure", options_.insecure,
      "Without --tokens, let every client do everything. Without\n--cluster-secret-file, let every node join");
  add_choice(
      "--tls", options_.tls, "MODE",
      {{"off", dht::TlsMode::off}, {"optional", dht::TlsMode::optional}, {"required", dht::TlsMode::required}},
      "off, optional or required: for clients and nodes, on all ports\n(default: required with --tls-certificate, "
      "otherwise off. With --tokens\nbeyond loopback, off must be given)");
  add("--tls-certificate", options_.tls_certificate_file, "FILE",
      "This node's certificate chain, as PEM. It must be valid for the host of\n"
      "--advertise, and for this node's host in --join")
      ->check(check_file_name);
  add("--tls-key", options_.tls_key_file, "FILE", "The certificate's private key, as PEM without a passphrase")
      ->check(check_file_name);
  add("--tls-authority", options_.tls_authority_file, "FILE",
      "CA certificates that verify other nodes, as PEM\n(default: the system's trust store)")
      ->check(check_file_name);
}

void FlagTable::add_http() {
  begin_group("HTTP clients");
  add("--allowed-hosts", options_.allowed_hosts, "LIST",
      "Host names by which browsers and local clients may address this node,\n"
      "besides localhost, IP addresses, the machine's name and the names in\n"
      "--name, --host, --advertise and --join. Separated by commas. *.NAME:\n"
      "all names below NAME. *: every name")
      ->check(check_hosts)
      ->join(',');
  add_choice("--query-plus", options_.query_plus_is_blank, "MODE", {{"plus", false}, {"blank", true}},
             "What + means in the query of a URL: plus or blank. Give all nodes the same\n"
             "(default: blank, but it is refused in the prefix of a deletion)");
  add_seconds("--idle-timeout", options_.idle_timeout, "Time until an idle HTTP connection is closed (default: {})",
              options_.idle_timeout / kSecond)
      ->check(check_seconds);
  add_seconds("--header-timeout", options_.header_timeout,
              "Time limit for receiving the headers of a request (default: {})", options_.header_timeout / kSecond)
      ->check(check_seconds);
}

void FlagTable::add_redis() {
  begin_group("Redis clients");
  add("--redis-port", options_.redis_port, "PORT",
      "An extra port only for Redis clients, such as 6379. Unlike --port, it\n"
      "also accepts inline commands (default: none)");
  add("--redis-cluster-port", options_.redis_cluster_port, "PORT",
      "A port for Redis Cluster clients. Give every node one (default: none)");
  add("--advertise-redis-cluster", options_.advertise_redis_cluster, "HOST:PORT",
      "Address at which clients reach --redis-cluster-port. Needed behind port\n"
      "maps (default: the host of --advertise, and --redis-cluster-port)");
  add("--sentinel-port", options_.sentinel_port, "PORT",
      "A port for Sentinel clients, such as 26379. Give every node one\n(default: none)");
  add("--advertise-sentinel", options_.advertise_sentinel, "HOST:PORT",
      "Address at which clients reach --sentinel-port. Needed behind port maps\n"
      "(default: the host of --advertise-redis, and --sentinel-port)");
  add("--advertise-redis", options_.advertise_redis, "HOST:PORT",
      "Address of this node that Sentinel clients are given (default: --advertise)");
  add_list("--sentinel-names", options_.sentinel_names,
           "Names of masters, with commas, for Sentinel clients that ask for a list,\n"
           "as redis-py does. Other clients may use any name (default: mymaster)");
  app_.add_flag("--lua", options_.lua, "Let clients run Lua scripts. Give it to all nodes");
  const auto set_exec_mode = [&options = options_](const std::string& mode) {
    options.exec_by_slot = mode == "by-slot";
    options.exec_needs_one_slot = mode == "one-slot";
  };
  with_type(
      app_.add_option_function<std::string>("--redis-exec", set_exec_mode,
                                            "What EXEC does with keys of several hash slots. atomic: one transaction.\n"
                                            "by-slot: one for each slot, also for MSET, DEL and MGET; faster, but not\n"
                                            "atomic. one-slot: refuse, also scripts and RENAME (default: atomic)"),
      "MODE")
      ->check(CLI::IsMember({"atomic", "by-slot", "one-slot"}).description(""));
  add_choice(
      "--full-collection-error", options_.full_collection_is_oom, "WORD", {{"err", false}, {"oom", true}},
      "First word of the Redis error for a full hash, set or sorted set: err or\noom. phpredis throws only for oom. "
      "Give it to all nodes (default: oom)");
}

void FlagTable::add_storage() {
  begin_group("Storage on disk");
  add("--data-dir", options_.data_dir, "DIR",
      "Store entries in this directory, so that they survive a restart. It is\n"
      "created if it is missing. In --config, a relative path begins at that\n"
      "file. An eighth of the disk, at most four write buffers, is reserved in\n"
      "case the disk fills up (default: in memory only)")
      ->check([](const std::string& text) { return text.empty() ? "the name of the directory is empty" : ""; });
  add_choice("--sync", options_.sync_answers, "WHEN", {{"always", true}, {"none", false}},
             "always: acknowledge a write after fsync. none: do not wait; the last\n"
             "writes are lost if the machine fails, but not if only the process does\n"
             "(default: always)");
  add("--cache", options_.cache_bytes, "BYTES", "Cache for entries read from disk (default: {}M)",
      options_.cache_bytes >> 20);
  add("--read-threads", options_.read_threads, "N",
      "With --data-dir: threads for reads that miss the cache (default: twice\n"
      "--threads, and at least {}; maximum: {})",
      dht::kDefaultReadThreads, dht::kMostThreads)
      ->check(in_range(1U, dht::kMostThreads));
  add("--write-buffer", options_.write_buffer_bytes, "BYTES",
      "With --data-dir: the size of each of three write buffers, from 32M to\n"
      "256M. Larger ones save disk writes from some GB on (default, or 0: dhtd\n"
      "takes 128M if its memory and free disk space allow that, else 32M)");
  add("--max-disk", options_.max_disk_bytes, "BYTES",
      "With --data-dir: the most that the directory may take, for a quota that\n"
      "df does not show; at least 64M (default: 0, the whole disk)");
  app_.add_flag("--replace-damaged", options_.replace_damaged,
                "With --data-dir and --join: set damaged files aside and join again when\n"
                "the other copies are verified, at most once a week");
  add_seconds("--return-patience", options_.return_patience,
              "With --data-dir: how long a member may be down before other members\n"
              "take over its copies and its vote (default: {})",
              options_.return_patience / kSecond)
      ->check(check_seconds);
  add_seconds("--scrub-interval", options_.scrub_interval,
              "With --data-dir: the time between two passes of the scrub, which reads\n"
              "all files and compares the copies. 0: no regular passes (default: {}d)",
              options_.scrub_interval / std::chrono::days(1))
      ->check(check_scrub_interval);
  add("--scrub-rate", options_.scrub_bytes_per_s, "BYTES",
      "The most bytes that the scrub reads per second: 16K or more. 'dht verify'\n"
      "reads up to 16 times as fast (default: {}M)",
      options_.scrub_bytes_per_s >> 20)
      ->check(check_scrub_rate);
}

void FlagTable::add_limits() {
  begin_group("Memory and limits");
  add("--max-key-bytes", options_.max_key_bytes, "BYTES", "Largest key (default and maximum: {})",
      options_.max_key_bytes)
      ->check(in_range(1, dht::kMaxKeyBytes));
  add("--max-value-bytes", options_.max_value_bytes, "BYTES", "Largest value (default: {}, maximum: {})",
      options_.max_value_bytes, dht::kMaxValueBytes)
      ->check(in_range(1, dht::kMaxValueBytes));
  add("--max-batch-bytes", options_.max_batch_bytes, "BYTES",
      "Largest body of POST /batch, and largest command, transaction or unread\n"
      "pipeline of a Redis client (default: {}M)",
      options_.max_batch_bytes >> 20);
  add("--max-memory", options_.max_memory_bytes, "BYTES",
      "Memory for entries on this node. Near the limit\n"
      "--when-full applies; a tenth is reserved for repair and rebalancing.\n"
      "Not with --data-dir. 0: no limit (default: what fits into the memory of\n"
      "the control group, ulimit -d or -v, or the machine)");
  add("--max-request-memory", options_.max_request_memory_bytes, "BYTES",
      "Memory for requests and responses in flight. Beyond a connection's fair\n"
      "share, large ones are refused with 503 (default: {}M or a tenth of\n"
      "--max-memory, whichever is less; at least {}M and 16 largest values)",
      dht::kDefaultRequestMemoryBytes >> 20, (dht::kDefaultRequestMemoryBytes >> 20) / 8)
      ->check([](const std::string& text) {
        return dht::parse_count(text) < kLeastRequestMemoryBytes ? "it must be at least 1M" : "";
      });
  add("--watch-history", options_.watch_history_bytes, "BYTES",
      "Memory for the recent changes of watched prefixes, from which watches\n"
      "resume (default: {}M; at most a tenth of --max-memory)",
      options_.watch_history_bytes >> 20);
  add_list("--index-prefix", options_.index_prefixes,
           "Index the keys with these prefixes in memory, so that their listings and\n"
           "watches read no other entries. For few keys beside many. Separated by\n"
           "commas, at most 16; give all nodes the same");
  add_choice("--when-full", options_.when_full, "WHAT",
             {{"refuse", dht::WhenFull::refuse}, {"evict", dht::WhenFull::evict}},
             "What members do at --max-memory, fixed at bootstrap. refuse: refuse puts\n"
             "(507). evict: evict entries not used recently, also locks; not with\n"
             "--data-dir (default: refuse, or the setting of the joined cluster)");
  add("--max-connections", options_.max_connections, "N",
      "Most client connections; fewer if the open-file limit is low. At the\n"
      "limit, a new connection closes the longest idle one (default: {})",
      options_.max_connections)
      ->check(in_range(1, kMostConnections));
  add("--max-in-flight", options_.max_in_flight, "N", "Most requests in flight on one connection (default: {})",
      options_.max_in_flight)
      ->check(in_range(1, kMostInFlight));
  add("--max-batching-delay", flags_.batching_delay_us, "MICROS",
      "Microseconds for which a thread with many busy connections may collect\n"
      "requests, to save CPU time. 0: never (default: {}, maximum: {})",
      options_.max_batching_delay.count(), kLongestBatchingDelay.count())
      ->check(in_range(0, kLongestBatchingDelay.count()));
}

void FlagTable::add_log() {
  begin_group("Log");
  add("--slow", flags_.slow, "TIME", "Log requests that take longer, such as 100ms (default: none)")->check(check_time);
  app_.add_flag("--log-slow-keys", options_.logs_slow_keys,
                "With --slow, also log the key. Keys can be secrets, such as session ids");
  add_list("--audit-prefix", options_.audit_prefixes,
           "Log each write and delete of a key with one of these prefixes, with key,\n"
           "token, address and result. Separated by commas; give all nodes the same")
      ->check(check_audit_prefix);
  add_choice("--log-level", flags_.log_level, "LEVEL",
             {{"debug", dht::LogLevel::debug},
              {"info", dht::LogLevel::info},
              {"warning", dht::LogLevel::warning},
              {"error", dht::LogLevel::error}},
             "Lowest level on stderr: debug, info, warning, error (default: info)");
  add_choice("--log-format", flags_.log_format, "FORMAT",
             {{"text", dht::LogFormat::text}, {"json", dht::LogFormat::json}},
             "Format of the log: text or json (default: text)");
}

}  // namespace

void add_flags(CLI::App& app, FlagValues& flags, OptionValues& values) { FlagTable(app, flags, values).add_all(); }

}  // namespace dhtd
