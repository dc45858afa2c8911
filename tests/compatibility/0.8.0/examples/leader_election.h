// LeaderElection: one of several candidates, such as the servers of a site, leads. If the leader dies, another one
// takes over when the leader's term is over.
//
//   while (is_running) {
//     if (const dht::Version token = election.lead()) {
//       work(token);  // for at most a third of the term, then ask again
//     } else {
//       election.wait();
//     }
//   }
//
// A leader that was paused does not notice that its term is over. Therefore it shows its token with everything that it
// does, and a Fence refuses old tokens.
//
// Errors of the table are thrown, as std::system_error. After an error of `lead` the candidate does not know whether it
// leads: it must ask again before it goes on with its work.
//
// Thread rule: one thread for each object.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/table.h>

class LeaderElection {
 public:
  /// All candidates use the same `key`. The name of the candidate is for people, who can read it under the key.
  LeaderElection(dht::Table& table, std::string_view key, std::string_view candidate,
                 std::chrono::milliseconds term = std::chrono::seconds(10))
      : table_(table), key_(key), candidate_(candidate), term_(term) {}

  /// Makes this candidate the leader for one term, or renews its term. Returns its token, or zero if it does not lead.
  /// Each token is higher than all earlier ones.
  dht::Version lead() {
    // The entry's version is the token. A candidate that does not lead has the token zero, and then the key must be
    // absent.
    return token_ = table_.compare_and_set(key_, token_, candidate_, term_);
  }

  /// While another candidate leads: waits until it stops leading or renews its term.
  void wait() {
    if (const auto leader = table_.get(key_)) table_.wait_for_change(key_, leader->version, term_);
  }

  /// Lets another candidate lead immediately.
  void resign() {
    std::error_code ignored;  // if the entry is not erased, it ends with the term
    table_.erase(key_, {.precondition = dht::Precondition::matches(std::exchange(token_, 0))}, ignored);
  }

 private:
  dht::Table& table_;
  const std::string key_;
  const std::string candidate_;
  const std::chrono::milliseconds term_;
  dht::Version token_ = 0;
};

/// Belongs to the thing that the leader works on, such as a file or a device, and protects it from former leaders.
class Fence {
 public:
  /// Returns false if a newer leader has been here.
  bool admits(dht::Version token) {
    if (token < newest_) return false;
    newest_ = token;
    return true;
  }

 private:
  dht::Version newest_ = 0;
};
