// Workload: the clients of a run, and the kinds of requests that they send.
#pragma once

#include <deque>
#include <span>
#include <string_view>
#include <vector>

#include "banks.h"
#include "renames.h"
#include "renewals.h"

namespace sim::server {

class Workload {
 public:
  struct Kind;
  struct Options {
    bool has_long_reads = false;  ///< some MGETs have more than kMaxTransactionSteps keys of one slot
    bool has_busy_locks = false;  ///< see Renewals
  };

  Workload(Fleet& fleet, Observations& seen, const Options& options, std::uint64_t seed);

  /// The clients send bursts of requests, and sometimes disconnect, until `stop`.
  void start();
  void stop() { planned_.clear(); }
  /// Sends each kind of request to one server. `wait` must return when the workload is idle.
  void try_each_kind(std::size_t place, const std::function<void()>& wait);
  void disconnect();
  bool is_idle() const;
  /// Reads all keys from a node itself, and checks them. No request may be in flight.
  void check_end();

 private:
  /// What the script of a transfer does after the debit.
  enum class Script : std::uint8_t { none, goes_on, is_slow, has_hidden_keys, raises_error, is_stopped };
  struct Call {
    const Kind& kind;
    Client& client;
    std::size_t bank;
  };

  static std::span<const Kind> kinds();
  void act(Client& client);
  Words eval(Script script, std::span<const Addition> additions);
  void send_transfers(const Call& call, Request request, const std::vector<Transfer*>& transfers);
  void settle(const Call& call, const std::vector<Transfer*>& transfers, const Reply& reply);
  void send_read(const Call& call, Request request, std::size_t padding = 0);
  void send_long_read(const Call& call);

  // The kinds.
  void http_transfer(const Call& call);
  void http_read(const Call& call);
  void http_batch(const Call& call);
  void http_put(const Call& call);
  void increments(const Call& call);
  void redis_read(const Call& call);
  void multi(const Call& call);
  void multi_in_two_slots(const Call& call);
  void mset_in_two_slots(const Call& call);
  void watch(const Call& call);
  void script(const Call& call);
  void rename_in_slot(const Call& call) { rename(call, true); }
  void rename_across_slots(const Call& call) { rename(call, false); }
  void rename(const Call& call, bool is_in_one_slot);
  void renewal(const Call& call);

  Fleet& fleet_;
  Observations& seen_;
  const bool has_long_reads_;
  Dice dice_;
  const unsigned disconnect_percent_ = dice_.percent(40) ? 3 : 0;
  Banks banks_;
  Renames renames_;
  Renewals renewals_;
  std::deque<Client> clients_;
  std::vector<Client*> redis_clients_;
  std::vector<const Kind*> drawn_kinds_;
  PlannedTasks planned_;
};

}  // namespace sim::server
