// StormWorkload: one use of the table that several clients of a storm share, with the checks of its answers.
// Implementations: StormCounters, StormLocks, StormSessions.
//
// Thread rule: `finish` is for the main thread, after all clients have stopped. Any thread may call the other methods.
#pragma once

#include <chrono>
#include <cstddef>
#include <initializer_list>
#include <map>
#include <mutex>
#include <random>
#include <string>
#include <string_view>
#include <vector>

#include "support/storm_exchange.h"
#include "support/whole_cluster.h"

namespace dht::integration {

/// The keys of all workloads begin with this text.
inline constexpr std::string_view kWorkloadPrefix = "workload-";

/// How much earlier than its ttl says an entry may end. The cluster times of two nodes differ by the delay of a
/// heartbeat. On a busy machine only the lease limits this delay.
inline constexpr std::chrono::milliseconds kClusterTimeSkew{1000};

/// What a client lends to a workload for one request.
struct WorkloadTurn {
  HttpClient& http;
  const StormClock& clock;
  std::mt19937_64& random;
};

/// A request that a workload has sent.
struct WorkloadRequest {
  const char* kind;
  std::string key;
  Exchange result;
};

struct WorkloadFindings {
  std::map<std::string, std::size_t> events = {};  ///< how often each event happened
  std::vector<std::string> violations = {};
};

class StormWorkload {
 public:
  virtual ~StormWorkload() = default;

  /// Sends one request.
  virtual WorkloadRequest step(const WorkloadTurn& turn) = 0;
  /// Runs the last checks. The cluster must be whole.
  virtual void finish(WholeCluster& cluster, const StormClock& clock) = 0;

  bool has_required_events() const;
  /// A required event that has not happened is a violation.
  WorkloadFindings findings() const;

 protected:
  /// `required`: the events without which the checks show nothing.
  explicit StormWorkload(std::initializer_list<const char*> required);

  void count(const char* event);
  void report(std::string violation);
  /// Reads the key until the node answers. Throws std::runtime_error if that takes too long.
  static testing::Operation read_at_end(TestNode& node, const std::string& key, const StormClock& clock);

 private:
  mutable std::mutex findings_mutex_;
  WorkloadFindings findings_;
};

}  // namespace dht::integration
