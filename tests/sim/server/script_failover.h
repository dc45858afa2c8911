// ScriptFailover: in a cluster at rest, clients of other nodes send scripts to one primary, until the primary crashes.
// Each script must get its true reply, if a plain write shows that the failover has ended well within the deadline.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "client.h"

namespace sim::server {

class ScriptFailover {
 public:
  ScriptFailover(Fleet& fleet, Observations& seen, std::uint64_t seed);

  /// Does nothing if the cluster could not replace the primary.
  void start();
  bool is_idle() const;
  /// Reads the callers' counters. The cluster must be at rest again.
  void check_counters();
  void disconnect();

 private:
  /// Its script counts in a key of its own, so a reply tells how often the scripts before it were applied.
  struct Caller {
    Client& client;
    Client& probe;  ///< at the same node
    std::string counter;
    std::int64_t acknowledged = 0;
    Instant sent_at{};
    Item failure{};  ///< of its last script
    Fate last_fate = Fate::applied;
    bool is_failover_in_time = false;
  };

  void call(Caller& caller);
  void crash(std::size_t primary);
  void judge(const Caller& caller);
  Instant now() const { return fleet_.cluster().timeline().now(); }

  Fleet& fleet_;
  Observations& seen_;
  Dice dice_;
  std::string key_;
  std::deque<Client> clients_;
  std::deque<Caller> callers_;
  bool is_calling_ = false;
  PlannedTasks planned_;
};

}  // namespace sim::server
