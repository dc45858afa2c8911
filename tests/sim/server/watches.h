// Watches: clients WATCH a new key. Then rivals make the key come and go, or change only its neighbours. When the
// rivals have their replies, the watchers send EXEC, which must answer null exactly if the key has changed.
#pragma once

#include <string>
#include <vector>

#include "client.h"

namespace sim::server {

class Watches {
 public:
  Watches(Fleet& fleet, Observations& seen, std::uint64_t seed);

  /// One race runs at a time, because its watchers must send nothing else.
  bool is_idle() const noexcept { return unanswered_ == 0; }
  void begin_race(const std::vector<Client*>& watchers, const std::vector<Client*>& rivals);

 private:
  /// A connection on which WATCH has succeeded.
  struct Watcher {
    Client* client;
    unsigned generation;
  };
  struct Race {
    std::string key{};
    std::vector<Client*> clients{};
    std::vector<Client*> rivals{};
    std::vector<Watcher> watchers{};
    std::size_t crashes_before = 0;
    bool exists = false;
    bool has_changed = false;
    bool may_have_changed = false;
  };

  // The stages of a race. Each begins when the one before has all its replies.
  void watch();
  void disturb();
  void wait();
  void execute();

  void end_request(void (Watches::*next_stage)());
  std::vector<Words> draw_change();
  std::vector<Words> draw_other_work();
  void judge(Client& client, const Item& reply);

  Fleet& fleet_;
  Observations& seen_;
  Dice dice_;
  PlannedTasks planned_;
  std::size_t races_ = 0;
  Race race_;
  std::size_t unanswered_ = 0;
};

}  // namespace sim::server
