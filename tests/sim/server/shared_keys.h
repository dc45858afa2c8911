// SharedKeys: further Redis clients, which race for the same keys. The cluster must have kSharedKeysProtocol.
#pragma once

#include <deque>
#include <vector>

#include "notifications.h"
#include "pointers.h"
#include "watches.h"

namespace sim::server {

class SharedKeys {
 public:
  SharedKeys(Fleet& fleet, Observations& seen, std::uint64_t seed);

  /// Begins one race after the other, until `stop`.
  void start();
  void stop() { planned_.clear(); }
  bool is_idle() const;
  void disconnect();

  Notifications& notifications() noexcept { return notifications_; }

 private:
  std::vector<Client*> add_clients(Fleet& fleet, Observations& seen, std::size_t count);

  Dice dice_;
  std::deque<Client> clients_;
  const std::vector<Client*> writers_;
  const std::vector<Client*> watchers_;
  const std::vector<Client*> subscribers_;
  Notifications notifications_;
  Watches watches_;
  Pointers pointers_;
  PlannedTasks planned_;
};

}  // namespace sim::server
