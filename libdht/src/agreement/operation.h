// RegisterOperation: one read or change of the cluster map in the register. An operation takes one or more rounds. Its
// outcome tells whether the change was made, or that this is unknown.
//
// Pure. Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <system_error>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/error.h>
#include <dht/function.h>

#include "agreement/round.h"

namespace dht::agreement {

struct RegisterOutcome {
  std::error_code error{};
  ClusterMapPtr newest{};                           ///< the newest chosen map; null if it is not known
  std::optional<std::uint64_t> confirmed_ms_ago{};  ///< see PaxosRound; zero or nullopt if not known
};

class RegisterOperation {
 public:
  using Handler = Function<void(RegisterOutcome)>;

  /// `change` is null for a read.
  RegisterOperation(bool election, PaxosRound::Change change, Handler handler);

  bool is_election() const noexcept { return election_; }
  bool is_read() const noexcept { return !change_; }
  ClusterMapPtr change(const ClusterMapPtr& newest) { return change_(newest); }

  /// Remembers that `map`, a result of `change`, is proposed. Call this before any voter gets the map.
  void on_proposed(const ClusterMapPtr& map);
  /// True if this operation has proposed the chosen map `newest`, in any of its rounds.
  bool has_succeeded(const ClusterMap& newest) const;

  /// Returns the outcome after the last round. `newest` is the chosen map.
  RegisterOutcome settled(const ClusterMapPtr& newest) const;
  /// Returns the outcome of an operation that ends early. `known` is the newest map that is known to be chosen. If this
  /// operation has proposed `known`, there is no error. If certainly nothing was changed, the error is `reason`.
  /// Otherwise it is outcome_unknown.
  RegisterOutcome given_up(const ClusterMapPtr& known, Errc reason) const;

  /// Passes the outcome to the handler. Call this once.
  void end(RegisterOutcome outcome) { handler_(std::move(outcome)); }

 private:
  bool may_be_chosen_before_or_after(const ClusterMap& newest) const;

  bool election_;
  PaxosRound::Change change_;
  Handler handler_;
  std::vector<ClusterMapPtr> proposed_;
};

}  // namespace dht::agreement
