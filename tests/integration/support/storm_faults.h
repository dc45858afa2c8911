// StormFaults: injects random faults, one at a time. Each is healed before the next one begins.
//
// Thread rule: the main thread.
#pragma once

#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "support/interrupt.h"
#include "support/whole_cluster.h"

namespace dht::integration {

class StormFaults {
 public:
  enum class Kind : std::uint8_t {
    crash,
    crash_of_leader,
    crash_of_all,  ///< only with disks
    short_pause,
    long_pause,
    leave,
    cut_one_way,
    cut_both_ways,
    isolation,
  };

  /// `cluster` outlives it. The faults in `first` come first, except those that are not possible in this cluster.
  StormFaults(WholeCluster& cluster, std::uint64_t seed, const std::vector<Kind>& first);

  /// Injects one fault and waits until the cluster is whole again. Each kind comes once before any comes again. Returns
  /// an empty string, or a description of the cluster if it does not become whole.
  std::string next();
  bool has_first_faults_left() const { return !first_.empty(); }
  const std::map<std::string, std::size_t>& counts() const { return counts_; }
  /// The number of members that were forgotten: crashed processes that were still listed as down when all nodes were
  /// back.
  std::size_t forgotten() const { return forgotten_; }
  /// The longest time from the end of a fault until the cluster was whole, in seconds.
  double slowest_healing() const { return slowest_healing_; }

 private:
  std::vector<Kind> possible_kinds() const;
  Kind draw();
  void carry_out(Kind kind);
  /// How long the cluster map must not change before this kind of fault is known to be over.
  static SteadyClock::duration calm_after(Kind kind);
  void crash(std::size_t victim);
  void crash_all();
  void pause(std::size_t victim, double seconds);
  void leave(std::size_t victim);
  void cut(bool both_ways);
  void isolate(std::size_t victim);
  void note(const std::string& kind, const std::string& what);

  std::size_t draw_node() { return random_() % cluster_.size(); }
  std::size_t draw_other(std::size_t node) { return (node + 1 + random_() % (cluster_.size() - 1)) % cluster_.size(); }
  double draw_seconds(double least, double most) { return std::uniform_real_distribution<>(least, most)(random_); }
  std::string who(std::size_t node);

  WholeCluster& cluster_;
  std::mt19937_64 random_;
  std::vector<Kind> first_;  ///< the next fault is at the back
  std::vector<Kind> to_come_;
  std::size_t leader_ = 0;  ///< the leader before the present fault
  std::map<std::string, std::size_t> counts_;
  std::size_t forgotten_ = 0;
  double slowest_healing_ = 0;
};

/// The time of day, as in the nodes' logs.
std::string time_of_day();

}  // namespace dht::integration
