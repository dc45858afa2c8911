#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include <dht/detail/queue_calls.h>
#include <dht/text.h>

#include "base/borrowed_steps.h"
#include "coordination/wait_lines.h"
#include "model/sequences/answer.h"
#include "model/sequences/edit_kinds.h"
#include "model/sequences/words.h"
#include "model/step_flags.h"

namespace dht::detail {
namespace queue_calls {
namespace {

using base::AnswerReader;
using base::QueueEdit;

TransactionStep queue_step(std::string_view key, QueueEdit kind, const auto&... words) {
  const std::string edit = base::make_edit(kind, words...);
  return borrowed::to_owned({.action = TransactionStep::Action::edit, .key = key, .value = edit});
}

AnswerReader answer_in(const TransactionResult& result) noexcept {
  return result.steps.empty() ? AnswerReader(std::string_view()) : AnswerReader(result.steps.front());
}

template <typename Number>
Number read_queue_number(std::error_code& /*error*/, const TransactionResult& result) {
  return answer_in(result).count();
}

bool read_validity(std::error_code& error, const TransactionResult& /*result*/) {
  if (error != Errc::precondition_failed) return !error;
  error.clear();
  return false;
}

QueueCounts read_counts(std::error_code& /*error*/, const TransactionResult& result) {
  AnswerReader in = answer_in(result);
  return {in.count(), in.count(), in.count(), in.count(), std::chrono::milliseconds(in.next().number), in.count()};
}

std::vector<Job<>> read_jobs(std::error_code& /*error*/, const TransactionResult& result) {
  std::vector<Job<>> jobs;
  for (AnswerReader in = answer_in(result); !in.empty();)
    jobs.push_back({in.count(), in.count(), std::string(in.next().text)});
  return jobs;
}

}  // namespace

QueueCall<JobId> push(std::string_view key, std::string_view body, const PushOptions& options) {
  return {queue_step(key, QueueEdit::push, options.delay.count(), body), read_queue_number<JobId>};
}

QueueCall<bool> ack(std::string_view key, JobReceipt receipt) {
  return {queue_step(key, QueueEdit::ack, receipt.id, receipt.attempt), read_validity};
}

QueueCall<bool> renew(std::string_view key, JobReceipt receipt, std::chrono::milliseconds lease) {
  return {queue_step(key, QueueEdit::renew, receipt.id, receipt.attempt, lease.count()), read_validity};
}

QueueCall<bool> retry(std::string_view key, JobReceipt receipt, std::chrono::milliseconds delay) {
  return {queue_step(key, QueueEdit::retry, receipt.id, receipt.attempt, delay.count()), read_validity};
}

QueueCall<bool> revive(std::string_view key, JobReceipt receipt) {
  return {queue_step(key, QueueEdit::revive, receipt.id, receipt.attempt), read_validity};
}

QueueCall<bool> undo_take(std::string_view key, JobReceipt receipt) {
  return {queue_step(key, QueueEdit::undo_take, receipt.id, receipt.attempt), read_validity};
}

QueueCall<std::size_t> revive_some(std::string_view key) {
  return {queue_step(key, QueueEdit::revive_all), read_queue_number<std::size_t>};
}

QueueCall<QueueCounts> counts(std::string_view key) {
  TransactionStep step = queue_step(key, QueueEdit::counts);
  step.flags = base::kAsksPrimary;  // only the primary knows the waiting reads
  return {step, read_counts};
}

QueueCall<std::vector<Job<>>> dead_letters(std::string_view key, std::size_t offset, std::size_t limit) {
  constexpr std::size_t kAny = INT64_MAX;
  return {queue_step(key, QueueEdit::dead_letters, std::min(offset, kAny), std::min(limit, kAny)), read_jobs};
}

}  // namespace queue_calls

QueuePlace::QueuePlace(Table& its_table, std::string its_key)
    : QueuePlace(its_table, std::move(its_key), base::TableUser::make<coordination::WaitLines>(its_table)) {}

void throw_queue_error(const QueuePlace& queue, std::error_code error, std::string_view operation) {
  if (error != Errc::invalid_argument) throw_table_error(*queue.table, error, operation, queue.key);
  throw std::system_error(
      error,
      fmt::format("{} \"{}\": nothing was changed. A queue needs protocol version 7 (dht raise-protocol), a valid "
                  "key, a lease and attempts above zero, and no negative time. In a transaction only push and "
                  "ack work",
                  operation, escape_as_text(queue.key.substr(0, 100), "\"")));
}

}  // namespace dht::detail
