// OptimisticTransaction: one attempt to read entries, compute on their copies, and write if they are
// unchanged. It has the rules for retries and deadlines of EXEC and EVAL. Pure logic: the owner computes, sends
// `steps()` to the table, and passes the answer to `take`.
//
// Several clients may share the read and the commit. A conflict repeats only the work that has used the changed key,
// or a write of such work, up to kMostCommits. No write is repeated after an unknown outcome. All attempts of one work
// share its deadline. Work that has only read a snapshot of committed entries needs no commit.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/scheduler.h>

#include "model/transaction_run.h"
#include "redis/transactions/entry_copies.h"

namespace dhtd::redis {

/// The work of one client, through all its attempts. It takes effect as a whole, or not at all.
struct ClientWork {
  /// Work that is `open` at the end of an attempt needs another one.
  enum class State : std::uint8_t { open, done, failed };

  /// Fails the work if its deadline has passed. It keeps the error of its last attempt, which may be none.
  bool has_time(dht::Instant now) noexcept {
    if (now >= deadline) state = State::failed;
    return state == State::open;
  }
  void fail(std::error_code cause) noexcept {
    state = State::failed;
    error = cause;
  }
  void note_conflict() noexcept {
    error = dht::Errc::conflict;
    ++conflicts;
  }

  dht::Instant deadline{};
  State state = State::open;
  std::error_code error{};
  std::size_t largest_group = SIZE_MAX;  ///< the most clients that its next attempt should have
  bool runs_last = false;                ///< it may lose again, so others should not build on its writes
  unsigned conflicts = 0;
  std::size_t lost_key_hash = 0;  ///< of the key of the last conflict; see ContendedKeys
  std::uint64_t priority = 0;     ///< see `claim_priority`
};

/// See claim.h.
struct Claim {
  std::uint64_t priority = 0;
  std::vector<std::string> keys{};
};

/// The limits of a round of scripts, or the total ones of a transaction.
struct TransactionLimits {
  bool are_total = false;

  std::size_t steps() const noexcept { return are_total ? dht::kMaxTotalTransactionSteps : dht::kMaxPartitionSteps; }
  std::size_t bytes() const noexcept { return are_total ? dht::kMaxTotalTransactionBytes : dht::kMaxTransactionBytes; }
  bool allow(const dht::base::TransactionSize& size) const noexcept {
    return !size.is_too_large() || size.bytes() <= bytes();
  }
};

class OptimisticTransaction {
 public:
  enum class Next : std::uint8_t { send, compute, end };
  /// After so many conflicts all clients start over in smaller groups, which separates the losers from the rest.
  static constexpr unsigned kMostCommits = 4;
  static constexpr std::chrono::milliseconds kLeastTime{500};  ///< a shorter timeout proves no fault of the cluster

  explicit OptimisticTransaction(CopyRules rules, TransactionLimits limits = {}) noexcept
      : limits_(limits), entries_(rules) {}

  /// Returns false if it is too late. Otherwise the work must live until `commit`, and then while it is open.
  bool join(ClientWork& work, dht::Instant now);
  /// Call this between the first `need` and the first read. The oldest priority counts, and zero is none.
  void claim(std::uint64_t priority);
  /// Has the keys that were claimed, and that no commit has released.
  Claim& open_claim() noexcept { return claim_; }
  /// Adds a key to the next read, unless it is known. The key must stay valid until `take`.
  void need(std::string_view key);
  /// Adds the pages that a computation has lacked.
  void need_pages() { entries_.take_questions(steps_); }
  void need_pages_of(std::string_view key) { entries_.take_question(key, steps_); }
  /// Adds the key's `EntryCopies::absolute_expiry` to the read that has its entry.
  void need_absolute_expiry(std::string_view key) {
    steps_.push_back({.key = key, .flags = dht::base::kAbsoluteExpiry});
  }
  /// May be called again for keys that the computation finds.
  Next read() const noexcept { return steps_.empty() ? Next::compute : Next::send; }
  /// False after several reads. Only the commit then proves that the entries have existed together.
  bool is_snapshot() const noexcept { return reads_ <= 1; }

  EntryCopies& entries() noexcept { return entries_; }
  /// Takes the entries as `work` has left them. Returns the bytes that it changes for the others.
  std::size_t add_result(ClientWork& work, EntryCopies&& used);
  bool has_results() const noexcept { return !results_.empty(); }
  /// Stores the results, with one step for each key. If a key is watched, each client has its own steps.
  Next commit();
  /// Calls `visit` with each work that the present commit writes for.
  void for_each_writer(auto visit) const {
    for (const Part& part : waiting_) {
      if (part.writes) visit(*part.work);
    }
  }
  /// Makes the partition of `key` decide the present commit. The key must stay valid until `take`.
  void make_home(std::string_view key) { steps_.insert(steps_.begin(), read_without_value(key)); }
  /// For a single client that has computed steps. `checks` are the first steps that are sent, `writes` the last.
  Next commit(std::vector<Step> checks, std::span<const Step> writes);

  std::span<const Step> steps() const noexcept { return steps_; }
  /// A commit that is given up has an unknown outcome, so it gets at least kLeastTime, even after the deadline.
  std::chrono::milliseconds timeout(dht::Instant now) const noexcept;
  dht::TransactionOptions options(dht::Instant now) const noexcept {
    return {.deadline = timeout(now), .extras = {.claim = claim_.priority, .ends_claim = commits_ > 0}};
  }
  /// Moves the values out of the result of a read. After dht::base::kKeyIsLocked and kRecordIsRefused all open work
  /// stays open, so fail the work that has caused the error before this call.
  Next take(std::error_code error, dht::TransactionResult& result, dht::Instant now);

 private:
  struct Part {
    ClientWork* work = nullptr;
    bool writes = false;
    EntryCopies used{};
  };

  dht::Instant first_deadline() const noexcept;
  Next take_reads(dht::TransactionResult& result, dht::Instant now);
  void note_lost(std::string_view key);
  Next commit_by_member();
  Next commit_without(std::string_view changed_key, dht::Instant now);
  Next end_in_conflict(dht::Instant now);
  Next end(std::error_code error);

  TransactionLimits limits_;
  EntryCopies entries_;
  std::vector<Step> steps_;
  std::vector<Part> waiting_;  ///< for the answer to `steps_`
  std::vector<Part> results_;  ///< for the next commit
  dht::base::TransactionSize read_size_;
  std::size_t page_bytes_ = 0;
  Claim claim_;
  bool has_watched_key_ = false;
  unsigned reads_ = 0;
  unsigned commits_ = 0;
  dht::Instant began_{};
};

}  // namespace dhtd::redis
