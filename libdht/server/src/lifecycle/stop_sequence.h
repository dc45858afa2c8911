// StopSequence: ends a server cleanly, as dhtd does after SIGTERM. First `/readyz` fails and the node leaves
// its cluster. Then the server closes its connections, and ends. Until then it sends requests on to other members, so
// no request fails. If the hand-over makes no progress for a minute, or exceeds a given time-out, it ends with an error
// that says what lacks a copy.
//
// A node with a data directory stays a member, because it will be started again. It hands over only partitions of which
// other members have a copy, and waits for the minimum of copies. If no other member can take over, the server ends
// without a hand-over. So does the last running node of a cluster in memory, unless a time-out is given.
//
// Thread rule: used on the scheduler; `cut_short` from any thread. The object must outlive the handlers given to
// `admin` and the tasks given to the scheduler.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include <dht/log.h>
#include <dht/scheduler.h>

#include "admin/cluster_admin.h"
#include "admin/service_state.h"
#include "lifecycle/hand_over_progress.h"

namespace dhtd {

class StopSequence {
 public:
  /// The references must outlive this object.
  struct Parts {
    ClusterAdmin& admin;
    dht::Scheduler& scheduler;
    SharedServiceState& state;
    dht::LogSink log;
    std::function<void()> finish_connections;  ///< closes each connection after its last answer
    std::function<bool()> connections_have_finished;
    std::function<std::size_t()> open_connections;
    std::function<void(dht::Status)> end;         ///< called once, at the end
    bool comes_back = false;                      ///< true if the data is on disk and the node will be started again
    std::function<std::uint64_t()> copied_bytes;  ///< see dht::NodeMetrics
    std::chrono::seconds longest_copy_pause{0};   ///< a low `--move-rate` pauses this long after a large value
    std::function<void()> after_hand_over{};      ///< may be empty; its messages to other members are still sent
    bool waits_for_members = false;               ///< see dht::NodeOptions::stop_waits_for_members
  };

  /// Without `timeout` the hand-over goes on as long as it makes progress.
  StopSequence(Parts parts, std::optional<std::chrono::milliseconds> timeout);

  /// Begins to stop. Further calls do nothing.
  void begin();
  /// Logs what happens to the data, and returns the result for a server that now ends at once.
  dht::Status cut_short(std::string_view reason) const;

 private:
  void leave();
  void on_left(const dht::Status& status);
  void watch(std::chrono::milliseconds alone);
  void end_without_hand_over();
  void refuse_clients();
  void end_connections();
  void watch_progress(dht::Instant last_progress);
  void give_up(std::string_view reason);
  void drain();
  void end(dht::Status result);

  Parts parts_;
  const std::optional<std::chrono::milliseconds> timeout_;
  HandOverProgress progress_;
  bool begun_ = false;
  bool has_given_up_ = false;  ///< true if no other member could take over
  bool ended_ = false;
  std::atomic<bool> has_left_ = false;
  bool forwards_ = parts_.comes_back;  ///< true if other members answer the last requests
  dht::Status last_;                   ///< why the last attempt to leave or hand over failed
  dht::Instant give_up_draining_;
  std::unique_ptr<dht::Scheduler::Timer> limit_;
  std::unique_ptr<dht::Scheduler::Timer> watch_;
  std::unique_ptr<dht::Scheduler::Timer> next_;
};

}  // namespace dhtd
