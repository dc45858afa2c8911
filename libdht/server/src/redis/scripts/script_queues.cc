#include "redis/scripts/script_queues.h"

#include <algorithm>
#include <iterator>

#include "admin/key_locator.h"
#include "base/accounting/memory_budgets.h"
#include "base/accounting/request_memory.h"
#include "redis/protocol/error_texts.h"
#include "redis/scripts/script_messages.h"
#include "table/time_budget.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kMostJobsInRound = 256;
constexpr std::size_t kFewJobs = 3;
constexpr std::size_t kRoundReplyBytes = std::size_t{1} << 20U;

}  // namespace

class ScriptQueues::Round : public std::enable_shared_from_this<Round> {
 public:
  Round(ScriptQueues& queues, QueueId id)
      : queues_(queues), service_(queues.service_), id_(id), jobs_(queues.take_jobs(id)) {}
  ~Round() {
    queues_.held_bytes_ -= held_bytes_;
    queues_.kept_bytes_ -= kept_bytes_;
  }
  Round(const Round&) = delete;
  Round& operator=(const Round&) = delete;

  void begin(Interpreter* interpreter) {
    const ScriptRequest& first = jobs_.front()->run.request();
    flow_->tenant = first.tenant;
    flow_->estimate_bytes = (first.client ? first.client->estimate_bytes : first.script->estimate_bytes).load();
    for (const ScriptJobPtr& job : jobs_) {
      if (transaction_.join(*job, began_)) job->run.add_keys_to(transaction_);
    }
    for (ScriptJobPtr& job : take_ended_jobs())
      answer(std::move(job));
    if (interpreter == nullptr || transaction_.read() == Next::compute) return compute(interpreter);
    send(began_, &Round::take_entries);
    // The primary usually answers inside the call. Then this task goes on, so that other writers have little time.
    if (is_other_side_ready_.exchange(true)) compute(interpreter);
  }

 private:
  using Next = OptimisticTransaction::Next;
  using State = ClientWork::State;

  void send(dht::Instant now, void (Round::*take)(std::error_code, dht::TransactionResult&)) {
    flow_->turn_bytes = 0;
    const dht::base::FlowScope scope(*flow_);
    if (is_admitted_ && take == &Round::take_commit) dht::base::Flow::set_current(nullptr);
    sent_at_ = now;
    table_.transact(transaction_.steps(), {transaction_.timeout(now)},
                    [self = shared_from_this(), take](std::error_code error, dht::TransactionResult result) {
                      (*self.*take)(error, result);
                    });
  }

  void take_entries(std::error_code error, dht::TransactionResult& result) {
    held_bytes_ = dht::base::value_bytes_in(result);
    const bool has_room = queues_.held_bytes_.fetch_add(held_bytes_) < dht::base::kScriptEntriesBytes;
    if (!has_room && held_bytes_ > dht::kSmallRequestBytes) error = dht::Errc::overloaded;
    if (transaction_.take(error, result, began_) == Next::end) return go_on(Next::end, service_.now(), true);
    if (!is_other_side_ready_.exchange(true)) return;
    jobs_.front()->run.post(queues_.executor_,
                            [self = shared_from_this()](Interpreter* interpreter) { self->compute(interpreter); });
  }

  void compute(Interpreter* interpreter) {
    dht::Instant now = service_.now();
    const dht::Instant end_of_task = now + kScriptTaskTime;
    for (const ScriptJobPtr& job : jobs_) {
      if (interpreter == nullptr) {
        job->fail(dht::Errc::stopped);
      } else if (now > end_of_task || is_full_) {
        break;
      } else if (is_late(*job)) {
        job->fail(dht::Errc::not_applied);
      } else if (job->has_time(now)) {
        attempt(*interpreter, *job, now);
      }
    }
    go_on(transaction_.commit(), now, interpreter == nullptr);
  }

  /// True if this node has stood still, and the script's caller has given up meanwhile.
  bool is_late(const ScriptJob& job) const {
    if (job.foreign) return !job.foreign->is_for(service_.admin.id(), *service_.admin.map());
    const auto& client = job.run.request().client;
    return client && client->is_abandoned(dht::base::now_on(table_.time_source()), service_.admin.lease());
  }

  void attempt(Interpreter& interpreter, ScriptJob& job, dht::Instant& now) {
    std::optional<EntryCopies> used = job.run.attempt(interpreter, service_, transaction_.entries(), job.deadline, now);
    const ScriptOutcome& outcome = job.run.outcome();
    // The cause of a stop may be a write that will not be committed.
    if (!used || (outcome.was_stopped && transaction_.entries().has_changes())) return;
    if (job.foreign && (outcome.reply.size() > kMostForeignReplyBytes || !job.foreign->keep()))
      return job.fail(dht::Errc::not_applied);
    reply_bytes_ += outcome.reply.size();
    const std::size_t changed_bytes = transaction_.add_result(job, *std::move(used));
    kept_bytes_ += changed_bytes;
    const bool has_room = (queues_.kept_bytes_ += changed_bytes) < dht::base::kScriptChangesBytes;
    is_full_ = (!has_room && kept_bytes_ > dht::kSmallRequestBytes) || reply_bytes_ > kRoundReplyBytes;
  }

  /// A commit that has waited in the node's admission and lost has paid for bytes that it never wrote. The next commits
  /// of its scripts do not wait, because their keys could change during each wait.
  void take_commit(std::error_code error, dht::TransactionResult& result) {
    const dht::Instant now = service_.now();
    using enum dht::base::DelayCause;
    is_admitted_ |= error && flow_->delays.explain(sent_at_, now, work)[queue] >= dht::base::kShortestDelay;
    go_on(transaction_.take(error, result, now), now, static_cast<bool>(error));
  }

  void go_on(Next next, dht::Instant now, bool has_failed) {
    for (const ScriptJobPtr& job : jobs_) {
      if (job->state == State::open && job->error == dht::Errc::conflict && job->run.yields_at_conflict() &&
          next == Next::end) {
        job->fail(dht::Errc::conflict);
        job->rerun = Rerun::as_renewal;
      }
      job->is_admitted |= is_admitted_ && job->error == dht::Errc::conflict;
      // The clients' slow requests tell what the round has waited for.
      const auto& client = job->run.request().client;
      if (client && now - began_ >= dht::base::kShortestDelay && (next == Next::end || job->state != State::open))
        client->delays.add(began_, now, flow_->delays.explain(began_, now, dht::base::DelayCause::queue));
    }
    // Each answer from another thread would wake the event loop by itself.
    if (next == Next::end && (has_failed || jobs_.size() <= kFewJobs || queues_.loop_ == nullptr)) return end();
    if (next == Next::end) return queues_.loop_->post([self = shared_from_this()] { self->end(); });
    Jobs ended = take_ended_jobs();
    send(now, &Round::take_commit);  // from here on, another thread may change the round
    for (ScriptJobPtr& job : ended)
      answer(std::move(job));
  }

  Jobs take_ended_jobs() {
    if (jobs_.size() == 1 && jobs_.front()->state != State::open) return std::exchange(jobs_, {});
    Jobs ended;
    for (ScriptJobPtr& job : jobs_) {
      if (job->state != State::open) ended.push_back(std::move(job));
    }
    std::erase(jobs_, nullptr);
    return ended;
  }

  void answer(ScriptJobPtr job) const {
    ScriptRun& run = job->run;
    if (job->state == State::failed) {
      return job->handler({.error = job->error,
                           .reply = job->error ? "" : error_reply(kLateScript),
                           .was_stopped = !job->error,
                           .run_time = run.outcome().run_time,
                           .rerun = job->rerun});
    }
    if (job->foreign && run.outcome().has_written && service_.admin.map()->cluster != job->foreign->cluster())
      return job->handler({.error = dht::Errc::outcome_unknown});  // it may have changed this node's own copy
    if (run.request().client && had_slot_) run.request().client->note_cost(flow_->estimate_bytes / job_count_);
    if (!run.request().client && had_slot_) run.request().script->estimate_bytes = flow_->estimate_bytes.load();
    run.move_found_keys_to_outcome();
    if (run.messages().empty()) return job->handler(std::move(run.outcome()));
    publish_script_messages(service_, std::move(run.messages()), [job = std::move(job)](std::string failure) {
      if (!failure.empty()) job->run.outcome().reply = std::move(failure);
      job->handler(std::move(job->run.outcome()));
    });
  }

  void end() {
    for (ScriptJobPtr& job : take_ended_jobs())
      answer(std::move(job));
    if (!had_slot_ && !jobs_.empty() && jobs_.front()->run.slot())
      queues_.reroute_(std::move(std::exchange(jobs_, {}).front()));
    for (ScriptJobPtr& job : jobs_) {
      // The job may have found a key of another slot.
      if (had_slot_ && queues_.queue_of(job->run) != id_) queues_.add(std::move(job));
    }
    std::erase(jobs_, nullptr);
    queues_.end_round(id_, std::move(jobs_));
  }

  ScriptQueues& queues_;
  RedisService& service_;
  const QueueId id_;
  Jobs jobs_;
  const std::int64_t job_count_ = std::ssize(jobs_);
  bool is_admitted_ = jobs_.front()->is_admitted;
  const bool had_slot_ = jobs_.front()->run.slot().has_value();  ///< otherwise the round has one job
  const dht::Instant began_ = service_.now();
  const unsigned database_ = jobs_.front()->run.request().database.number();
  dht::Table& table_ = database_ != 0 ? queues_.databases_[database_ - 1] : service_.unchecked_table;
  const std::shared_ptr<dht::base::Flow> flow_ = std::make_shared<dht::base::Flow>();
  OptimisticTransaction transaction_{service_.limits.max_value_bytes};
  std::atomic<bool> is_other_side_ready_ = false;  ///< of the task and the read's handler, the later one goes on
  dht::Instant sent_at_{};
  std::size_t held_bytes_ = 0;
  std::size_t kept_bytes_ = 0;
  std::size_t reply_bytes_ = 0;
  bool is_full_ = false;
};

ScriptQueues::ScriptQueues(RedisService& service, ScriptExecutor& executor, std::function<void(ScriptJobPtr)> reroute)
    : service_(service), executor_(executor), reroute_(std::move(reroute)) {
  for (unsigned number = 1; number < access::Database::kCount; ++number)
    databases_.emplace_back(service.unchecked_table, access::Database(number).prefix());
}

ScriptQueues::QueueId ScriptQueues::queue_of(const ScriptRun& run) const {
  const ScriptRequest& request = run.request();
  const KeyLocator locator(service_.admin, request.database);
  const std::optional<std::string_view> first = request.first_key();
  // A round is one transaction, so each partition of a slot has its own queue.
  const QueueId partition = first ? locator.custom_partition_of(*first) : 0;
  const QueueId id = (partition << 50U) + QueueId{request.database.number()} * dht::kHashSlots + run.slot().value_or(0);
  if (!first || request.key_count + request.found_keys.size() == 1) return id;
  const KeyGroup home = locator.group_of(*first);
  bool spans_slots = false;
  request.for_each_key([&](std::string_view key) { spans_slots = spans_slots || locator.group_of(key) != home; });
  return spans_slots ? id + (QueueId{1} << 49U) : id;
}

void ScriptQueues::add(ScriptJobPtr job) {
  const ScriptRun& run = job->run;
  const QueueId shared_id = run.slot() ? queue_of(run) : 0;
  std::unique_lock lock(mutex_);
  const QueueId id = run.slot() ? shared_id : ++last_single_id_;
  const auto [queue, is_new] = queues_.try_emplace(id);
  queue->second.push_back(std::move(job));
  lock.unlock();
  if (is_new) begin_round(id, run);
}

void ScriptQueues::begin_round(QueueId id, const ScriptRun& first) {
  first.post(executor_,
             [this, id](Interpreter* interpreter) { std::make_shared<Round>(*this, id)->begin(interpreter); });
}

ScriptQueues::Jobs ScriptQueues::take_jobs(QueueId id) {
  const std::lock_guard lock(mutex_);
  Jobs& waiting = queues_.at(id);
  std::size_t count = 0;
  for (std::size_t keys = 0, most = kMostJobsInRound; count < waiting.size(); ++count) {
    const ScriptJob& job = *waiting[count];
    most = job.run.pace() == ScriptPace::slow ? 1 : std::min(most, job.largest_group);
    keys += job.run.request().key_count + job.run.request().found_keys.size();
    const bool fits = count < most && keys <= dht::kMaxTransactionSteps && job.is_admitted == waiting[0]->is_admitted;
    if (count > 0 && !fits) break;
  }
  if (count == waiting.size()) return std::exchange(waiting, {});
  const auto end = waiting.begin() + static_cast<std::ptrdiff_t>(count);
  Jobs taken(std::make_move_iterator(waiting.begin()), std::make_move_iterator(end));
  waiting.erase(waiting.begin(), end);
  return taken;
}

void ScriptQueues::end_round(QueueId id, Jobs unfinished) {
  const auto last = std::stable_partition(unfinished.begin(), unfinished.end(),
                                          [](const ScriptJobPtr& job) { return !job->runs_last; });
  std::unique_lock lock(mutex_);
  const auto queue = queues_.find(id);
  Jobs& waiting = queue->second;
  waiting.insert(waiting.begin(), std::make_move_iterator(unfinished.begin()), std::make_move_iterator(last));
  std::move(last, unfinished.end(), std::back_inserter(waiting));
  if (waiting.empty()) {
    queues_.erase(queue);
    return;
  }
  const ScriptRun& first = waiting.front()->run;
  lock.unlock();
  begin_round(id, first);
}

}  // namespace dhtd::redis
