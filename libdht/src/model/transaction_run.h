// TransactionRun: carries out the steps of a transaction on copies of its entries. The caller reads the entries, calls
// `run`, and stores the changes. Nodes and the fake table share this class, so they behave alike.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/error.h>
#include <dht/function.h>
#include <dht/storage.h>
#include <dht/table.h>
#include <dht/transaction.h>

#include "model/edit.h"
#include "model/internal_errors.h"
#include "model/key_state.h"
#include "model/member_changes.h"
#include "model/reserved_keys.h"
#include "model/sorted_set.h"
#include "model/step_flags.h"
#include "model/tree/open_trees.h"

namespace dht::base {

/// Returns the time left until `expires_at_ms`, never below zero. Returns nullopt if `expires_at_ms` is zero, which
/// means that the entry does not end.
std::optional<std::chrono::milliseconds> ttl_at(std::uint64_t now_ms, std::uint64_t expires_at_ms) noexcept;
/// Returns when an entry ends that is written at `now_ms`. `before_ms` is the end of the entry that it replaces.
std::uint64_t expiry_after(const Ttl& ttl, std::uint64_t now_ms, std::uint64_t before_ms) noexcept;

/// Returns the reason to refuse an operation on this key, or no error.
inline std::error_code check_key(std::string_view key, std::size_t max_key_bytes) noexcept {
  if (key.empty() || is_reserved_key(key)) return Errc::invalid_argument;
  return key.size() > max_key_bytes ? Errc::too_large : std::error_code();
}
/// True if the steps are within `max_steps` and kMaxTransactionBytes.
bool fits_one_partition(std::span<const TransactionStep> steps, std::size_t max_steps) noexcept;
/// True if the steps are within kMaxTotalTransactionSteps and kMaxTotalTransactionBytes.
bool fits_several_partitions(std::span<const TransactionStep> steps) noexcept;
/// Returns the reason to refuse these steps wherever their keys are, or no error. See also
/// `TransactionParts::are_within_limits`.
std::error_code check_steps(std::span<const TransactionStep> steps, std::size_t max_key_bytes,
                            std::size_t max_value_bytes) noexcept;

inline bool only_reads(std::span<const TransactionStep> steps) noexcept {
  return std::ranges::none_of(steps, &TransactionStep::may_write);
}

/// The result of an addition does not count, because it is only a number.
inline bool may_return_value(const TransactionStep& step) noexcept {
  if (step.action == TransactionStep::Action::add) return false;
  return step.returns != TransactionStep::Returns::nothing || step.action == TransactionStep::Action::edit;
}

inline std::size_t value_bytes_in(const TransactionResult& result) noexcept {
  std::size_t bytes = 0;
  for (const StepResult& step : result.steps)
    bytes += step.value ? step.value->size() : 0;
  return bytes;
}

/// Only the time left matters for a copy of an entry, so its time stands still. Zero would mean no expiry.
inline constexpr std::uint64_t kCopyTimeMs = 1;
/// The entry that a read step has found, for a TransactionRun at kCopyTimeMs.
std::optional<StoredEntry> copy_of_entry(StepResult read);

/// Does a put or an erase as a transaction of one step, which can also compare the value of an entry.
OperationId write_as_transaction(Table& table, const WriteRequest& request, const WriteOptions& options,
                                 WriteHandler handler);

/// Adds up the sizes of entries, and compares them with kMaxTransactionBytes.
class TransactionSize {
 public:
  void add(std::size_t bytes) noexcept {
    others_ += std::min(bytes, largest_);
    largest_ = std::max(bytes, largest_);
  }
  void add(const TransactionStep& step) noexcept {
    // A step may replace a value by comparing it. Both values count as one entry, if a frame has room for both.
    const std::size_t written = step.key.size() + step.value.size() + step.events.size();
    const std::size_t compared = step.condition.value.size();
    if (written + compared <= kMaxValueBytes) return add(written + compared);
    add(written);
    add(compared);
  }
  std::size_t bytes() const noexcept { return largest_ + others_; }
  bool is_too_large() const noexcept { return others_ > kMaxTransactionBytes; }
  /// True if the entries are too large even for a transaction over several partitions.
  bool exceeds_total() const noexcept { return is_too_large() && bytes() > kMaxTotalTransactionBytes; }

 private:
  std::size_t largest_ = 0;
  std::size_t others_ = 0;
};

inline TransactionSize size_of_steps(std::span<const TransactionStep> steps) noexcept {
  TransactionSize size;
  for (const TransactionStep& step : steps)
    size.add(step);
  return size;
}

/// The request memory of a transaction that waits.
inline std::size_t memory_of_steps(std::span<const TransactionStep> steps) noexcept {
  return steps.size_bytes() + size_of_steps(steps).bytes();
}

/// What a partition knows about the past of its absent keys; see kAbsenceMarkBit.
class AbsenceMarks {
 public:
  enum class Erased : std::uint8_t { no, yes, perhaps };

  virtual Version present_mark() const noexcept = 0;
  /// Whether the key was erased after `mark` was the present mark.
  virtual Erased erased_since(Version mark, std::string_view key) const noexcept = 0;

 protected:
  ~AbsenceMarks() = default;
};

class TransactionRun {
 public:
  using KeyState = base::KeyState;
  /// Gets true if the version is for a head (model/tree/head.h).
  using NextVersion = Function<Version(bool)>;

  /// The steps and their bytes must outlive this object, or stay valid until `own_bytes` is called.
  explicit TransactionRun(std::span<const TransactionStep> steps);
  TransactionRun(TransactionRun&&) noexcept = default;
  TransactionRun& operator=(TransactionRun&&) noexcept = default;

  /// Copies the steps with their keys and values, for a transaction that must wait.
  void own_bytes();
  std::span<const TransactionStep> steps() const noexcept { return steps_; }
  /// The keys of all steps, each once.
  std::span<KeyState> keys() noexcept { return keys_.empty() ? std::span(&only_key_, 1) : std::span(keys_); }
  std::span<const KeyState> keys() const noexcept {
    return keys_.empty() ? std::span(&only_key_, 1) : std::span(keys_);
  }

  /// The index in `keys()` of the key of a step.
  std::size_t key_of_step(std::size_t step) const noexcept { return keys_.empty() ? 0 : key_of_step_[step]; }

  /// Forgets the entries and all that `run` has done, so that the steps can run again.
  void reset();
  /// Takes the present entry of `keys()[index]`. Call this for each key before `run`.
  void set_entry(std::size_t index, std::optional<StoredEntry> entry) noexcept;
  /// Call this before `run` for each key of which watchers must see the change of each member, with its events.
  void watch(std::size_t index);
  /// True if the values that were read exceed their limit. `run` then fails, so read no further entries.
  bool has_read_too_much() const noexcept { return read_.exceeds_total(); }
  std::size_t read_bytes() const noexcept { return read_.bytes() + (trees_ ? trees_->read_bytes() : 0); }

  /// Carries out all steps at the cluster time `now_ms`. `next_version` gives the version of each change. After an
  /// error nothing may be stored, and `result()` names the step that failed, if any step ran. `max_value_bytes` limits
  /// what edits make. Without `marks`, an absent key always has version zero. If `paging.store` does not give a
  /// page, all steps still run, so that they ask for further pages, and then the error is Errc::corrupt.
  std::error_code run(std::uint64_t now_ms, std::size_t max_value_bytes, NextVersion next_version,
                      const AbsenceMarks* marks = nullptr, const Paging& paging = {});
  /// True after `run` if a page was missing or unsound. For a copy that is no error, but its results mean nothing.
  bool has_gap() const noexcept { return trees_ && trees_->has_gap(); }
  std::size_t changed_page_bytes() const noexcept { return trees_ ? trees_->changed_bytes() : 0; }
  TransactionResult& result() noexcept { return result_; }
  /// The changes to store: the last one of each key, or that of each member if the key is watched. A key that the steps
  /// have created and erased has an erase, so that absence marks fail. Pages and their PageNote come last. The views
  /// refer to this object and the steps.
  std::span<const StorageChange> changes();
  bool changes_a_key_twice() const noexcept { return member_changes_ && member_changes_->repeats_a_key(); }

 private:
  /// The part of an EditResult that the entry and the StepResult do not have.
  struct Edited {
    bool is_change = false;
    std::string_view events{};
  };

  KeyState& state_of_step(std::size_t i) noexcept { return keys()[key_of_step(i)]; }
  OpenTrees& trees();
  std::error_code run_steps(std::uint64_t now_ms, NextVersion& next_version);
  std::error_code finish();
  std::optional<std::size_t> step_with_gap() const noexcept;
  std::error_code run_step(const TransactionStep& step, KeyState& state, StepResult& result, std::uint64_t now_ms,
                           NextVersion& next_version);
  std::error_code run_watched_step(std::size_t i, std::uint64_t now_ms, NextVersion& next_version);
  bool holds(const Precondition& condition, KeyState& state);
  std::optional<Errc> refusal_of_condition(const TransactionStep& step, const KeyState& state) const noexcept;
  std::error_code return_value(KeyState& state, StepResult& result);
  std::error_code return_value_after(const TransactionStep& step, KeyState& state, StepResult& result);
  std::uint64_t expiry_of_put(const TransactionStep& step, std::uint64_t by_ttl_ms) noexcept;
  Edited edit_step(const TransactionStep& step, KeyState& state, StepResult& result, std::uint64_t now_ms,
                   NextVersion& next_version);
  Edited edit(std::string_view edit, const Ttl& ttl, KeyState& state, StepResult& result, std::uint64_t now_ms,
              const EditContext& context = {});
  Edited edit_by_list(const TransactionStep& step, KeyState& state, StepResult& result, std::uint64_t now_ms);
  static std::error_code add(const TransactionStep& step, std::optional<StoredEntry>& entry, std::uint64_t now_ms);

  std::span<const TransactionStep> steps_;
  std::optional<OwnedSteps> owned_;
  // Most transactions have one step. Their key and change are in the object, so that they need no memory of their own.
  KeyState only_key_;
  std::vector<KeyState> keys_;              ///< empty if there is one step
  std::vector<std::uint32_t> key_of_step_;  ///< empty if there is one step
  StorageChange only_change_;
  std::vector<StorageChange> changes_;
  std::unique_ptr<MemberChanges> member_changes_;  ///< null unless a key is watched
  std::unique_ptr<OpenTrees> trees_;               ///< null until a step meets a large collection
  const Paging* paging_ = nullptr;                 ///< during `run`
  TransactionSize read_;
  TransactionSize changed_;
  std::size_t max_value_bytes_ = 0;
  const AbsenceMarks* marks_ = nullptr;
  std::size_t edited_bytes_ = 0;
  std::size_t queried_bytes_ = 0;
  TransactionResult result_;
};

}  // namespace dht::base
