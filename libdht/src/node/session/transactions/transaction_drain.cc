#include "node/session/transactions/transaction_drain.h"

#include <chrono>
#include <utility>
#include <vector>

#include "base/assert.h"

namespace dht::node {

void TransactionDrain::begin(Duration limit, replica::DoneHandler done) {
  DHT_ASSERT(!is_under_way());
  waiting_ = std::move(done);
  end_timer_ = strand_.call_later(limit, [this] { end(); });
  table_.begin_drain();
  std::vector<PartitionId> homes;
  table_.for_each_slot([&homes](PartitionId partition, const PartitionSlot& slot) {
    if (slot.as_primary() != nullptr && slot.as_primary()->ledger().decisions().has_open()) homes.push_back(partition);
  });
  const auto abort_all = [](PrimaryRole& home, ReplicaActions& effects) {
    home.ledger().decisions().abort_all(effects);
  };
  for (const PartitionId home : homes)
    table_.step_primary(home, abort_all);
  answer_when_applied();
}

void TransactionDrain::answer_when_applied() {
  bool has_decisions = false;
  table_.for_each_slot([&has_decisions](PartitionId, const PartitionSlot& slot) {
    if (slot.as_primary() != nullptr) has_decisions |= slot.as_primary()->may_have_decisions();
  });
  if (!has_decisions) return std::exchange(waiting_, nullptr)({});
  look_timer_ = strand_.call_later(std::chrono::milliseconds(1), [this] { answer_when_applied(); });
}

void TransactionDrain::end() {
  if (!std::exchange(end_timer_, nullptr)) return;
  look_timer_.reset();
  table_.end_drain();
  table_.rerun_all_parked();
  if (waiting_) std::exchange(waiting_, nullptr)(Errc::not_applied);
}

}  // namespace dht::node
