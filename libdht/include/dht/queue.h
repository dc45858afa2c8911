// Queue: jobs that workers share, first in, first out. It is one entry of any size, and exists while it has jobs.
//
//   const dht::Queue<std::string> mails{table, "mails"};
//   mails.push("anna@example.org");
//   mails.work([](const dht::Job<std::string>& job) { send_mail(job.body); }, {.stop = stop});
//
// A worker takes a job with a lease, and acknowledges it when it is done. If the worker dies, the lease ends, and
// another worker gets the job. So a job is delivered at least once. Only one `ack` of a job succeeds, so the writes in
// the transaction of that `ack` happen exactly once. See guide/queues.md.
//
// Errors: those of Table; wrong_type; too_large (a body is over the limit of a value); corrupt (the codec cannot decode
// a job); invalid_argument (a negative time, or a cluster below protocol version 7). After outcome_unknown, only a
// `push` is not safe to repeat: it may add its job twice.
//
// Thread rule: as in dht/table.h. The calls block, and throw std::system_error. dht/async_queue.h has their other
// forms. A Queue is cheap to copy, and the workers that use copies of one object share one waiting read. The table must
// outlive it. A wait and `work` need a table with a `time_source`, as all tables of libdht have.
#pragma once

#include <chrono>
#include <concepts>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/detail/queue_calls.h>
#include <dht/jobs.h>
#include <dht/table.h>
#include <dht/transact.h>
#include <dht/typed_table.h>

namespace dht {

template <typename T = std::string, typename BodyCodec = Codec<T>>
class Queue {
 public:
  using Body = T;

  Queue(Table& table, std::string key) : place_(table, std::move(key)) {}

  Table& table() const noexcept { return *place_.table; }
  const std::string& key() const noexcept { return place_.key; }

  JobId push(const T& body, const PushOptions& options = {}) const {
    return run("push", detail::queue_calls::push(key(), BodyCodec::encode(body), options));
  }
  /// Leases the job that is due first. Returns nullopt if there is none at the end of the wait, or after a stop. A job
  /// that cannot be decoded stays leased, and ends as a dead letter.
  std::optional<Job<T>> take(const TakeOptions& options = {}) const {
    std::error_code error;
    std::optional<Job<T>> job = decode(detail::take_job(place_, options, error), error);
    if (error) detail::throw_queue_error(place_, error, "take");
    return job;
  }

  // These calls take a Job or its receipt. They return false, and change nothing, if the receipt is no longer valid.

  /// Erases the job, also if it is a dead letter.
  bool ack(JobReceipt receipt) const { return run("ack", detail::queue_calls::ack(key(), receipt)); }
  /// The lease ends after this time from now.
  bool renew(JobReceipt receipt, std::chrono::milliseconds lease = kDefaultLease) const {
    return run("renew", detail::queue_calls::renew(key(), receipt, lease));
  }
  /// Gives the job back. It is due after `delay`, behind the jobs that are due before.
  bool retry(JobReceipt receipt, std::chrono::milliseconds delay = {}) const {
    return run("retry", detail::queue_calls::retry(key(), receipt, delay));
  }
  /// Makes a dead letter due. Its attempts so far no longer count against `max_attempts`.
  bool revive(JobReceipt receipt) const { return run("revive", detail::queue_calls::revive(key(), receipt)); }

  QueueCounts counts() const { return run("counts", detail::queue_calls::counts(key())); }
  /// The bodies are not decoded, because a job may have died of that. The lowest ids come first.
  std::vector<Job<std::string>> dead_letters(std::size_t limit = 100, std::size_t offset = 0) const {
    return run("dead_letters", detail::queue_calls::dead_letters(key(), offset, limit));
  }

  // In a transaction. These calls read nothing, so they never conflict with other users of the queue. If the receipt is
  // no longer valid, the whole transaction fails with Errc::precondition_failed.

  void push(Transaction& t, const T& body, const PushOptions& options = {}) const {
    t.apply(detail::queue_calls::push(t.key_of(table(), key()), BodyCodec::encode(body), options).step);
  }
  void ack(Transaction& t, JobReceipt receipt) const {
    t.apply(detail::queue_calls::ack(t.key_of(table(), key()), receipt).step);
  }
  /// The same as steps, for `Table::transact`.
  TransactionStep push_step(const T& body, const PushOptions& options = {}) const {
    return detail::queue_calls::push(key(), BodyCodec::encode(body), options).step;
  }
  TransactionStep ack_step(JobReceipt receipt) const { return detail::queue_calls::ack(key(), receipt).step; }

  /// Calls `function` with one job after the other, on this thread, until `options.stop`. It renews the lease
  /// meanwhile, acknowledges the job if the function returns, and retries it later if the function throws. It waits
  /// through outages, and throws the other errors of the table.
  template <std::invocable<const Job<T>&> Handler>
  void work(Handler&& function, const WorkOptions& options = {}) const {
    detail::run_worker(place_, options, false, [&](const Job<std::string>& job) { function(decode_or_throw(job)); });
  }
  /// The same with a transaction, which also acknowledges the job. So its writes happen exactly once. As in
  /// `dht::transact`, the function may run several times. An outage or a lost lease fails only the attempt.
  template <std::invocable<Transaction&, const Job<T>&> Handler>
  void work(Handler&& function, const WorkOptions& options = {}) const {
    detail::run_worker(place_, options, true, [&](const Job<std::string>& encoded) {
      const Job<T> job = decode_or_throw(encoded);
      dht::transact(table(), [&](Transaction& t) {
        ack(t, job);
        function(t, job);
      });
    });
  }

 private:
  friend struct detail::QueueInternals;

  template <typename Result>
  Result run(std::string_view operation, const detail::QueueCall<Result>& call) const {
    std::error_code error;
    const TransactionResult answer = table().transact({&call.step, 1}, {}, error);
    Result result = call.read(error, answer);
    if (error) detail::throw_queue_error(place_, error, operation);
    return result;
  }

  static std::optional<Job<T>> decode(const std::optional<Job<std::string>>& job, std::error_code& error) {
    std::optional<T> body = job ? BodyCodec::decode(job->body) : std::nullopt;
    if (job && !body) error = Errc::corrupt;
    if (!job || !body) return std::nullopt;
    return Job<T>{job->id, job->attempt, *std::move(body)};
  }

  Job<T> decode_or_throw(const Job<std::string>& encoded) const {
    std::optional<T> body = BodyCodec::decode(encoded.body);
    if (!body) detail::throw_queue_error(place_, Errc::corrupt, "take");
    return {encoded.id, encoded.attempt, *std::move(body)};
  }

  detail::QueuePlace place_;
};

}  // namespace dht
