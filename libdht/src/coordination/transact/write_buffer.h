// WriteBuffer: what one attempt of a transaction has read, and the steps that it will commit. Pure logic.
//
// A step is *deferred* while nobody needs its result, so its key is not read, and cannot conflict. Otherwise the steps
// of a key run on a copy of its entry. The commit then requires the version that was read, so their conditions are
// decided, and are not sent.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/storage.h>
#include <dht/transaction.h>

#include "model/tree/tree_copy.h"

namespace dht::coordination {

class WriteBuffer {
 public:
  /// A deferred step that cannot be applied. It fails the whole transaction.
  struct Failure {
    std::error_code error{};
    std::string key{};
  };

  /// False if `run` needs the key's entry first.
  bool knows(std::string_view key) const;
  /// Takes the results of one snapshot. A key that is known already keeps its entry.
  void add_reads(std::span<const TransactionStep> reads, std::span<StepResult> results);
  /// All keys must be known. After an error the steps have changed nothing. If they lack pages, the error is
  /// Errc::corrupt, and `questions` gets the reads of these pages. Without questions the stored tree is corrupt.
  std::error_code run(std::span<const TransactionStep> steps, TransactionResult& result,
                      std::vector<TransactionStep>& questions);
  /// Returns the index of a question whose collection has changed, if there is one.
  std::optional<std::size_t> add_pages(std::span<const TransactionStep> questions, std::span<const StepResult> answers);
  void defer(const TransactionStep& step);

  /// Call this when the function has ended, before `failure` and `commit_steps`.
  void finish();
  const Failure& failure() const noexcept { return failure_; }
  // These steps refer to this object. They are empty if there is nothing to check or to change.
  std::vector<TransactionStep> commit_steps() const;
  /// They hold while all that was read is unchanged.
  std::vector<TransactionStep> guard_steps() const;
  /// They prove that all reads were true at one moment. One snapshot needs no proof.
  std::vector<TransactionStep> validation_steps() const {
    return snapshots_ > 1 ? guard_steps() : std::vector<TransactionStep>();
  }
  /// True if this step of the commit requires the version that was read.
  bool is_guard(const TransactionStep& step) const;
  /// The guarded keys, if they and their values are few enough to be read together.
  std::vector<std::string> keys_to_prefetch() const;

 private:
  struct Key {
    std::optional<Version> read_version{};
    std::size_t read_bytes = 0;
    bool is_guarded = false;
    bool is_current = false;  ///< `entry` is the result of the first `decided` steps
    std::optional<StoredEntry> entry{};
    base::TreeCopy pages{};
    std::vector<TransactionStep> steps{};
    std::size_t decided = 0;
  };
  using Keys = std::map<std::string, Key, std::less<>>;

  Key& state_of(std::string_view key);
  bool catch_up(std::string_view name, Key& key);
  /// Nullopt if the steps lack pages.
  std::optional<std::error_code> run_on_copies(std::span<const TransactionStep> steps, TransactionResult& result);

  Keys keys_;
  std::size_t snapshots_ = 0;
  /// Far above the versions of a cluster's clock, and below the absence marks.
  Version provisional_version_ = Version{1} << 62U;
  Failure failure_;
};

}  // namespace dht::coordination
