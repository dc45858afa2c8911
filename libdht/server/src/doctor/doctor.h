// Doctor: collects the members' facts for the rules, and answers the doctors of other members.
//
// The status must not wait for other members, but a bad certificate on one member makes every restart unsafe. So a
// member sends notices to all members while it knows of such a certificate, of a refused file of
// credentials, or of a possible loss. Notices also carry the refused calls of clients, and the old intents.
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
#include <dht/table.h>

#include "admin/cluster_admin.h"
#include "base/mutex.h"
#include "doctor/certificate_probes.h"
#include "doctor/rules.h"

namespace dhtd::doctor {

class Doctor {
 public:
  static constexpr std::chrono::seconds kNoticeInterval{10};
  static constexpr std::chrono::seconds kNoticeLifetime{35};
  /// A member with old intents sends a notice at each tick, because an intent can end at any moment.
  static constexpr std::chrono::seconds kIntentLifetime{3};
  static constexpr std::chrono::seconds kNewMemberTime{2};
  static constexpr std::chrono::minutes kTimeToReturn{5};
  static constexpr std::chrono::hours kLogInterval{24};
  static constexpr std::size_t kMostInFlight = 8;

  /// The referenced objects must outlive the doctor, which must outlive the tasks of `scheduler`.
  struct Parts {
    ClusterAdmin& admin;
    dht::base::MemberCalls& members;
    dht::Scheduler& scheduler;
    std::function<MemberFacts()> own_facts;  ///< called on the scheduler
    std::function<std::chrono::sys_seconds()> wall_clock;
    dht::LogSink log;
    PeerTls tls{};
    KnownIntents* intents = nullptr;  ///< gets the old intents of all members; may be null
    dht::Table* table = nullptr;      ///< is searched for heavy collections; may be null
  };

  explicit Doctor(Parts parts) : parts_(std::move(parts)) {}

  /// True if the caller should refuse a further report.
  bool is_busy() const noexcept { return in_flight_ >= kMostInFlight; }
  void make_report(dht::Function<void(Report)> handler);
  void answer(const std::string& question, dht::Function<void(std::string)> reply);

  /// Renews the observations. Logs the warnings of this node, and tells the other members.
  /// `facts` has what this node knows of its credentials, refused calls and intents; the doctor adds the rest of a
  /// notice.
  void tick(const dht::NodeStatus& status, MemberFacts facts);
  /// As of the last tick.
  Observations observations() const;

 private:
  struct Notice {
    MemberFacts facts;
    dht::Instant valid_until;
  };

  void take_message(const Message& message, dht::Function<void(std::string)> reply);
  void note_members(const dht::ClusterMap& map);
  void note_intents(const MemberFacts& facts) const;
  void announce(const MemberFacts& own, const Findings& warnings);

  const Parts parts_;
  CertificateProbes probes_{parts_.tls, parts_.members, parts_.scheduler};
  std::atomic<std::size_t> in_flight_ = 0;
  std::map<dht::NodeId, Notice> notices_;  ///< only of other members in the map
  std::string announced_;                  ///< the messages of this node's warnings
  RefusedCalls announced_calls_;
  bool has_announced_intents_ = false;
  std::vector<dht::NodeId> members_;  ///< the active ones at the last tick
  std::vector<dht::NodeId> down_;     ///< at the last tick
  dht::Instant has_new_members_until_{};
  dht::Instant no_removal_until_{};
  dht::Instant next_notice_{};
  dht::Instant next_log_{};

  mutable dht::base::Mutex mutex_;
  Observations observations_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dhtd::doctor
