// The entries in which a partition keeps its transactions: the *ledger*, which lists its intents and has its decisions,
// and one entry for each intent. They are ordinary entries, so replication, moves and the scrub carry them. Their bytes
// are a part of the disk format (libdht/doc/internals/transactions.md).
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <dht/storage.h>

#include "model/reserved_keys.h"
#include "wire/transaction.h"

namespace dht::replica {

inline constexpr std::string_view kLedgerKey =
    "\xFF"
    "dht-transaction-ledger";
static_assert(base::is_reserved_key(kLedgerKey));

/// Names the entry of an intent. Numbers are used again, so that a log-structured storage gets few tombstones.
using IntentNumber = std::uint8_t;

std::string intent_key(IntentNumber number);

/// The home has committed this transaction, and these participants may not have applied it yet.
struct StoredDecision {
  wire::TransactionId id = 0;
  std::vector<PartitionId> participants{};

  bool operator==(const StoredDecision&) const = default;
};

struct StoredLedger {
  std::vector<IntentNumber> intents{};
  std::vector<StoredDecision> decisions{};

  bool empty() const noexcept { return intents.empty() && decisions.empty(); }
  bool operator==(const StoredLedger&) const = default;
};

/// Its views borrow the bytes from which it was made or decoded.
struct StoredIntent {
  struct Lock {
    std::string_view key{};
    bool writes = false;
    Version version_before = 0;  ///< zero if the key was absent
  };

  wire::TransactionRef transaction{};
  std::vector<Lock> locks{};
  std::vector<StorageChange> changes{};  ///< see `TransactionRun::changes`
  bool is_patched = false;               ///< see replica/patched_changes.h
};

std::string encode(const StoredLedger& ledger);
std::string encode(const StoredIntent& intent);
// These return nullopt if the bytes are malformed.
std::optional<StoredLedger> decode_ledger(std::string_view bytes);
std::optional<StoredIntent> decode_intent(std::string_view bytes);

/// What each copy knows about its ledger without a read.
enum class LedgerState : std::uint8_t { absent, only_decisions, has_intents };

LedgerState state_of_ledger(const StorageChange& change) noexcept;

inline LedgerState ledger_state_after(LedgerState before, std::span<const StorageChange> changes) noexcept {
  for (const StorageChange& change : changes) {
    if (change.key.front() == kLedgerKey.front() && change.key == kLedgerKey) before = state_of_ledger(change);
  }
  return before;
}

/// Removes the entries that no client may see.
void drop_reserved_keys(ScanChunk& chunk);

}  // namespace dht::replica
