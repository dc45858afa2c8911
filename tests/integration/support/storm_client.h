// StormClient: a client thread of a storm. It uses two kinds of keys:
// - Hot keys: all clients write, read and erase them, with and without conditions. Each is replaced by a new key after
//   a number of operations, so that its history stays short enough to be checked.
// - Ledger keys: only this client uses them. It writes each one once, and later only reads it.
// A client with a StormWorkload sends the requests of this workload instead.
//
// Thread rule: constructed, stopped and asked by one thread; it works in one of its own. `HotKeys` may be used by any.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <thread>
#include <vector>

#include <dht/testing/history.h>

#include "support/checked_client.h"
#include "support/storm_exchange.h"
#include "support/storm_workload.h"

namespace dht::integration {

class HotKeys {
 public:
  static constexpr std::size_t kSlots = 12;
  std::string draw(std::mt19937_64& random);

 private:
  std::array<std::atomic<std::size_t>, kSlots> drawn_{};
};

/// A ledger key, and what is known of it. Its value is ledger_value(key).
struct LedgerLine {
  std::string key;
  testing::Operation::Outcome outcome;  ///< "done" also if a later read has found the key
  testing::Operation put;
};
std::string ledger_value(std::string_view key);

/// The number of operations by kind and outcome.
using StormTally = std::map<std::string, std::map<std::string, std::size_t>>;

struct StormClientSetup {
  std::size_t number = 0;
  std::uint64_t seed = 0;
  std::chrono::milliseconds patience{};  ///< how long to wait for an answer
  StormClock clock;
  StormWorkload* workload = nullptr;  ///< outlives the client
};

class StormClient {
 public:
  /// `keys` and `nodes` outlive it.
  StormClient(const StormClientSetup& setup, HotKeys& keys, ServingNodes& nodes);
  ~StormClient() { stop(); }
  StormClient(const StormClient&) = delete;
  StormClient& operator=(const StormClient&) = delete;

  void stop();
  // After `stop`:
  std::map<std::string, testing::History>& histories() { return histories_; }
  const std::vector<LedgerLine>& ledger() const { return ledger_; }
  const StormTally& tally() const { return tally_; }
  /// Wrong answers that one client can recognize by itself.
  const std::vector<std::string>& troubles() const { return troubles_; }

 private:
  void run();
  /// Does one operation through the node. Returns false if it skipped the node.
  bool work_at(std::size_t node, const Endpoint& endpoint);
  void step_workload();
  void use_hot_key();
  void write_ledger();
  void read_ledger();
  testing::Operation draw_operation(const std::string& key);
  Exchange carry_out(const char* kind, const std::string& key, testing::Operation& operation);
  void note_result(const char* kind, const std::string& key, Instant invoked, const Exchange& result);
  void complain(const std::string& key, Instant invoked, const std::string& what);

  const StormClientSetup setup_;
  HotKeys& keys_;
  ServingNodes& nodes_;
  std::mt19937_64 random_;
  std::map<std::size_t, HttpClient> connections_;
  std::map<std::size_t, SteadyClock::time_point> avoided_until_;
  std::size_t at_ = 0;  ///< the node that is asked
  std::uint64_t values_ = 0;
  std::map<std::string, Version> seen_;  ///< the version of each hot key that this client saw last
  std::map<std::string, testing::History> histories_;
  std::vector<LedgerLine> ledger_;
  StormTally tally_;
  std::vector<std::string> troubles_;
  std::atomic<bool> stopping_{false};
  std::thread thread_;
};

}  // namespace dht::integration
