// Coordinators: runs two-phase commit for the transactions whose home this node serves. The rules and their reasons are
// in libdht/doc/internals/transactions.md.
//
// A coordinator keeps nothing that must outlast it. If it ends at any moment, the home's ledger decides.
//
// Thread rule: may be called from any thread, with no lock held.
#pragma once

#include <atomic>
#include <cstdint>

#include "node/session/routing/transaction_host.h"
#include "node/session/transactions/resolver.h"

namespace dht::node {

class Coordinators final : public TransactionHost {
 public:
  struct Parts {
    const Primary::Parts& primaries;
    RequestRouter& router;
    OperationTable& operations;
    Resolver& resolver;
  };

  explicit Coordinators(const Parts& parts) noexcept : parts_(parts) {}

  void coordinate(OwnedTransaction request, Instant deadline, TransactionHandler handler) override;
  void push(PartitionId participant, PartitionId home, const request::Push& request) override {
    parts_.resolver.push(participant, home, request);
  }

 private:
  std::uint64_t next_priority();

  const Parts parts_;
  std::atomic<std::uint64_t> last_priority_ = 0;
};

}  // namespace dht::node
