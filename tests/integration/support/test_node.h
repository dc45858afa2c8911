// TestNode: one dhtd process under test. start_cluster: starts several as members of one cluster.
//
// The environment variable DHTD names the program. Nodes listen on free ports of 127.0.0.1. Each process logs to a file
// of its own under DHT_TEST_LOGS (default: a folder under the system's temporary one).
//
// Thread rule: nodes are started and stopped by the test's main thread. Only this thread may use the HTTP calls of a
// node; other threads make clients of their own.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "support/http_client.h"
#include "support/process.h"

namespace dht::integration {

struct NodeSetup {
  std::string name;
  std::uint16_t port = 0;  ///< 0 takes a free one
  std::vector<std::string> arguments = {};
  std::vector<std::string> launcher = {};  ///< a program such as `env` that runs the command line after it
};

/// One member, as `GET /dht/status` shows it.
struct MemberView {
  std::string name;
  std::string id;
  std::string state;
  bool lease = false;
  std::size_t primary = 0;
  std::size_t backup = 0;
  std::size_t only_copy = 0;  ///< partitions of which no other member has a copy
  std::size_t entries = 0;
};
/// What a node says of its cluster in `GET /dht/status`.
struct ClusterView {
  std::string id;  ///< id of the node that was asked
  std::uint64_t revision = 0;
  std::string leader;
  std::vector<std::string> voters;
  bool ready = false;
  std::size_t partitions = 0;
  std::size_t healthy = 0;
  std::size_t under_replicated = 0;
  std::size_t unserved = 0;
  std::size_t moving = 0;
  std::vector<MemberView> members = {};

  /// The member of that name in that state, or null.
  const MemberView* find(std::string_view name, std::string_view state) const;
};

/// Sends `GET /dht/status` over this connection. Throws std::runtime_error if the answer has another status than 200.
ClusterView view_of(HttpClient& http);

class TestNode {
 public:
  /// Starts the process; it listens some time later, see `await_listening`.
  static TestNode spawn(NodeSetup setup);
  /// Starts the process and waits until it listens. Throws std::runtime_error, with its log, if it does not.
  explicit TestNode(NodeSetup setup);
  /// Kills the process. Fails the running test if the process had ended by itself, or if its log shows a report of a
  /// sanitizer or a broken assertion.
  ~TestNode();
  TestNode(TestNode&&) = default;
  TestNode& operator=(TestNode&&) = delete;

  void await_listening();

  const std::string& name() const { return name_; }
  const Endpoint& endpoint() const { return endpoint_; }
  /// "name:host:port", as a join list takes it.
  std::string peer() const { return name_ + ":" + to_string(endpoint_); }
  Process& process() { return process_; }
  const Process& process() const { return process_; }
  std::string log() const;
  /// A connection that is kept open from call to call.
  HttpClient& http() { return *http_; }
  HttpClient new_client(std::chrono::milliseconds patience = kPatience) const {
    return HttpClient(endpoint_, patience);
  }

  /// These functions throw std::runtime_error if the answer has another status than 200.
  std::string get(std::string_view key);
  void put(std::string_view key, std::string_view value);
  void erase(std::string_view key);
  std::vector<std::string> keys();  ///< sorted; the node lists them in no order
  std::vector<std::string> peers();
  ClusterView view();
  void join(const TestNode& member);
  void leave();
  /// Leaves by `GET /dht/leave`, after which the node is a table of its own under `/db`.
  void leave_with_table();
  /// Kills the process (SIGKILL), as a crash would.
  void crash();
  /// Starts a new process with the same name, address and arguments. The old one must have ended.
  void restart();
  /// Starts a process with this setup instead of the old one, which must have ended. Does not wait until it listens.
  void start_as(NodeSetup setup);
  /// Whether the node is ready for clients (`GET /readyz`).
  bool is_ready();
  /// Call this before the test makes the process end. Otherwise the end of the process fails the test.
  void expect_end() { end_expected_ = true; }
  /// Sends SIGTERM and returns the exit code; empty if the process has not ended in time.
  std::optional<int> terminate(std::chrono::milliseconds patience = kPatience);

 private:
  struct Spawn {};
  TestNode(NodeSetup setup, Spawn);

  void check_log() const;

  NodeSetup setup_;
  std::string name_;
  std::string log_file_;
  Process process_;
  Endpoint endpoint_;
  std::unique_ptr<HttpClient> http_;
  bool end_expected_ = false;
};

/// The whole answer to `GET /dht/status`. Throws as `view_of` does.
nlohmann::json status_of(TestNode& node);

using Entries = std::map<std::string, std::string>;

/// Nodes of one cluster, in the order in which they joined.
using Nodes = std::vector<TestNode>;

/// Starts nodes "<prefix>0", "<prefix>1"... that each stand alone.
Nodes start_nodes(std::size_t count, std::string_view prefix = "n", const std::vector<std::string>& arguments = {});
/// The same, all joined to the first.
Nodes start_cluster(std::size_t count, std::string_view prefix = "n", const std::vector<std::string>& arguments = {});

void put_all(TestNode& node, const Entries& entries);
/// The values that the node returns for these keys, in the same order. The requests are pipelined.
std::vector<std::string> get_all(TestNode& node, const std::vector<std::string>& keys);
/// Entries with the keys "<prefix>0", "<prefix>1"... Each value names its key.
Entries make_entries(std::string_view prefix, std::size_t count);

/// Empty if the node returns the right value for every key; otherwise a sentence about the first wrong one.
std::string difference(TestNode& node, const Entries& expected);
/// Empty if the listings of all nodes together have every key exactly once, and no other; otherwise a sentence.
std::string listing_difference(Nodes& nodes, const Entries& expected);
/// True if each node lists exactly these members, itself first.
bool all_list_all(Nodes& nodes);
/// True if each node says that the partitions are spread evenly over exactly these members and none is moving. A node
/// that was started with `--join` serves clients long before that.
bool all_settled(Nodes& nodes);

/// True if tests may check times: in a release build without sanitizers.
bool timed_build();

}  // namespace dht::integration
