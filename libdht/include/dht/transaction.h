// TransactionStep: one step of a transaction. A transaction is a list of steps on any keys. All steps take effect at
// one moment, or none does. A transaction in one partition is faster, and keys with the same {tag} share a partition.
//
//   table.transact({TransactionStep::put("cart:items", "3", Precondition::matches(version)),
//                   TransactionStep::add("cart:changes", 1)});
//
// Steps run in their order, and each step sees what the earlier steps did.
//
// Thread rule: plain values.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include <dht/detail/shared_buffer.h>
#include <dht/entry.h>

namespace dht {

/// The most steps that a transaction has in one partition, if the cluster has kLargeTransactionsProtocol.
inline constexpr std::size_t kMaxPartitionSteps = 8192;
/// The same for an older protocol version. So every cluster takes this many steps, wherever their keys are.
inline constexpr std::size_t kMaxTransactionSteps = 1024;
/// The most bytes of keys and values that a transaction has in one partition, not counting its largest entry. The limit
/// holds separately for the steps, the changed entries and the result. Above it the error is Errc::too_large. The steps
/// may read kMaxTotalTransactionBytes in one partition, and if none of them writes, they may also return as much.
inline constexpr std::size_t kMaxTransactionBytes = 8 * 1024 * 1024;
/// The limits of a transaction over several partitions as a whole. The bytes count separately for the keys and values
/// of the steps, and for the values in the result. If it writes, the values that it reads and writes have at most twice
/// these bytes together.
inline constexpr std::size_t kMaxTotalTransactionSteps = std::size_t{64} * 1024;
inline constexpr std::size_t kMaxTotalTransactionBytes = std::size_t{64} * 1024 * 1024;
/// A transaction fails with Errc::too_large if its edits work on more than this many bytes of values before the last
/// one. Edits of a hash or set that follow each other count its value once.
inline constexpr std::size_t kMaxEditedBytes = 64 * 1024 * 1024;

/// The range that the sum of an addition must be in, with both ends.
struct Bounds {
  std::int64_t min = INT64_MIN;
  std::int64_t max = INT64_MAX;

  bool operator==(const Bounds&) const = default;
};

/// A step from a factory (`read`, `check`, `put`, `erase`, `add`, `expire`, `Edit::on`, `Lock::guard`) owns copies of
/// its key, its value and its condition's value. Copies of the step share these bytes. If you set `key` or `value`
/// yourself, nothing is copied, and the view must be valid during the call that takes the step.
struct TransactionStep {
  enum class Action : std::uint8_t {
    read,   ///< changes nothing
    put,    ///< inserts or overwrites the entry
    erase,  ///< removes the entry, if there is one
    /// Adds `amount` to the value, a decimal integer of 64 bits. An absent key counts as 0. An entry that exists keeps
    /// its end; `ttl` is only for a new entry.
    add,
    expire,  ///< sets or removes the end of the entry, as `ttl` says; the entry gets a new version
    edit,    ///< changes or reads a part of a value; `Edit::on` (dht/collections.h) makes such a step
  };
  /// For `expire`: the step is skipped unless this holds. `later` and `earlier` compare the new end with the present
  /// end. An entry without an end counts as ending last.
  enum class OnlyIf : std::uint8_t { always, has_no_ttl, has_ttl, later, earlier };
  /// `string_before` is `value_before`, but makes the step fail with Errc::wrong_type if the value is a hash or set.
  enum class Returns : std::uint8_t { nothing, value_before, value_after, string_before };

  Action action = Action::read;
  std::string_view key{};
  std::string_view value{};  ///< for `put`
  std::int64_t amount = 0;   ///< for `add`
  Precondition condition{};
  /// What happens if `condition` does not hold. False: the transaction fails with Errc::precondition_failed, and
  /// nothing is changed. True: only this step is skipped. The same holds for a failed edit and for Errc::wrong_type.
  bool skips = false;
  Ttl ttl{};
  OnlyIf only_if = OnlyIf::always;
  Returns returns = Returns::nothing;  ///< which value goes into `StepResult::value`
  // Only libdht and its server set the next three fields. A copy of the step must keep them.
  std::uint8_t flags = 0;
  std::uint16_t member = 0;       ///< tells the callers apart if a transaction has the steps of several
  std::string_view events{};      ///< the keyspace notifications of its change, if they do not follow from the step
  detail::SharedBuffer buffer{};  ///< owns the key and the value that a factory has copied

  /// False for a read, and for an edit that only searches, such as that of `Hash::get`.
  bool may_write() const noexcept;

  static TransactionStep read(std::string_view key, const Precondition& condition = {});
  /// Only requires that `condition` holds. Unlike `read`, it does not return the value.
  static TransactionStep check(std::string_view key, const Precondition& condition);
  static TransactionStep put(std::string_view key, std::string_view value, const Precondition& condition = {},
                             Ttl ttl = {});
  static TransactionStep put(std::string_view key, std::string_view value, std::convertible_to<Ttl> auto ttl) {
    return put(key, value, Precondition(), ttl);
  }
  static TransactionStep erase(std::string_view key, const Precondition& condition = {});
  static TransactionStep add(std::string_view key, std::int64_t amount, Ttl ttl = {});
  /// Fails with Errc::precondition_failed if the sum would be out of `bounds`: `add("stock", -1, {.min = 0})`. The step
  /// is an `edit`, which a primary of release 0.8.0 refuses with Errc::invalid_argument.
  template <typename = void>  // so that `{}` still means a Ttl
  static TransactionStep add(std::string_view key, std::int64_t amount, const Bounds& bounds, Ttl ttl = {}) {
    return add_within(key, amount, bounds, ttl);
  }
  static TransactionStep expire(std::string_view key, Ttl ttl);

 private:
  static TransactionStep add_within(std::string_view key, std::int64_t amount, const Bounds& bounds, Ttl ttl);
};

/// Steps with copies of their keys and values, however the steps were made, for a table that begins a transaction
/// later. Copies of an object share the bytes.
class OwnedSteps {
 public:
  explicit OwnedSteps(std::span<const TransactionStep> steps)
      : steps_(steps.begin(), steps.end()), bytes_(std::make_shared<std::string>()) {
    std::size_t size = 0;
    for (const TransactionStep& step : steps_)
      size += step.key.size() + step.value.size() + step.condition.value.size() + step.events.size();
    bytes_->reserve(size);  // the views stay valid, because the bytes never move
    for (TransactionStep& step : steps_) {
      for (std::string_view* view : {&step.key, &step.value, &step.condition.value, &step.events}) {
        if (view->empty()) continue;
        const std::size_t begin = bytes_->size();
        bytes_->append(*view);
        *view = std::string_view(*bytes_).substr(begin);
      }
    }
  }

  std::span<const TransactionStep> get() const noexcept { return steps_; }

 private:
  std::vector<TransactionStep> steps_;
  std::shared_ptr<std::string> bytes_;
};

struct StepResult {
  bool is_done = false;                            ///< false if the step was skipped
  bool existed = false;                            ///< true if the key existed before the step
  Version version = 0;                             ///< the entry's version after the step; zero if there is no entry
  std::optional<std::chrono::milliseconds> ttl{};  ///< the time left until the entry's end, after the step
  std::optional<Value> value{};                    ///< see `TransactionStep::returns`; nullopt if there is no entry
  std::error_code error{};                         ///< why a step was skipped although its condition held

  bool operator==(const StepResult&) const = default;
};

struct TransactionResult {
  /// One result for each step. Empty if the transaction failed.
  std::vector<StepResult> steps{};
  /// The index of a step that made the transaction fail: by its condition, by a failed change, or by its size. With
  /// keys in several partitions, an earlier step may fail, too.
  std::optional<std::size_t> failed_step{};
  /// A measure of the cost: the bytes of values that the primary has read and written. Zero if that is not known.
  std::size_t touched_bytes = 0;

  /// Ignores the cost.
  bool operator==(const TransactionResult& other) const {
    return steps == other.steps && failed_step == other.failed_step;
  }
  /// For `auto [steps, failed_step] = table.transact(...)`.
  template <std::size_t Index, typename Self>
  requires std::is_same_v<std::remove_cvref_t<Self>, TransactionResult>
  friend auto&& get(Self&& self) noexcept {
    return std::get<Index>(std::forward_as_tuple(std::forward<Self>(self).steps, std::forward<Self>(self).failed_step));
  }
};

}  // namespace dht

template <>
struct std::tuple_size<dht::TransactionResult> : std::integral_constant<std::size_t, 2> {};
template <std::size_t Index>
struct std::tuple_element<Index, dht::TransactionResult>
    : std::tuple_element<Index, std::tuple<std::vector<dht::StepResult>, std::optional<std::size_t>>> {};
