// TransactionHabits: how a TransactionClient and its TreeClient behave in one kind of run.
//
// Thread rule: plain values.
#pragma once

#include <chrono>
#include <string>
#include <system_error>

#include "senders.h"

namespace dht::testing::simulation {

/// The first attempts may meet a connection that has been half-open since a machine rebooted.
inline constexpr int kAttemptsAtRest = 5;
inline constexpr std::chrono::milliseconds kDeadlineAtRest = std::chrono::seconds(10);

struct TransactionHabits {
  std::string name = "all";
  Duration rest{0};  ///< between two bursts, on average
  std::chrono::milliseconds deadline{5000};
  /// False: no operation is cancelled, or gets a shorter deadline.
  bool gives_up = true;
  /// The keys go with a joining node into another cluster.
  bool is_luggage = false;
  bool may_lack_room = false;  ///< Errc::out_of_memory is a lawful answer to a write
  bool may_evict = false;      ///< only for a TreeClient
  bool has_trees = true;       ///< false: there is no TreeClient
  bool watches_trees = false;  ///< in some runs, if there is a dht::Client
  /// Gets each answer, and the time since its request. May be empty.
  Function<void(const Sender&, std::error_code, Duration)> on_answer{};
};

}  // namespace dht::testing::simulation
