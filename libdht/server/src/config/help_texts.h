// The parts of dhtd's help that describe no single option.
//
// Thread rule: constants.
#pragma once

namespace dhtd {

inline constexpr const char* kDescription =
    "dhtd: one node of a distributed hash table, used over HTTP or with a Redis client.\n"
    "\n"
    "Start a node, put a value and get it back:\n"
    "  dhtd --port 9876\n"
    "  curl -X PUT --data-binary 'a value' http://localhost:9876/kv/a-key\n"
    "  curl http://localhost:9876/kv/a-key\n"
    "\n"
    "Add a second node to the cluster, and list the members:\n"
    "  dhtd --port 9877 --join localhost:9876\n"
    "  curl http://localhost:9877/dht/peers\n"
    "\n"
    "For production, write safe options and credentials for three or more hosts:\n"
    "  dhtd make-cluster DIR HOST...\n"
    "\n"
    "Point a Redis client at --port of any node, as if the cluster were one Redis:\n"
    "  redis-cli -p 9876 SET a-key 'a value' EX 60\n"
    "Point a Redis Cluster client at --redis-cluster-port. There are hashes, sets, sorted sets, lists,\n"
    "streams and pub/sub. Most libraries for job queues and locks also need --lua.\n";

/// Fits a terminal of 80 by 24 characters.
inline constexpr const char* kShortHelp = R"(dhtd: one node of a distributed hash table, for HTTP and Redis clients.

  dhtd                                    start a node on localhost:9876
  dhtd --port 9877 --join localhost:9876  add a second node
  dhtd make-cluster DIR HOST...           prepare a cluster for production
  curl -X PUT -d hello localhost:9876/kv/greeting
  redis-cli -p 9876 GET greeting

Common options:
  --data-dir DIR      Store entries on disk (default: in memory only)
  --port PORT         Port for clients and members (default: 9876)
  --host HOST         Address to listen on (default: localhost)
  --join LIST         Seed addresses: HOST:PORT, separated by commas
  --name NAME         Name of this node (default: host:port)
  --replicas N        Copies of each entry (default: 2)
  --max-memory BYTES  Limit for the entries in memory, such as 4G
  --config FILE       Read options from this file
  --check             Check the options and credentials, and exit

'dhtd --help' lists all options and commands.
)";

inline constexpr const char* kFooter =
    "Every option can also be set by an environment variable: DHTD_ and the option's name in upper case\n"
    "(DHTD_MAX_VALUE_BYTES=2000000). The file of --config has one option per line (max-value-bytes = 2000000);\n"
    "a # at the beginning of a line or after a blank begins a comment.\n"
    "The command line overrides the environment, and the environment overrides the file.\n"
    "Sizes may have a unit (512M, 1.5GB, 1Gi: always powers of 1024), and so may times (500ms, 60s, 1h).\n"
    "\n"
    "SIGTERM, SIGINT and SIGQUIT drain the node, then end the process. A second signal ends it at once. A node in\n"
    "memory hands its entries over and leaves the cluster. With --data-dir the node stays a member and keeps its\n"
    "data, and the backup replicas take over.\n"
    "SIGHUP, SIGUSR1 and SIGUSR2 reload nothing: restart to apply changed options.\n"
    "Exit codes: 0 clean stop, 1 could not start, 2 wrong usage, 3 the hand-over was not completed,\n"
    "4 the disk failed or is full, or the data directory must not be used.\n"
    "\n"
    "Without --tokens and --cluster-secret-file a node serves only clients and members on its own machine.\n"
    "Changed token, secret and certificate files take effect within a second. These commands write them:\n";

}  // namespace dhtd
