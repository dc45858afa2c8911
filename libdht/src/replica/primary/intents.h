// Intents: the locks that prepared transactions hold in a partition. A key has one intent at most. A request asks here
// before it enters the OperationQueue, and a prepare takes its locks at that moment, so earlier requests run before it.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <cstddef>
#include <limits>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include <dht/function.h>
#include <dht/scheduler.h>
#include <dht/transaction.h>

#include "replica/ledger_format.h"
#include "replica/transaction_memory.h"
#include "request/two_phase.h"

namespace dht::replica {

struct Intent {
  /// Notes that a request waits for this intent. `waiter` is null unless the request belongs to a transaction over
  /// several partitions. Returns a push if that transaction is the first to wound the intent.
  std::optional<request::Push> block(const wire::TransactionRef* waiter, Instant now);
  /// Returns a push once in each `interval`, because the home's own apply or release may be lost. An intent that
  /// blocks a request gets one push sooner, because the release may also have overtaken the prepare.
  std::optional<request::Push> take_due_push(Instant now, Duration interval);

  wire::TransactionRef transaction{};
  IntentNumber number = 0;
  std::vector<std::string> keys{};
  std::string stored{};                   ///< the value of its entry; empty while the prepare waits for its turn
  bool is_inherited = false;              ///< an earlier term has prepared it
  std::optional<Instant> since{};         ///< empty until the first push of an inherited intent
  std::optional<Instant> pushed_at{};     ///< by `take_due_push`
  std::optional<Instant> blocks_since{};  ///< when the first request had to wait
  bool was_pushed = false;
  bool is_wounded = false;
  bool is_stuck = false;                    ///< it has blocked requests for longer than a failover of its home takes
  TransactionMemory::Reservation memory{};  ///< empty if it is inherited, because no limit may refuse it then
};

class Intents {
 public:
  /// Further prepares wait, so that the ledger stays small.
  static constexpr std::size_t kMostIntents = std::numeric_limits<IntentNumber>::max() + 1;

  bool empty() const noexcept { return all_.empty(); }
  /// In the order of their arrival.
  std::span<const std::unique_ptr<Intent>> all() const noexcept { return all_; }
  Intent* find(wire::TransactionId id) const noexcept;

  // Each of these returns an intent for which the request must wait, or null.

  /// A write waits for any intent on its key, and a read for an intent to write.
  Intent* blocker_of(std::string_view key, bool writes) const noexcept;
  Intent* blocker_of(std::span<const TransactionStep> steps) const noexcept;
  Intent* blocker_of_prepare(std::span<const TransactionStep> steps) const noexcept;
  /// A transaction that was acknowledged before a listing arrived may not be applied yet. Later intents do not count,
  /// because they could block the listing for ever.
  Intent* blocker_of_listing(Function<bool(std::string_view)> is_listed, Instant arrived) const;

  /// The first step that must wait for a stuck intent. A prepare waits for the locks of readers, too.
  std::optional<std::size_t> stuck_step(std::span<const TransactionStep> steps, bool is_prepare) const noexcept;

  /// True if a vote depends on the key, so that its entry must neither expire nor be evicted.
  bool is_promised(std::string_view key) const noexcept {
    const Intent* const intent = empty() ? nullptr : blocker_of(key, true);
    return intent != nullptr && !intent->stored.empty();
  }
  bool is_written(std::string_view key) const noexcept { return blocker_of(key, false) != nullptr; }
  /// The lowest version that an apply may still store.
  std::optional<Version> lowest_version() const;

  /// Locks the keys of a prepare, which `blocker_of_prepare` must allow.
  void add(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps, Instant now);
  /// Adds an intent of an earlier term from the value of its entry. Returns false if that is malformed.
  bool inherit(IntentNumber number, std::string stored);
  void erase(const Intent& intent);
  void clear() noexcept;

 private:
  struct Lock {
    Intent* intent = nullptr;
    bool writes = false;
  };

  Intent& add_intent(const wire::TransactionRef& transaction, IntentNumber number, std::size_t most_keys);
  IntentNumber lowest_free_number() const noexcept;
  void lock(Intent& intent, std::string_view key, bool writes);

  std::vector<std::unique_ptr<Intent>> all_;
  std::unordered_map<std::string_view, Lock> locks_;  ///< the views are those of `Intent::keys`
};

}  // namespace dht::replica
