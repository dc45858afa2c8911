#include "redis/scripts/script_queues.h"

#include <algorithm>
#include <chrono>
#include <iterator>
#include <utility>

#include "admin/key_locator.h"
#include "base/accounting/request_memory.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kMostJobsInRound = 256;
constexpr std::size_t kFewJobs = 3;
/// A round begins no further attempt after this time, so that other slots get their turn.
constexpr std::chrono::milliseconds kRoundTime{5};
constexpr std::size_t kRoundReplyBytes = std::size_t{1} << 20U;
/// A larger reply would delay the replication on the same connection, so its script runs on its client's node.
constexpr std::size_t kMostForeignReplyBytes = std::size_t{128} * 1024;
/// Beyond this many bytes in all rounds, those with large values are refused.
constexpr std::size_t kMostHeldBytes = std::size_t{128} << 20U;
/// A transaction that is given up has an unknown outcome, so it gets some time even after the deadline.
constexpr std::chrono::milliseconds kLeastCommitTime{500};

void answer_with(ScriptJobPtr job, std::error_code error) { job->handler({.error = error}); }

}  // namespace

class ScriptQueues::Round : public std::enable_shared_from_this<Round> {
 public:
  Round(ScriptQueues& queues, QueueId id)
      : queues_(queues), service_(queues.service_), id_(id), jobs_(queues.take_jobs(id)) {}
  ~Round() { queues_.held_bytes_ -= held_bytes_; }
  Round(const Round&) = delete;
  Round& operator=(const Round&) = delete;

  void begin(Interpreter* interpreter) {
    if (interpreter == nullptr) return fail_all(dht::Errc::stopped);
    const dht::Instant now = service_.now();
    drop_late_jobs(now);
    if (jobs_.empty()) return end();
    for (const ScriptJobPtr& job : jobs_)
      job->run.request().for_each_key([this](std::string_view key) { steps_.push_back(Step::read(key)); });
    if (steps_.empty()) return run_attempts(*interpreter);
    std::ranges::sort(steps_, {}, &Step::key);
    steps_.erase(std::unique(steps_.begin(), steps_.end(), [](const Step& a, const Step& b) { return a.key == b.key; }),
                 steps_.end());
    table_.transact(steps_, {std::chrono::ceil<std::chrono::milliseconds>(jobs_.front()->deadline - now)},
                    [self = shared_from_this()](std::error_code error, dht::TransactionResult result) {
                      self->take_entries(error, std::move(result));
                    });
    // The primary usually answers inside the call. Then this task goes on, so that other writers have little time.
    if (is_other_side_ready_.exchange(true)) go_on(interpreter);
  }

 private:
  void drop_late_jobs(dht::Instant now) {
    for (ScriptJobPtr& job : jobs_) {
      if (job->deadline > now) continue;
      job->handler({.error = job->last_error, .reply = error_reply(kLateScript)});
      job.reset();
    }
    std::erase(jobs_, nullptr);
  }

  void take_entries(std::error_code error, dht::TransactionResult result) {
    for (std::size_t i = 0; i < result.steps.size(); ++i) {
      held_bytes_ += value_of(result.steps[i]).size();
      entries_.add(steps_[i].key, std::move(result.steps[i]));
    }
    const std::size_t held_by_others = queues_.held_bytes_.fetch_add(held_bytes_);
    const bool has_room = held_bytes_ <= dht::kSmallRequestBytes || held_by_others < kMostHeldBytes;
    read_error_ = error || has_room ? error : dht::Errc::overloaded;
    if (!is_other_side_ready_.exchange(true)) return;
    if (read_error_) return fail_or_repeat(read_error_);
    queues_.executor_.post(jobs_.front()->run.pace(),
                           [self = shared_from_this()](Interpreter* interpreter) { self->go_on(interpreter); });
  }

  void go_on(Interpreter* interpreter) {
    if (interpreter == nullptr) return fail_all(dht::Errc::stopped);
    read_error_ ? fail_or_repeat(read_error_) : run_attempts(*interpreter);
  }

  /// Afterwards `jobs_` has the jobs that wait for the commit.
  void run_attempts(Interpreter& interpreter) {
    const dht::Instant began = service_.now();
    std::size_t reply_bytes = 0;
    for (ScriptJobPtr& job : jobs_) {
      const dht::Instant now = &job == jobs_.data() ? began : service_.now();
      if (now - began > kRoundTime || reply_bytes > kRoundReplyBytes) {
        unfinished_.push_back(std::move(job));
      } else if (job->foreign && !job->foreign->is_for(service_.admin.id(), *service_.admin.map())) {
        answer_with(std::move(job), dht::Errc::not_applied);
      } else if (auto used = attempt(interpreter, job, now)) {
        entries_.merge(*std::move(used));
        reply_bytes += job->run.outcome().reply.size();
      }
    }
    std::erase(jobs_, nullptr);
    entries_.has_changes() ? commit() : answer_all();
  }

  /// Takes the job unless it waits for the commit.
  std::optional<EntryCopies> attempt(Interpreter& interpreter, ScriptJobPtr& job, dht::Instant now) {
    const bool had_slot = job->run.slot().has_value();
    std::optional<EntryCopies> used = job->run.attempt(interpreter, service_, entries_, job->deadline - now);
    const bool fits = job->run.outcome().reply.size() <= kMostForeignReplyBytes;
    if (used && (!job->foreign || (fits && job->foreign->keep()))) return used;
    if (used) {
      answer_with(std::move(job), dht::Errc::not_applied);
    } else if (had_slot || !job->run.slot()) {
      unfinished_.push_back(std::move(job));
    } else {
      queues_.reroute_(std::move(job));
    }
    return std::nullopt;
  }

  void commit() {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(jobs_.front()->deadline - service_.now());
    table_.transact(entries_.guarded_steps(), {std::max(left, kLeastCommitTime)},
                    [self = shared_from_this()](std::error_code error, const dht::TransactionResult&) {
                      error ? self->fail_or_repeat(error) : self->answer_all();
                    });
  }

  /// Each answer from another thread would wake the event loop by itself.
  void answer_all() {
    if (jobs_.size() <= kFewJobs || queues_.loop_ == nullptr) return answer_each();
    queues_.loop_->post([self = shared_from_this()] { self->answer_each(); });
  }

  void answer_each() {
    for (ScriptJobPtr& job : jobs_) {
      ScriptRun& run = job->run;
      if (job->foreign && run.outcome().has_written && service_.admin.map()->cluster != job->foreign->cluster()) {
        answer_with(std::move(job), dht::Errc::outcome_unknown);  // it may have changed this node's own copy
      } else if (run.messages().empty()) {
        job->handler(std::move(run.outcome()));
      } else {
        publish_script_messages(service_, std::move(run.messages()), [job = std::move(job)](std::string failure) {
          if (!failure.empty()) job->run.outcome().reply = std::move(failure);
          job->handler(std::move(job->run.outcome()));
        });
      }
    }
    end();
  }

  void fail_or_repeat(std::error_code error) {
    const bool is_conflict = error == dht::Errc::precondition_failed;
    // These errors may be the fault of one job, so each is tried by itself.
    const bool is_shared = jobs_.size() > 1 && (error == dht::Errc::too_large || error == dht::Errc::out_of_memory ||
                                                error == dht::Errc::different_slots);
    const dht::Instant now = service_.now();
    for (ScriptJobPtr& job : jobs_) {
      job->last_error = is_conflict ? dht::Errc::conflict : error;
      job->runs_alone |= is_shared;
      const bool has_only_read = error == dht::Errc::outcome_unknown && !job->run.outcome().has_written;
      if (has_only_read) job->last_error = dht::Errc::not_applied;
      // The round had the deadline of its first job.
      const bool has_time = error == dht::Errc::not_applied && &job != jobs_.data() && job->deadline > now;
      if (!is_conflict && !is_shared && !has_only_read && !has_time) answer_with(std::move(job), error);
    }
    std::erase(jobs_, nullptr);
    unfinished_.insert(unfinished_.begin(), std::make_move_iterator(jobs_.begin()),
                       std::make_move_iterator(jobs_.end()));
    end();
  }

  void fail_all(std::error_code error) {
    for (ScriptJobPtr& job : jobs_)
      answer_with(std::move(job), error);
    end();
  }

  void end() { queues_.end_round(id_, std::move(unfinished_)); }

  ScriptQueues& queues_;
  RedisService& service_;
  const QueueId id_;
  Jobs jobs_;
  Jobs unfinished_;
  dht::Table& table_ = queues_.table_of(jobs_.front()->run.request().database);
  std::vector<Step> steps_;                        ///< of the read
  std::atomic<bool> is_other_side_ready_ = false;  ///< of the task and the read's handler, the later one goes on
  std::error_code read_error_;
  EntryCopies entries_{service_.limits.max_value_bytes};
  std::size_t held_bytes_ = 0;
};

ScriptQueues::ScriptQueues(RedisService& service, ScriptExecutor& executor, std::function<void(ScriptJobPtr)> reroute)
    : service_(service), executor_(executor), reroute_(std::move(reroute)) {
  for (unsigned number = 1; number < access::Database::kCount; ++number)
    databases_.emplace_back(service.unchecked_table, access::Database(number).prefix());
}

dht::Table& ScriptQueues::table_of(access::Database database) noexcept {
  return database.has_prefix() ? databases_[database.number() - 1] : service_.unchecked_table;
}

void ScriptQueues::add(ScriptJobPtr job) {
  const std::optional<std::uint32_t> slot = job->run.slot();
  const ScriptPace pace = job->run.pace();
  const ScriptRequest& request = job->run.request();
  // A round is one transaction, so each partition of a slot has its own queue.
  const std::optional<std::string_view> key = request.first_key();
  const QueueId partition = key ? KeyLocator(service_.admin, request.database).custom_partition_of(*key) : 0;
  std::unique_lock lock(mutex_);
  const QueueId id =
      slot ? (partition << 50U) + QueueId{request.database.number()} * dht::kHashSlots + *slot : ++last_single_id_;
  const auto [queue, is_new] = queues_.try_emplace(id);
  queue->second.push_back(std::move(job));
  lock.unlock();
  if (is_new) begin_round(id, pace);
}

void ScriptQueues::begin_round(QueueId id, ScriptPace pace) {
  executor_.post(pace,
                 [this, id](Interpreter* interpreter) { std::make_shared<Round>(*this, id)->begin(interpreter); });
}

ScriptQueues::Jobs ScriptQueues::take_jobs(QueueId id) {
  const std::lock_guard lock(mutex_);
  Jobs& waiting = queues_.at(id);
  std::size_t count = 0;
  std::size_t keys = 0;
  for (const ScriptJobPtr& job : waiting) {
    const bool is_single = job->runs_alone || job->run.pace() == ScriptPace::slow;
    keys += job->run.request().key_count + job->run.request().found_keys.size();
    if (count > 0 && (is_single || keys > dht::kMaxTransactionSteps)) break;
    if (++count == kMostJobsInRound || is_single) break;
  }
  if (count == waiting.size()) return std::exchange(waiting, {});
  const auto end = waiting.begin() + static_cast<std::ptrdiff_t>(count);
  Jobs taken(std::make_move_iterator(waiting.begin()), std::make_move_iterator(end));
  waiting.erase(waiting.begin(), end);
  return taken;
}

void ScriptQueues::end_round(QueueId id, Jobs unfinished) {
  std::unique_lock lock(mutex_);
  const auto queue = queues_.find(id);
  Jobs& waiting = queue->second;
  waiting.insert(waiting.begin(), std::make_move_iterator(unfinished.begin()),
                 std::make_move_iterator(unfinished.end()));
  if (waiting.empty()) {
    queues_.erase(queue);
    return;
  }
  const ScriptPace pace = waiting.front()->run.pace();
  lock.unlock();
  begin_round(id, pace);
}

}  // namespace dhtd::redis
