// RecentRefusals: remembers the refused scripts and commands for RefusedCalls::kPeriod. A refusal gets the time of the
// next `collect`, so that clients read no clock.
//
// Thread rule: may be used from any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include <dht/scheduler.h>

#include "admin/refused_calls.h"
#include "base/mutex.h"

namespace dhtd::redis {

class RecentRefusals {
 public:
  /// Fewer invented names in one period are taken for typing errors.
  static constexpr std::uint64_t kLeastOthers = 10;

  void note_script();
  /// `name` must be one of a fixed list.
  void note_command(const std::string& name);
  void note_other_command();
  /// Call it regularly.
  RefusedCalls collect(dht::Instant now);

 private:
  dht::base::Mutex mutex_;
  bool has_new_script_ DHT_GUARDED_BY(mutex_) = false;
  std::set<std::string> new_commands_ DHT_GUARDED_BY(mutex_);
  std::uint64_t others_ DHT_GUARDED_BY(mutex_) = 0;
  std::optional<dht::Instant> others_counted_until_ DHT_GUARDED_BY(mutex_);
  dht::Instant scripts_until_ DHT_GUARDED_BY(mutex_){dht::Duration::min()};
  dht::Instant others_until_ DHT_GUARDED_BY(mutex_){dht::Duration::min()};
  std::map<std::string, dht::Instant> commands_until_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dhtd::redis
