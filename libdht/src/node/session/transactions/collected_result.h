// CollectedResult: the result of a transaction, while the results of its partitions arrive. A few bytes of keys can ask
// for megabytes, so the values count as request memory.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/error.h>

#include "base/accounting/request_memory.h"
#include "model/transaction_parts.h"
#include "model/transaction_run.h"

namespace dht::node {

class CollectedResult {
 public:
  CollectedResult() = default;
  explicit CollectedResult(std::size_t steps) : whole_{.steps = std::vector<StepResult>(steps)} {}

  /// Fails with Errc::too_large or Errc::overloaded. `result` must have one item for each step of `part`.
  std::error_code add(const base::TransactionPart& part, TransactionResult result, RequestMemory& memory) {
    bytes_ += base::value_bytes_in(result);
    if (bytes_ > kMaxTotalTransactionBytes) return Errc::too_large;
    if (bytes_ > kSmallRequestBytes) {
      reserved_ = {};  // only a single reservation may exceed the limit
      reserved_ = memory.take(bytes_);
      if (!reserved_) return Errc::overloaded;
    }
    part.add_result(std::move(result), whole_);
    return {};
  }

  TransactionResult& get() noexcept { return whole_; }

 private:
  TransactionResult whole_;
  std::size_t bytes_ = 0;
  RequestMemory::Reservation reserved_;
};

}  // namespace dht::node
