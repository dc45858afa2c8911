// Notifications: several clients change the same new keys, while subscribers get their keyspace notifications.
//
// A race ends with an APPEND to each key. The events of a key keep their order, so a subscription that is older than
// the race must have all acknowledged changes of the key when it gets `append`. That holds even if it ends later.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <vector>

#include "client.h"
#include "forms.h"

namespace sim::server {

class Notifications {
 public:
  Notifications(Fleet& fleet, Observations& seen, std::uint64_t seed);

  /// Does nothing if the client is subscribed, or waits for its confirmation. The client must send nothing else.
  void subscribe(Client& client);
  void begin_race(const std::vector<Client*>& clients);

  /// Names an acknowledged change that an open subscription still lacks. Empty if there is none.
  std::string missing() const;
  /// No request may be in flight.
  void check_end();

 private:
  using Counts = std::map<std::string, int>;  ///< by the name of the event

  struct Subscription {
    const Client* client;
    unsigned generation;
    std::size_t crashes_before;

    bool is_open() const noexcept { return client->generation() == generation; }
  };
  struct Heard {
    Counts counts{};
    bool exists = false;  ///< by the events so far
  };
  struct Key {
    Counts acknowledged{};
    Counts unrefused{};
    std::map<const Subscription*, Heard> heard{};  ///< has the subscriptions that were open before the race
  };
  struct Event {
    std::string key;
    std::string name;
  };
  /// A command, and its events if it changes something.
  struct Change {
    Words command;
    std::vector<Event> events;
  };

  Change draw_change(const std::string& key, const std::string& other);
  void send(Client& client, const std::vector<Change>& changes, const Words& keys, Form form,
            std::function<void()> then);
  Form draw_form() { return kForms[dice_.below(kForms.size())]; }
  void hear(const Subscription& subscription, const std::string& name, const std::string& event);
  /// Describes an event that `heard` has less often than `least`, or more often than `most`. Empty if there is none.
  static std::string lack_in(const std::string& key, const Counts& heard, const Counts& least);
  static std::string surplus_in(const std::string& key, const Counts& heard, const Counts& most);

  Fleet& fleet_;
  Observations& seen_;
  Dice dice_;
  std::deque<Subscription> subscriptions_;
  std::map<std::string, Key> keys_;
};

}  // namespace sim::server
