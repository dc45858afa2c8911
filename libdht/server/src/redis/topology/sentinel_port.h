// SentinelPort: what the connections of --sentinel-port share. It carries the messages of the MasterElection, and
// announces each switch to the subscribers of this node.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/log.h>

#include "admin/cluster_admin.h"
#include "base/member_answer.h"
#include "base/mutex.h"
#include "redis/topology/master_election.h"
#include "redis/topology/sentinel.h"
#include "redis/topology/sentinel_channels.h"

namespace dhtd::redis {

class SentinelPort {
 public:
  enum class Admission : std::uint8_t { serve, wait, close };

  /// The references must be valid during all calls, and `members` must call no handler after this object's end.
  SentinelPort(const ClusterAdmin& admin, dht::base::MemberCalls& members, const std::vector<std::string>& listed_names,
               std::function<dht::Instant()> now, dht::LogSink log);

  /// Call this several times a second.
  void tick();
  /// If this node is the master, another member takes over.
  void begin_stop();
  /// Answers another member's gossip. Empty if that is malformed.
  std::string answer(std::string_view question);

  /// Decides on a client's command. After `wait`, `retry` is called once, on any thread.
  Admission admit(dht::Function<void()> retry);
  /// Call this only after `admit` has returned `serve`.
  dht::NodeRecord master() const;
  /// The other active members that have a Sentinel port.
  std::vector<dht::NodeRecord> other_sentinels() const;
  /// All members announce switches for this name, too.
  void note_name(std::string_view name);
  const SentinelChannels& channels() const noexcept { return channels_; }
  /// True if this node has left its cluster and goes on running, so that its entries are not those of the cluster.
  bool has_left() const { return !is_stopping_ && admin_.has_left(); }

 private:
  bool hear(std::string_view bytes, std::uint64_t poll);
  void advance(dht::pubsub::Effects& effects) DHT_REQUIRES(mutex_);
  void announce(const dht::NodeRecord& master, dht::pubsub::Effects& effects) DHT_REQUIRES(mutex_);
  std::string encoded_gossip() const DHT_REQUIRES(mutex_);
  void send(const dht::ClusterMapPtr& map, dht::NodeId member, std::string question, std::uint64_t poll);

  const ClusterAdmin& admin_;
  dht::base::MemberCalls& members_;
  const std::size_t listed_names_;
  const std::function<dht::Instant()> now_;
  const dht::LogSink log_;
  SentinelChannels channels_;
  std::atomic<bool> is_stopping_ = false;

  mutable dht::base::Mutex mutex_;
  MasterElection election_ DHT_GUARDED_BY(mutex_);
  AnnouncedNames names_ DHT_GUARDED_BY(mutex_);
  bool has_dropped_name_ DHT_GUARDED_BY(mutex_) = false;
  std::optional<dht::Address> announced_ DHT_GUARDED_BY(mutex_);
  dht::Instant last_current_ DHT_GUARDED_BY(mutex_){};
  /// Set while this node is ready, but does not know the master.
  std::optional<dht::Instant> wait_deadline_ DHT_GUARDED_BY(mutex_);
  std::vector<dht::Function<void()>> waiting_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dhtd::redis
