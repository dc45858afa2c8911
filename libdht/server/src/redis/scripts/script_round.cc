// ScriptQueues::Round: reads the keys of its scripts, runs them in their order, and commits their results.
#include <algorithm>
#include <chrono>
#include <iterator>
#include <string>
#include <utility>

#include "base/accounting/memory_budgets.h"
#include "base/accounting/request_memory.h"
#include "redis/protocol/error_texts.h"
#include "redis/scripts/round_read.h"
#include "redis/scripts/script_messages.h"
#include "redis/scripts/script_queues.h"
#include "redis/transactions/claim.h"
#include "table/time_budget.h"
#include "wire/caller_records.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kFewJobs = 3;
/// Beyond so many undeclared keys a script's reads go in batches, because each read checks the slots of all keys.
constexpr std::size_t kMostSingleKeys = 32;
constexpr std::size_t kRoundReplyBytes = std::size_t{1} << 20U;
/// After this time a round reads no further keys, because its results may become outdated meanwhile.
constexpr std::chrono::milliseconds kLongRound{20};

bool needs_record(const ScriptJob& job) noexcept { return job.foreign && job.foreign->attempt(); }

/// True if the script must run on its sender's node. A sender takes a script without a record for one that had no
/// effect, and only a write leaves a record.
bool must_go_back(ScriptJob& job) noexcept {
  const ScriptOutcome& outcome = job.run.outcome();
  const bool only_publishes = !outcome.has_written && !job.run.messages().empty();
  return outcome.reply.size() > kMostForeignReplyBytes || (only_publishes && needs_record(job));
}

/// What the sender gets if this node does not answer. The messages go out only after the commit.
std::string recorded_outcome(ScriptRun& run) {
  if (run.messages().empty()) return encode_script_outcome(run.outcome());
  ScriptOutcome outcome = run.outcome();
  outcome.reply = error_reply(kMessagesInDoubt);
  return encode_script_outcome(outcome);
}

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
    const bool is_contended = service_.contended_keys.has_key_of(transaction_.steps(), began_);
    for (const ScriptJobPtr& job : jobs_)
      transaction_.claim(claim_priority(*job, service_, is_contended && !job->run.request().is_read_only));
    if (interpreter == nullptr || transaction_.read() == Next::compute || read(began_)) compute(interpreter);
  }

 private:
  using Next = OptimisticTransaction::Next;
  using State = ClientWork::State;
  /// Of the job that runs next.
  enum class Stage : std::uint8_t {
    due,
    attempted,  ///< its attempt has ended before the answer to its read has come
    lost,       ///< a read has ended the transaction while the script was running
  };

  void send(dht::Instant now, dht::TransactionOptions options,
            void (Round::*take)(std::error_code, dht::TransactionResult&)) {
    flow_->turn_bytes = 0;
    const dht::base::FlowScope scope(*flow_);
    if (is_admitted_ && take == &Round::take_commit) dht::base::Flow::set_current(nullptr);
    sent_at_ = now;
    options.extras.fails_if_locked = true;
    table_.transact(transaction_.steps(), options,
                    [self = shared_from_this(), take](std::error_code error, dht::TransactionResult result) {
                      (*self.*take)(error, result);
                    });
  }

  /// The primary usually answers inside the call. Then this returns true, and the task goes on, so that other writers
  /// have little time. Otherwise another thread may change the round.
  bool read(dht::Instant now) {
    send_read(now);
    reads_at_once_ &= read_.is_answered();
    return read_.await() && take_entries_or_end();
  }

  void send_read(dht::Instant now) {
    dht::TransactionOptions options = transaction_.options(now);
    if (is_paused_) options.deadline = std::min(options.deadline, OptimisticTransaction::kLeastTime);
    read_.begin();
    send(now, options, &Round::keep_answer);
  }

  /// The script that has asked may still be running, so this changes nothing else before the task is ready.
  void keep_answer(std::error_code error, dht::TransactionResult& result) {
    if (read_.answer(error, std::move(result)) && take_entries_or_end()) compute_later();
  }

  /// Returns false if the round has ended.
  bool take_entries_or_end() {
    if (take_entries()) return true;
    go_on(Next::end, service_.now(), true);
    return false;
  }

  /// Returns false if the round must end.
  bool take_entries() {
    auto [error, result] = read_.take();
    const std::size_t bytes = dht::base::value_bytes_in(result);
    held_bytes_ += bytes;
    const bool has_room = queues_.held_bytes_.fetch_add(bytes) < dht::base::kScriptEntriesBytes;
    if (!has_room && held_bytes_ > dht::kSmallRequestBytes) error = dht::Errc::overloaded;
    if (!error || !is_paused_) return take_answer(error, result, began_) != Next::end;
    is_full_ = true;  // the first read of a later round has these keys, too, but not the pages
    if (error == dht::Errc::corrupt || error == dht::Errc::incomplete) jobs_[next_]->fail(error);
    return true;
  }

  /// Reads a key, or its missing pages, for the running script. Returns true if the primary has answered inside the
  /// call. After the first asynchronous answer, the round reads only between attempts, in batches.
  bool read_at_once(std::string_view key) {
    const dht::Instant now = service_.now();
    if (!reads_at_once_ || !had_slot_) return false;
    ScriptJob& job = *jobs_[next_];
    const bool is_new = !transaction_.entries().has(key);
    if (is_new && (job.run.request().found_keys.size() > kMostSingleKeys || !may_pause_for(job, now))) return false;
    transaction_.need(key);
    transaction_.need_pages_of(key);
    is_paused_ = true;
    send_read(now);
    const bool is_answered = read_.is_answered();
    if (is_answered && !take_entries()) stage_ = Stage::lost;
    reads_at_once_ = is_answered && stage_ != Stage::lost && !is_full_;
    return reads_at_once_;
  }

  /// Fails only the scripts that have caused the error.
  Next take_answer(std::error_code error, dht::TransactionResult& result, dht::Instant now) {
    if (error && (error == dht::base::kKeyIsLocked || error == dht::base::kRecordIsRefused)) {
      for (const ScriptJobPtr& job : jobs_) {
        const bool is_cause = error == dht::base::kKeyIsLocked ? uses_failed_key(*job, result) : needs_record(*job);
        if (is_cause && job->state == State::open) job->fail(dht::Errc::not_applied);
      }
    }
    return transaction_.take(error, result, now);
  }

  bool uses_failed_key(const ScriptJob& job, const dht::TransactionResult& result) const {
    if (!result.failed_step) return true;
    const std::string_view failed = transaction_.steps()[*result.failed_step].key;
    bool uses = false;
    job.run.request().for_each_key([&](std::string_view key) { uses = uses || key == failed; });
    return uses;
  }

  void compute_later() {
    jobs_[next_]->run.post(queues_.executor_,
                           [self = shared_from_this()](Interpreter* interpreter) { self->compute(interpreter); });
  }

  /// Runs the scripts from `next_` on. A script that has had to go on without some keys or pages runs again on the same
  /// copies when these are read. Otherwise all later scripts that depend on its writes would find the wrong keys.
  void compute(Interpreter* interpreter) {
    dht::Instant now = service_.now();
    const dht::Instant end_of_task = now + kScriptTaskTime;
    while (next_ < jobs_.size()) {
      ScriptJob& job = *jobs_[next_];
      bool has_found = false;
      if (interpreter == nullptr) {
        job.fail(dht::Errc::stopped);
      } else if (is_full_) {
        break;
      } else if (now > end_of_task) {
        if (is_paused_) return compute_later();
        break;
      } else if (is_late(job)) {
        job.fail(dht::Errc::not_applied);
      } else if (job.has_time(now)) {
        if (stage_ == Stage::due) attempt(*interpreter, job, now);
        if (stage_ == Stage::lost) return go_on(Next::end, now, true);
        stage_ = Stage::attempted;
        if (read_.is_open() && !(read_.await() && take_entries_or_end())) return;
        has_found = job.run.lacks_entries() && !is_full_;
      }
      stage_ = Stage::due;
      is_paused_ = has_found && job.state == State::open && may_pause_for(job, now);
      if (!is_paused_) {
        ++next_;
        continue;
      }
      job.run.add_keys_to(transaction_);
      if (transaction_.read() == Next::send && !read(now)) return;
    }
    go_on(transaction_.commit(), now, interpreter == nullptr);
  }

  /// May end the round.
  bool may_pause_for(ScriptJob& job, dht::Instant now) {
    if (!had_slot_ || job.run.outcome().was_stopped) return false;
    if (queues_.queue_of(job.run) != id_) {
      job.run.request().script->finds_other_slots = true;
      return false;
    }
    const std::size_t keys = transaction_.entries().size() + job.run.request().found_keys.size();
    is_full_ = transaction_.has_results() && (keys > dht::kMaxTransactionSteps || now > began_ + kLongRound);
    return !is_full_;
  }

  void send_commit(dht::Instant now) {
    std::string records;
    std::string_view first_key;
    transaction_.for_each_writer([&](ClientWork& work) {
      auto& job = static_cast<ScriptJob&>(work);
      if (!needs_record(job)) return;
      dht::wire::append(records, {job.foreign->attempt(), recorded_outcome(job.run)});
      first_key = job.run.request().first_key().value_or("");
    });
    if (!records.empty() && spans_slots(id_)) transaction_.make_home(first_key);
    dht::TransactionOptions options = transaction_.options(now);
    options.extras.records = records;
    send(now, options, &Round::take_commit);
  }

  /// True if this node has stood still, and the script's caller has given up meanwhile.
  bool is_late(const ScriptJob& job) const {
    if (job.foreign) return !job.foreign->is_for(service_.admin.id(), *service_.admin.map());
    const auto& client = job.run.request().client;
    return client && client->is_abandoned(dht::base::now_on(table_.time_source()), service_.admin.lease());
  }

  void attempt(Interpreter& interpreter, ScriptJob& job, dht::Instant& now) {
    EntryCopies::Fetch fetch = [this](std::string_view key) { return read_at_once(key); };
    std::optional<EntryCopies> used =
        job.run.attempt(interpreter, service_, transaction_.entries(), job.deadline, now, &fetch);
    if (read_.is_open() || stage_ == Stage::lost || is_full_) return;
    const ScriptOutcome& outcome = job.run.outcome();
    // The cause of a stop may be entries that have never existed together. The next round finds its keys unchanged.
    is_full_ = outcome.was_stopped && !transaction_.is_snapshot();
    // It may also be a write that will not be committed.
    if (!used || is_full_ || (outcome.was_stopped && transaction_.entries().has_changes())) return;
    if (job.foreign && (must_go_back(job) || !job.foreign->keep())) return job.fail(dht::Errc::not_applied);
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
    go_on(take_answer(error, result, now), now, static_cast<bool>(error));
  }

  void go_on(Next next, dht::Instant now, bool has_failed) {
    if (next == Next::end && !transaction_.open_claim().keys.empty()) {
      return release(
          std::exchange(transaction_.open_claim(), {}), table_, access::Database(database_), service_,
          [self = shared_from_this(), has_failed] { self->go_on(Next::end, self->service_.now(), has_failed); });
    }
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
    send_commit(now);  // from here on, another thread may change the round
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
  OptimisticTransaction transaction_{service_.copy_rules()};
  RoundRead read_;
  dht::Instant sent_at_{};
  std::size_t held_bytes_ = 0;
  std::size_t kept_bytes_ = 0;
  std::size_t reply_bytes_ = 0;
  std::size_t next_ = 0;    ///< index of the job that runs next
  bool is_paused_ = false;  ///< that job has found further keys
  bool is_full_ = false;
  bool reads_at_once_ = true;
  Stage stage_ = Stage::due;
};

void ScriptQueues::begin_round(QueueId id, const ScriptRun& first) {
  first.post(executor_,
             [this, id](Interpreter* interpreter) { std::make_shared<Round>(*this, id)->begin(interpreter); });
}

}  // namespace dhtd::redis
