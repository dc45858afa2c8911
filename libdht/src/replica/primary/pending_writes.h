// PendingWrites: the writes that a primary has numbered but not committed, and the answers that wait for them. A write
// is committed when this node and every counted follower have stored it, and synced it if their storage is durable.
//
// Writes are committed in the order of their numbers. Each answer waits for one write. The answer to a write waits for
// that write. The answer to a read or a failed precondition waits for the last pending write of the key.
//
// Only the hashes of the keys are stored. If two keys have the same hash, a read of one key also waits for writes of
// the other key. So a read may wait too long, but never too briefly.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <variant>
#include <vector>

#include <dht/storage.h>

#include "base/id_map.h"
#include "base/ring_queue.h"
#include "replica/replica_actions.h"

namespace dht::replica {

class PendingWrites {
 public:
  using Answer = std::variant<ReplicaActions::Read, ReplicaActions::Write, ReplicaActions::Transaction,
                              ReplicaActions::Done, ReplicaActions::Scan>;

  bool empty() const noexcept { return writes_.empty(); }
  /// Loads the pending writes into the caches before they are used.
  void fetch_ahead() const noexcept {
    writes_.fetch_ahead();
    last_of_.fetch_ahead();
  }
  /// The number of the last pending write of `key`; zero if there is none.
  Seq last_of(std::string_view key) const noexcept;
  bool contains(Seq seq) const noexcept { return !writes_.empty() && seq >= first_; }

  /// Adds the write `seq`, which must follow the last pending write. From now on, reads of its keys wait for it.
  void add(Seq seq, std::span<const StorageChange> changes);
  /// Keeps the answer until the pending write `seq` is committed.
  template <typename Kind>
  void hold(Seq seq, Kind answer) {
    DHT_ASSERT(contains(seq) && seq < first_ + writes_.size());
    Write& write = writes_[seq - first_];
    write.answer ? write.more_answers.emplace_back(std::move(answer)) : write.answer.emplace(std::move(answer));
  }
  /// Moves the answers that wait for writes up to `seq` into `effects`, in the order of the writes.
  void commit(Seq seq, ReplicaActions& effects);
  /// Ends all waiting operations with an error. Call it when this node will not learn whether the writes are committed.
  /// Writes fail with outcome_unknown. Everything else fails with not_applied, since it can be repeated.
  void fail(ReplicaActions& effects);
  /// Like `fail`, but the writes stay pending, so later reads wait for them.
  void fail_answers(ReplicaActions& effects);

 private:
  using KeyHash = std::uint64_t;
  /// Most writes have one key and one answer. These need no allocation.
  struct Write {
    explicit Write(KeyHash first) noexcept : key(first) {}

    KeyHash key;
    std::vector<KeyHash> more_keys{};
    std::optional<Answer> answer{};
    std::vector<Answer> more_answers{};
  };
  /// When `last_of_` becomes empty, it frees its memory if there are more cells than this.
  static constexpr std::size_t kMostKept = 64;

  static KeyHash hash(std::string_view key) noexcept;
  KeyHash add_key(std::string_view key, Seq seq);
  void forget_key(KeyHash key, Seq seq) noexcept;
  template <typename Visit>
  static void for_each_answer(Write& write, Visit visit);

  Seq first_ = 0;                  ///< seq of writes_.front()
  base::RingQueue<Write> writes_;  ///< their numbers have no gap
  base::IdMap<Seq, kMostKept> last_of_;
};

}  // namespace dht::replica
