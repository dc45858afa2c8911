// ServerOptions: the settings of a dht::Server. parse_command_line: reads them from the flags of dhtd.
//
// Thread rule: plain values and functions.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/defaults.h>
#include <dht/discovery.h>
#include <dht/entry.h>
#include <dht/error.h>
#include <dht/log.h>

namespace dht {

enum class TlsMode : std::uint8_t { off, optional, required };

/// Each setting is a flag of dhtd with the same or a similar name. `dhtd --help` describes it, and error messages name
/// the flag.
struct ServerOptions {
  std::string name{};  ///< empty: the same as `advertise`
  std::string host = "localhost";
  std::uint16_t port = kDefaultPort;  ///< zero: a free port, which `Server::address` tells
  std::string advertise{};            ///< empty: host:port
  std::string join{};                 ///< addresses of the cluster's nodes; empty: the node founds a new cluster
  std::uint32_t expect = 0;
  std::string zone{};           ///< empty: the advertised host
  std::string allowed_hosts{};  ///< host names that clients may use besides those in the options above
  bool insecure = false;
  std::string tokens_file{};  ///< this path and the paths below are empty if not given
  std::string cluster_secret_file{};
  /// None: required if there is a certificate. Otherwise off, which must be chosen for tokens beyond loopback.
  std::optional<TlsMode> tls{};
  std::string tls_certificate_file{};
  std::string tls_key_file{};
  std::string tls_authority_file{};
  std::optional<std::uint16_t> redis_port{};
  std::optional<std::uint16_t> redis_cluster_port{};
  bool exec_needs_one_slot = false;  ///< --redis-exec one-slot
  std::optional<std::uint32_t> partitions{};
  std::optional<std::uint32_t> replicas{};
  std::optional<std::chrono::milliseconds> lease{};
  std::optional<WhenFull> when_full{};
  unsigned threads = 0;  ///< zero: as many as the process may use cores
  std::size_t max_key_bytes = kMaxKeyBytes;
  std::size_t max_value_bytes = kDefaultMaxValueBytes;
  std::size_t max_batch_bytes = kDefaultMaxBatchBytes;
  std::size_t max_request_memory_bytes = 0;  ///< zero: derived from `max_memory_bytes` and `max_value_bytes`
  std::uint64_t max_memory_bytes = 0;        ///< zero: no limit
  std::string data_dir{};                    ///< needs `ServerParts::open_data_dir`, as do the next two settings
  bool sync_answers = true;
  std::uint64_t cache_bytes = kDefaultCacheBytes;
  std::chrono::milliseconds return_patience = kDefaultReturnPatience;
  std::size_t max_connections = kDefaultMaxConnections;
  std::size_t max_in_flight = kDefaultMaxInFlight;
  std::chrono::microseconds max_batching_delay{250};  ///< zero: threads never pause to collect requests
  std::chrono::milliseconds idle_timeout = kDefaultIdleTimeout;
  std::chrono::milliseconds header_timeout = kDefaultHeaderTimeout;
  std::optional<std::chrono::milliseconds> stop_timeout{};  ///< none: a hand-over goes on while it makes progress
  std::uint64_t move_bytes_per_s = 0;                       ///< zero: the rate follows the load
  std::optional<std::chrono::microseconds> slow{};          ///< requests that take longer are logged

  // The settings below have no flag.

  /// The server's share of the process's file descriptors, for connections and the data directory. Zero: all that the
  /// process may open (ulimit -n). Set a share if the program itself, or a second server, needs many descriptors.
  std::size_t max_open_files = 0;
  LogSink log{};
  /// Called once, with the result of `Server::wait`, when a started server ends for any reason. The call comes before
  /// the server closes its storage, which can take long on a failed disk. The call also comes if a thread of the
  /// server hangs during a stop or an abort. Do not block, and do not destroy the server.
  std::function<void(const Status&)> on_end{};

  std::string advertise_redis_cluster{};  ///< a flag; empty: the advertised host, and `redis_cluster_port`
  bool keep_protocol = false;             ///< a flag, as are the next settings
  std::uint64_t watch_history_bytes = kDefaultWatchHistoryBytes;
  std::optional<std::uint32_t> min_copies{};
  bool refuse_after_leave = false;  ///< true: not even `GET /dht/leave` makes the node a table of its own
  std::vector<std::string> index_prefixes{};
  unsigned read_threads = 0;  ///< zero: twice `threads`, and at least kDefaultReadThreads
  bool logs_slow_keys = false;
  std::vector<std::string> audit_prefixes{};
  bool flush_needs_operate = false;  ///< --flush-role operate
  bool lua = false;
  std::string advertise_redis{};
  std::vector<std::string> sentinel_names{};
  std::uint32_t weight = kDefaultWeight;
  std::chrono::milliseconds scrub_interval = kDefaultScrubInterval;  ///< zero: no regular passes
  std::uint64_t scrub_bytes_per_s = kDefaultScrubBytesPerS;          ///< --scrub-rate
  SeedDiscovery discover_seeds{};                                    ///< for the names of `join`; it has no flag
  std::optional<std::uint16_t> sentinel_port{};
  std::string advertise_sentinel{};    ///< empty: the host that Sentinel names for this node, and `sentinel_port`
  bool full_collection_is_oom = true;  ///< false: --full-collection-error err
  /// --query-plus. None: a + is a blank, but is refused in the prefix of a deletion.
  std::optional<bool> query_plus_is_blank{};
  bool replace_damaged = false;
  std::uint64_t max_disk_bytes = 0;      ///< zero: the whole disk
  std::uint64_t write_buffer_bytes = 0;  ///< zero: 32 MiB
  std::string member_file{};             ///< see NodeOptions::member_file
  bool stop_waits_for_members = false;
  bool balance_bytes = true;    ///< false: --balance partitions
  bool read_at_backups = true;  ///< false: --read-at primary
  bool exec_by_slot = false;    ///< --redis-exec by-slot
};

/// Each audit line in `ServerOptions::log` begins with this text. dhtd writes these lines at any --log-level.
inline constexpr std::string_view kAuditLinePrefix = "audit: ";

enum class LogFormat : std::uint8_t { text, json };

struct FlagHelp {
  std::string names{};       ///< such as "-p,--port"
  std::string value_name{};  ///< such as "PORT"; empty if the flag takes no value
  std::string description{};
  std::string group{};  ///< the heading above the flag in --help
};

/// The parts of the text of --help.
struct CommandLineHelp {
  std::string description{};
  std::vector<FlagHelp> flags{};
  std::string footer{};
};

/// If `options` is empty, the program should print `out` and `err`, and end with `exit_code`.
struct ParsedCommandLine {
  std::optional<ServerOptions> options{};
  int exit_code = 0;
  std::string out{};                    ///< text for stdout: help or version
  std::string err{};                    ///< text for stderr: the error, and what to do
  std::vector<std::string> warnings{};  ///< for the program's log
  LogLevel log_level = LogLevel::info;  ///< for the program's log
  LogFormat log_format = LogFormat::text;
  std::optional<CommandLineHelp> manual{};  ///< set for --man, so that the program can print another form than `out`
  /// The `max_memory_bytes` with which a server in memory fits into the process's limits, if it is alone there. Zero
  /// with --data-dir or --max-memory.
  std::uint64_t fitting_memory_bytes = 0;
  /// The `write_buffer_bytes` that dhtd takes: 128 MiB if they fit into the process's memory and onto the disk, else
  /// 32 MiB. Zero without --data-dir, or with a size in --write-buffer.
  std::uint64_t fitting_write_buffer_bytes = 0;
};

/// Reads the flags of dhtd, then the variables DHTD_*, then the file of --config. The first source of a setting wins.
ParsedCommandLine parse_command_line(int argc, const char* const* argv);

/// Returns the value of an environment variable, or nullopt.
using Environment = std::function<std::optional<std::string>(const std::string& variable)>;

/// The same for a program that has flags of its own: `arguments` has neither those nor the name of the program. By
/// default the environment is that of the process.
ParsedCommandLine parse_command_line(const std::vector<std::string>& arguments, const Environment& environment = {});

/// Runs a command of dhtd that writes options or credentials, such as `make-cluster`, `add-host` or `make-token`.
/// `arguments` begins with the command's name. Prints the result or the error, and returns the exit code.
int run_make_command(std::span<const std::string> arguments);

}  // namespace dht
