// TwinSite: the machines of a twin run. The first ones are the *originals*, a cluster on disks. The others start with
// copies of their directories, or empty. Like systemd, the site restarts a process that asks for it.
//
// Thread rule: that of the timeline.
#pragma once

#include <chrono>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include <dht/testing/cluster.h>
#include <dht/testing/simulation.h>

#include "../dice.h"
#include "../storage_watch.h"
#include "../trace.h"

namespace dht::testing::simulation {

class TwinSite {
 public:
  using Places = std::vector<std::size_t>;
  static constexpr std::chrono::milliseconds kLease{1000};

  TwinSite(const SimulationOptions& options, Dice& dice, TreeCoverage& coverage);

  Cluster& cluster() noexcept { return cluster_; }
  const Trace& trace() const noexcept { return trace_; }
  const StorageWatch& storage_watch() const noexcept { return storage_watch_; }
  const Places& originals() const noexcept { return originals_; }
  Places all() const;
  bool is_original(const Address& address) const;
  bool is_ready(std::size_t place);
  /// The places whose process has refused its directory.
  const std::set<std::size_t>& refused() const noexcept { return refused_; }

  /// Adds a machine without a process, and with an empty disk.
  std::size_t add();
  void copy(std::size_t from, std::size_t to);
  /// For the next process.
  void set_seeds(std::size_t place, const Places& seeds, bool as_one_name = false);
  /// For the running process and the next ones.
  void set_wall_clock(std::size_t place, std::chrono::milliseconds ahead);

  /// Starts or resumes the process, unless it runs.
  void start(std::size_t place);
  void crash(std::size_t place);
  /// Crashes the process, pauses it, or cuts it off.
  void silence(std::size_t place);
  void cut(std::size_t a, std::size_t b);
  void heal();
  /// Ends the processes that have failed. Call it often, while time stands still.
  void supervise();

 private:
  struct Machine {
    std::string name{};
    std::string seeds{};
    std::chrono::milliseconds wall_ahead{0};
  };

  ClusterOptions draw_options(const SimulationOptions& options);

  Dice& dice_;
  std::map<std::size_t, Machine> machines_;
  std::set<std::size_t> failed_;
  std::set<std::size_t> refused_;
  StorageWatch storage_watch_;
  Cluster cluster_;
  const Trace trace_;
  const Places originals_ = all();
};

}  // namespace dht::testing::simulation
