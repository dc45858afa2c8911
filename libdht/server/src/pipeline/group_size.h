// GroupSize: counts the steps of a group of one connection, and tells when it is full.
//
// Thread rule: a plain value.
#pragma once

#include <cstddef>

#include <dht/cluster_map.h>
#include <dht/transaction.h>

#include "model/edit.h"
#include "model/transaction_run.h"

namespace dhtd::pipeline {

/// The most bytes of keys and values in a group. For more, a round trip counts little beside the time of copying.
inline constexpr std::size_t kMostGroupBytes = std::size_t{256} * 1024;

/// False for a step that may return a stored value, as a read or a pop does. It counts for `max_in_flight` also in a
/// group, which bounds the memory of the answers.
inline bool has_small_result(const dht::TransactionStep& step) noexcept {
  const bool is_edit = step.action == dht::TransactionStep::Action::edit;
  return !dht::base::may_return_value(step) || (is_edit && step.may_write() && dht::base::most_growth(step.value) != 0);
}

class GroupSize {
 public:
  void add(const dht::TransactionStep& step) noexcept {
    const bool returns_value = dht::base::may_return_value(step) || step.action == dht::TransactionStep::Action::add;
    ++steps_;
    result_bytes_ += returns_value ? 32 : 17;  // a value counts as a short number
  }
  /// True if the group takes no further request.
  bool is_full(bool keeps_large_results) const noexcept {
    return steps_ >= dht::kMaxTransactionSteps || (!keeps_large_results && result_bytes_ >= kFullSmallResultBytes);
  }

 private:
  static constexpr std::size_t kFullSmallResultBytes = 1920;

  std::size_t steps_ = 0;
  std::size_t result_bytes_ = 0;  ///< an estimate
};

/// Otherwise a busy primary soon forgets a result above 2 KiB (replica/write_records.h), and a failover would leave the
/// outcome of the whole group unknown.
inline bool keeps_large_results(const dht::ClusterMap& map) noexcept {
  return map.least_protocol >= dht::kSharedKeysProtocol;
}

}  // namespace dhtd::pipeline
