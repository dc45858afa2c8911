#include "node/transactions/snapshot_read.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>
#include <vector>

#include "base/accounting/flow.h"
#include "base/mutex.h"
#include "model/transaction_parts.h"
#include "node/session/transactions/collected_result.h"

namespace dht::node {
namespace {

/// After so many conflicts the read takes intents, so that writers cannot starve it.
constexpr int kMostSnapshotConflicts = 2;

std::vector<TransactionStep> with_absence_marks(std::span<const TransactionStep> steps) {
  std::vector<TransactionStep> marked(steps.begin(), steps.end());
  for (TransactionStep& step : marked)
    step.flags |= base::kMarksAbsence;
  return marked;
}

class SnapshotRead final : public std::enable_shared_from_this<SnapshotRead> {
 public:
  SnapshotRead(SnapshotParts parts, std::span<const TransactionStep> steps, const TransactionOptions& options,
               TransactionHandler handler)
      : parts_(std::move(parts)),
        steps_(steps),
        extras_{options.extras.claim, options.extras.ends_claim, options.extras.fails_if_locked},
        deadline_(table_.now() + std::min(options.deadline, kLongestTime)),
        handler_(std::move(handler)) {}

  OperationId start() {
    if (!split_.are_within_limits(kMaxPartitionSteps)) return base::refuse(Errc::too_large, std::move(handler_));
    const auto on_error = [self = shared_from_this()](std::error_code error) { self->answer(error, {}); };
    if (parts_.operations.add_call(id_, deadline_, on_error)) read();
    return is_over_ ? 0 : id_;
  }

 private:
  using Failure = std::pair<std::error_code, TransactionResult>;
  using OnAnswer = void (SnapshotRead::*)(const base::TransactionPart&, std::error_code, TransactionResult);

  std::chrono::milliseconds time_left() const {
    return std::chrono::ceil<std::chrono::milliseconds>(deadline_ - table_.now());
  }

  template <OnAnswer kOnAnswer>
  void send(const base::TransactionPart& part, std::span<const TransactionStep> steps, std::chrono::milliseconds time) {
    TransactionHandler handler = [self = shared_from_this(), &part](std::error_code error, TransactionResult result) {
      (self.get()->*kOnAnswer)(part, error, std::move(result));
    };
    if (is_over_) return;
    request::Transact request{.borrowed = steps, .extras = extras_};
    // A claim must last until the validation.
    if (kOnAnswer == &SnapshotRead::on_read) request.extras.ends_claim = false;
    parts_.session->requests().submit(std::move(request), time, handler, {});
  }

  void read() {
    {
      const base::Lock lock(mutex_);
      result_ = CollectedResult(split_.step_count());
    }
    unanswered_ = split_.get().size();
    const std::chrono::milliseconds time = time_left();
    for (const base::TransactionPart& part : split_.get())
      send<&SnapshotRead::on_read>(part, part.steps, time);
  }

  /// A step fails by the entry of its own key, so one partition decides a failure.
  void on_read(const base::TransactionPart& part, std::error_code error, TransactionResult result) {
    if (!error && result.steps.size() != part.steps.size()) error = Errc::not_applied;
    const TransactionResult failure = error ? part.failure(result) : TransactionResult();
    if (!error) error = keep(part, std::move(result));
    if (error) fail(error, failure);
    if (--unanswered_ > 0) return;
    if (!end_if_failed()) validate();
  }

  /// A holder's failure waits for the other answers, because a late request could disturb its next claim.
  void fail(std::error_code error, const TransactionResult& failure) {
    if (extras_.claim == 0) return end(error, failure);
    const base::Lock lock(mutex_);
    if (!failure_) failure_ = {error, failure};
  }

  bool end_if_failed() {
    if (extras_.claim == 0) return false;
    std::optional<Failure> failure;
    {
      const base::Lock lock(mutex_);
      failure = failure_;
    }
    if (failure) end(failure->first, failure->second);
    return failure.has_value();
  }

  std::error_code keep(const base::TransactionPart& part, TransactionResult result) {
    const base::Lock lock(mutex_);
    return is_over_ ? Errc::cancelled : result_.add(part, std::move(result), parts_.memory);
  }

  void validate() {
    std::vector<TransactionStep> checks;
    checks.reserve(split_.step_count());
    {
      const base::Lock lock(mutex_);
      if (is_over_) return;
      for (const base::TransactionPart& part : split_.get()) {
        for (const std::uint32_t place : part.places)
          checks.push_back(
              {.key = steps_.get()[place].key, .condition = Precondition::matches(result_.get().steps[place].version)});
      }
    }
    has_conflict_ = false;
    unanswered_ = split_.get().size();
    // The first round has counted the keys for their client.
    const base::FlowScope no_client(nullptr);
    const std::chrono::milliseconds time = time_left();
    std::span<const TransactionStep> unsent = checks;
    for (const base::TransactionPart& part : split_.get()) {
      send<&SnapshotRead::on_validated>(part, unsent.first(part.steps.size()), time);
      unsent = unsent.subspan(part.steps.size());
    }
  }

  void on_validated(const base::TransactionPart& part, std::error_code error, TransactionResult versions) {
    if (error && error != Errc::precondition_failed) fail(error, part.failure(versions));
    if (error) has_conflict_ = true;
    if (--unanswered_ > 0 || is_over_ || end_if_failed()) return;
    if (!has_conflict_) return succeed();
    ++parts_.metrics.transactions.snapshot_conflicts;
    ++conflicts_;
    conflicts_ < kMostSnapshotConflicts ? read() : read_with_intents();
  }

  void succeed() {
    TransactionResult result;
    {
      const base::Lock lock(mutex_);
      result = std::move(result_.get());
    }
    for (std::size_t i = 0; i < result.steps.size(); ++i) {
      if (!result.steps[i].existed && !base::has_flag(steps_.get()[i], base::kMarksAbsence))
        result.steps[i].version = 0;
    }
    ++parts_.metrics.transactions.snapshots;
    end({}, std::move(result));
  }

  void read_with_intents() {
    TransactionHandler handler = std::bind_front(&SnapshotRead::end, shared_from_this());
    if (is_over_) return;
    parts_.session->requests().submit(
        request::Transact{.borrowed = steps_.get(), .is_cross_partition = true, .extras = extras_}, time_left(),
        handler, {});
  }

  void end(std::error_code error, TransactionResult result) {
    if (parts_.operations.take(id_)) answer(error, std::move(result));
  }

  void answer(std::error_code error, TransactionResult result) {
    is_over_ = true;
    {
      const base::Lock lock(mutex_);  // other partitions may answer much later
      result_ = {};
    }
    std::exchange(handler_, nullptr)(error, std::move(result));
  }

  const SnapshotParts parts_;
  const PartitionTable& table_ = parts_.session->table();
  const OwnedSteps steps_;
  const base::TransactionParts split_{with_absence_marks(steps_.get()),
                                      [this](std::string_view key) { return table_.partition_of(key); }};
  const OperationId id_ = parts_.operations.next_id();
  const detail::TransactionExtras extras_;  ///< a read has no records
  const Instant deadline_;
  TransactionHandler handler_;
  std::atomic<bool> is_over_ = false;
  std::atomic<std::size_t> unanswered_ = 0;  ///< of the present round; the last answer begins the next
  std::atomic<bool> has_conflict_ = false;
  int conflicts_ = 0;
  base::Mutex mutex_;
  CollectedResult result_ DHT_GUARDED_BY(mutex_);
  std::optional<Failure> failure_ DHT_GUARDED_BY(mutex_);
};

}  // namespace

OperationId read_snapshot(SnapshotParts parts, std::span<const TransactionStep> steps,
                          const TransactionOptions& options, TransactionHandler handler) {
  return std::make_shared<SnapshotRead>(std::move(parts), steps, options, std::move(handler))->start();
}

}  // namespace dht::node
