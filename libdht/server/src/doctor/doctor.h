// Doctor: collects the members' facts for the rules, and answers the doctors of other members.
//
// The status must not wait for other members, but an expired certificate on one member makes every restart unsafe. So
// a member whose certificate is about to expire sends notices to all members. Otherwise no message is sent unasked.
//
// Thread rule: call `tick` on the scheduler, and the other methods from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include <dht/scheduler.h>

#include "admin/cluster_admin.h"
#include "base/mutex.h"
#include "doctor/rules.h"

namespace dhtd::doctor {

class Doctor {
 public:
  static constexpr std::chrono::seconds kNoticeInterval{10};
  static constexpr std::chrono::seconds kNoticeLifetime{35};
  static constexpr std::chrono::hours kLogInterval{24};
  static constexpr std::size_t kMostInFlight = 8;

  /// The referenced objects must outlive the doctor, which must outlive the tasks of `scheduler`.
  struct Parts {
    const ClusterAdmin& admin;
    dht::base::MemberCalls& members;
    dht::Scheduler& scheduler;
    std::function<MemberFacts()> own_facts;  ///< called on the scheduler
    std::function<std::chrono::sys_seconds()> wall_clock;
    dht::LogSink log;
  };

  explicit Doctor(Parts parts) : parts_(std::move(parts)) {}

  /// True if the caller should refuse a further report.
  bool is_busy() const noexcept { return in_flight_ >= kMostInFlight; }
  void make_report(dht::Function<void(Report)> handler);
  void answer(const std::string& question, dht::Function<void(std::string)> reply);

  /// Renews `certificate_warnings`. Logs those of this node, and tells the other members.
  void tick(const std::string& own_name, const Expiries& own);
  /// Of all members, as of the last tick.
  Findings certificate_warnings() const;

 private:
  struct Notice {
    Expiries expiries;
    dht::Instant valid_until;
  };

  void announce(const Expiries& own, const Findings& warnings);

  const Parts parts_;
  std::atomic<std::size_t> in_flight_ = 0;
  std::map<dht::NodeId, Notice> notices_;  ///< only of other members in the map
  std::string announced_;                  ///< the messages of this node's warnings
  dht::Instant next_notice_{};
  dht::Instant next_log_{};

  mutable dht::base::Mutex mutex_;
  Findings certificate_warnings_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dhtd::doctor
