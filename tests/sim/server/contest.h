// Contest: in a healed cluster, clients increment one shared key again and again. Some use plain commands, and the
// others must read the key before they write it. All go on until each has some replies, so none can wait for a gap.
// With a subscriber on the key, a round of scripts must also give each script its own event.
#pragma once

#include <deque>
#include <string>

#include "forms.h"

namespace sim::server {

class Contest {
 public:
  Contest(Fleet& fleet, Observations& seen, std::uint64_t seed);

  void start(bool has_subscriber);
  bool is_over() const;
  void disconnect();

 private:
  struct Runner {
    Client& client;
    Form form;
    std::string command;
    std::string own_key;  ///< the first of KEYS; empty if the runner uses only the shared key
    std::size_t replies = 0;
    bool has_stopped = false;
  };

  void subscribe();
  void start_runners(bool has_only_scripts);
  void call(Runner& runner);
  void take(Runner& runner, const Reply& items, std::size_t replies_before);

  Fleet& fleet_;
  Observations& seen_;
  Dice dice_;
  std::deque<Client> clients_;
  std::deque<Runner> runners_;
  bool is_subscribing_ = false;
  std::size_t replies_ = 0;  ///< of all runners
  PlannedTasks planned_;
};

}  // namespace sim::server
