#include "node/session/transactions/coordinator.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/handler_scope.h"
#include "base/mutex.h"
#include "model/transaction_cost.h"
#include "model/transaction_parts.h"
#include "node/session/transactions/collected_result.h"

namespace dht::node {
namespace {

using replica::AbortCause;

/// What the attempts of one transaction share.
struct CoordinatedTransaction {
  CoordinatedTransaction(const Coordinators::Parts& of_session, OwnedTransaction all)
      : session(of_session), request(std::move(all)) {}

  const base::TransactionPart& home() const noexcept { return parts.get().front(); }
  std::span<const base::TransactionPart> participants() const noexcept { return parts.get().subspan(1); }
  /// The sender repeats a read after Errc::not_applied, and expects no other doubt.
  void answer(std::error_code error, TransactionResult result = {}) {
    // It then waits at its home, before it locks any key.
    if (error == base::kKeyIsLocked && !request.extras.fails_if_locked) error = AbortCause::route_again;
    if (error == AbortCause::route_again) error = wire::kWrongTerm;  // the sender routes such a write again
    const bool is_in_doubt = error == wire::kWrongTerm || error == Errc::outcome_unknown;
    if (is_in_doubt && base::only_reads(request.steps.get())) error = Errc::not_applied;
    std::exchange(handler, nullptr)(error, std::move(result));
  }

  const Coordinators::Parts& session;
  const std::shared_ptr<void> owner = session.resolver.keep_alive();
  PartitionTable& table = session.primaries.table;
  const OwnedTransaction request;
  const base::TransactionParts parts{request.steps.get(),
                                     [this](std::string_view key) { return table.partition_of(key); }};
  Instant deadline{};
  std::uint64_t priority = 0;
  TransactionHandler handler{};
};

/// One attempt, with an id of its own. Its operations keep it alive.
class TransactionAttempt final : public std::enable_shared_from_this<TransactionAttempt> {
 public:
  /// `awaited` is null, or a part with a key that is locked for long. It then prepares alone, and the others follow its
  /// vote, so that their keys stay free meanwhile.
  TransactionAttempt(std::shared_ptr<CoordinatedTransaction> transaction, std::uint32_t earlier_attempts,
                     const base::TransactionPart* awaited = nullptr)
      : transaction_(std::move(transaction)), earlier_attempts_(earlier_attempts), awaited_(awaited) {}

  void begin();

 private:
  class CommitOperation;
  using Failure = std::pair<std::error_code, TransactionResult>;

  void prepare_others();
  void prepare(const base::TransactionPart& part);
  void on_vote(const base::TransactionPart& part, std::error_code error, TransactionResult vote);
  void commit();
  void run_commit(Primary& home);
  void on_commit(std::error_code error, TransactionResult result);
  /// Call it only if the commit has certainly no number. With AbortCause::try_again, the next attempt follows.
  void abort(std::error_code error, TransactionResult failure = {});
  /// Returns true if the id was still open, and so has no decision.
  bool close();
  void retry();
  void end_commit_operation();
  replica::StoredDecision decision() const;

  const std::shared_ptr<CoordinatedTransaction> transaction_;
  const std::uint32_t earlier_attempts_;
  const base::TransactionPart* const awaited_;
  const Coordinators::Parts& session_ = transaction_->session;
  const wire::TransactionRef ref_{session_.primaries.scheduler.random(), transaction_->home().partition,
                                  transaction_->priority};
  const OperationId commit_id_ = session_.operations.next_id();

  base::Mutex mutex_;
  std::size_t missing_votes_ DHT_GUARDED_BY(mutex_) = transaction_->participants().size();
  std::vector<PartitionId> prepared_ DHT_GUARDED_BY(mutex_);  ///< these may have an intent
  CollectedResult result_ DHT_GUARDED_BY(mutex_){transaction_->parts.step_count()};
  std::size_t counted_bytes_ DHT_GUARDED_BY(mutex_) = 0;                  ///< of the votes so far
  const base::TransactionPart* locked_ DHT_GUARDED_BY(mutex_) = nullptr;  ///< the next attempt awaits this part
  bool is_aborted_ DHT_GUARDED_BY(mutex_) = false;
  bool retries_ DHT_GUARDED_BY(mutex_) = false;  ///< after the last vote, so that prepares do not pile up
  /// A holder learns of it after the last vote, because a late prepare would end its next hold.
  std::optional<Failure> failure_ DHT_GUARDED_BY(mutex_);
};

/// Lets the commit wait at the home like any other write. It is never sent, and never runs twice. The replica answers
/// the attempt directly, because the deadline must not hide a commit that is in flight.
class TransactionAttempt::CommitOperation final : public Operation {
 public:
  explicit CommitOperation(std::shared_ptr<TransactionAttempt> owner)
      : Operation({.target = request::Traits::Target::fixed_partition}, {request::Effect::writes}),
        owner_(std::move(owner)) {
    id = owner_->commit_id_;
    deadline = owner_->transaction_->deadline;
    partition = owner_->ref_.home;
  }

  bool must_wait(Primary& primary) const override {
    return primary.must_wait(owner_->ref_, owner_->transaction_->home().steps, timing.began);
  }
  void run(Primary& primary, RetryList& /*retries*/) override { owner_->run_commit(primary); }
  void fail(std::error_code error) override {
    const bool has_run = state == State::in_replica;
    if (owner_->close() || !has_run) owner_->abort(error == Errc::outcome_unknown ? Errc::not_applied : error);
  }

 private:
  const std::shared_ptr<TransactionAttempt> owner_;
};

void TransactionAttempt::begin() {
  if (base::HandlerScope::must_defer_answer()) {
    return session_.operations.post(session_.primaries.scheduler, [self = shared_from_this()](std::error_code error) {
      error ? self->transaction_->answer(error) : self->begin();
    });
  }
  const base::HandlerScope scope;
  bool is_open = false;
  const auto open = [&](Primary& home) {
    // The replica must not own the attempt, which owns the session.
    const auto on_abort = [weak = weak_from_this()](std::error_code error) {
      if (const auto self = weak.lock()) self->abort(error);
    };
    is_open = home.open({ref_.id, earlier_attempts_, transaction_->participants().size(), on_abort});
  };
  with_primary(session_.primaries, ref_.home, open, [](PartitionSlot&) {});
  if (!is_open) return transaction_->answer(AbortCause::route_again);
  if (awaited_ != nullptr) return prepare(*awaited_);
  prepare_others();
}

void TransactionAttempt::prepare_others() {
  for (const base::TransactionPart& part : transaction_->participants()) {
    if (&part != awaited_) prepare(part);
  }
}

void TransactionAttempt::prepare(const base::TransactionPart& part) {
  const auto on_answer = [self = shared_from_this(), &part](std::error_code error, TransactionResult vote) {
    self->on_vote(part, error, std::move(vote));
  };
  bool is_needless = false;
  {
    const base::Lock lock(mutex_);
    is_needless = is_aborted_;
  }
  if (is_needless) return on_answer(Errc::not_applied, {});
  request::Prepare request{{.borrowed = part.steps, .extras = transaction_->request.extras}, ref_};
  request.extras.fails_if_locked = &part != awaited_ && transaction_->table.shares_keys();
  session_.router.begin(
      make_operation(std::move(request), on_answer, session_.operations.next_id(), transaction_->deadline));
}

void TransactionAttempt::on_vote(const base::TransactionPart& part, std::error_code error, TransactionResult vote) {
  if (!error && vote.steps.size() != part.steps.size()) error = Errc::outcome_unknown;
  const bool may_have_intent = !error || error == Errc::outcome_unknown;
  // A prepare in doubt is never repeated under its id, because it could arrive after the release.
  if (error == Errc::outcome_unknown) error = AbortCause::try_again;
  TransactionResult failure = part.failure(vote);
  bool is_late = false;
  {
    const base::Lock lock(mutex_);
    is_late = is_aborted_;
    if (error == base::kKeyIsLocked && !transaction_->request.extras.fails_if_locked) {
      locked_ = &part;
      error = AbortCause::try_again;
    }
    if (!is_late && may_have_intent) prepared_.push_back(part.partition);
    if (!error) counted_bytes_ += base::counted_bytes(part.steps, vote);
    if (!error && counted_bytes_ > base::kMaxTotalTouchedBytes) error = Errc::too_large;
    if (!is_late && !error) error = result_.add(part, std::move(vote), session_.primaries.waiting_memory);
  }
  if (is_late && may_have_intent) session_.resolver.release(part.partition, ref_.id);
  if (!is_late && error) abort(error, std::move(failure));
  if (&part == awaited_) prepare_others();

  bool commits = false;
  bool retries = false;
  std::optional<Failure> late_failure;
  {
    const base::Lock lock(mutex_);
    if (--missing_votes_ > 0) return;
    commits = !is_aborted_;
    retries = retries_;
    late_failure = std::move(failure_);
  }
  if (commits) commit();
  if (retries) retry();
  if (late_failure) transaction_->answer(late_failure->first, std::move(late_failure->second));
}

void TransactionAttempt::commit() { session_.router.begin(std::make_unique<CommitOperation>(shared_from_this())); }

replica::StoredDecision TransactionAttempt::decision() const {
  replica::StoredDecision decided{ref_.id};
  decided.participants.reserve(transaction_->participants().size());
  for (const base::TransactionPart& part : transaction_->participants())
    decided.participants.push_back(part.partition);
  std::ranges::sort(decided.participants);
  return decided;
}

void TransactionAttempt::run_commit(Primary& home) {
  replica::Commit commit{.decision = {decision(), 0, session_.resolver.end_of_round(home.now())},
                         .part = transaction_->home(),
                         .caller_records = transaction_->request.caller_records};
  {
    const base::Lock lock(mutex_);
    commit.whole = std::move(result_.get());
    commit.counted_bytes = counted_bytes_;
  }
  std::optional<OwnedSteps> with_popped;
  if (commit.part.awaits_pop()) commit.part.steps = with_popped.emplace(commit.part.with_popped(commit.whole)).get();
  auto on_answer = [self = shared_from_this()](std::error_code error, TransactionResult result) {
    self->on_commit(error, std::move(result));
  };
  home.end_hold(transaction_->request.extras);
  home.commit(std::move(commit), transaction_->request.attempt, std::move(on_answer));
}

void TransactionAttempt::on_commit(std::error_code error, TransactionResult result) {
  end_commit_operation();
  // A numbered commit may still take effect, so it is never released.
  if (error && error != Errc::outcome_unknown) return abort(error, transaction_->home().failure(result));
  if (!error) {
    ++session_.primaries.metrics.transactions.commits;
    // The applies go first, so that the caller's next request seldom meets an intent.
    session_.resolver.apply(ref_.home, decision());
  }
  transaction_->answer(error, std::move(result));
}

void TransactionAttempt::abort(std::error_code error, TransactionResult failure) {
  const bool is_wounded = error == AbortCause::try_again;
  std::vector<PartitionId> prepared;
  bool has_all_votes = false;
  bool answers_later = false;
  {
    const base::Lock lock(mutex_);
    if (std::exchange(is_aborted_, true)) return;
    prepared = std::move(prepared_);
    result_ = {};
    has_all_votes = missing_votes_ == 0;
    retries_ = is_wounded && !has_all_votes;
    answers_later = error == Errc::precondition_failed && !has_all_votes && transaction_->request.extras.claim != 0;
    if (answers_later) failure_ = {error, failure};
  }
  end_commit_operation();
  close();
  for (const PartitionId participant : prepared)
    session_.resolver.release(participant, ref_.id);
  if (answers_later) return;
  if (!is_wounded) return transaction_->answer(error, std::move(failure));
  if (has_all_votes) retry();
}

bool TransactionAttempt::close() {
  bool was_open = false;
  transaction_->table.step_primary(ref_.home, [&](PrimaryRole& home, ReplicaActions& effects) {
    was_open = home.ledger().decisions().close(ref_.id, effects);
    effects.unblocks |= home.ledger().claims().erase(ref_.id);
  });
  return was_open;
}

void TransactionAttempt::end_commit_operation() { session_.operations.take(commit_id_); }

void TransactionAttempt::retry() {
  if (transaction_->table.now() >= transaction_->deadline) return transaction_->answer(Errc::not_applied);
  const base::TransactionPart* locked = nullptr;
  {
    const base::Lock lock(mutex_);
    locked = locked_;
  }
  std::make_shared<TransactionAttempt>(transaction_, earlier_attempts_ + 1, locked)->begin();
}

}  // namespace

void Coordinators::coordinate(OwnedTransaction request, Instant deadline, TransactionHandler handler) {
  auto transaction = std::make_shared<CoordinatedTransaction>(parts_, std::move(request));
  if (!transaction->parts.are_within_limits(kMaxPartitionSteps)) return handler(Errc::too_large, {});
  if (!transaction->parts.can_run_in_order()) return handler(Errc::invalid_argument, {});
  transaction->deadline = deadline;
  const std::uint64_t claim = transaction->request.extras.claim;
  transaction->priority = claim != 0 ? claim : next_priority();
  transaction->handler = std::move(handler);
  std::make_shared<TransactionAttempt>(std::move(transaction), 0)->begin();
}

/// The cluster time, with a counter for the transactions of one millisecond.
std::uint64_t Coordinators::next_priority() {
  const PartitionTable& table = parts_.primaries.table;
  const std::uint64_t by_time = wire::priority_at(table.cluster_time(table.now()).now_ms);
  std::uint64_t last = last_priority_.load();
  while (!last_priority_.compare_exchange_weak(last, std::max(last + 1, by_time))) {
    // Another thread has taken a priority.
  }
  return std::max(last + 1, by_time);
}

}  // namespace dht::node
