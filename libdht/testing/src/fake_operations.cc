#include "fake_operations.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include <dht/error.h>

#include "base/assert.h"
#include "base/handler_scope.h"

namespace dht::testing {

using std::chrono::milliseconds;

namespace {

constexpr std::uint64_t kNever = PartitionStorage::kNeverExpires;

}  // namespace

OperationId FakeOperations::begin(Operation operation, milliseconds deadline, bool may_write) {
  OperationId id = 0;
  locked([&] {
    id = ++last_id_;
    const milliseconds time = std::clamp(deadline, milliseconds(0), kLongestWait);
    begun_.emplace(id, Pending{std::move(operation), now_ms_ + static_cast<std::uint64_t>(time.count()), may_write});
  });
  if (scheduler_ == nullptr) {
    run(id);
  } else {
    scheduler_->post([self = shared_from_this(), id] { self->run(id); });
  }
  return id;
}

void FakeOperations::run(OperationId id) {
  locked([&] {
    entries_.set_time(now_ms_);
    auto operation = begun_.extract(id);
    if (operation && !attempt(operation.mapped(), next_failure(operation.mapped().may_write)))
      waiting_.insert(std::move(operation));
    attempt_waiting_reads();
  });
}

void FakeOperations::give_up(OperationId id, std::error_code error) {
  locked([&] {
    for (auto* operations : {&begun_, &waiting_}) {
      if (auto operation = operations->extract(id)) attempt(operation.mapped(), {.error = error});
    }
  });
}

void FakeOperations::stop() {
  for (;;) {
    OperationId next = 0;
    {
      const std::lock_guard lock(mutex_);
      if (begun_.empty() && waiting_.empty()) return;
      next = (begun_.empty() ? waiting_ : begun_).begin()->first;
    }
    give_up(next, Errc::stopped);
  }
}

void FakeOperations::advance_time(milliseconds time) {
  DHT_ASSERT(scheduler_ == nullptr && time >= milliseconds(0));
  auto left_ms = static_cast<std::uint64_t>(time.count());
  // Stop whenever a waiting read gets its answer, so that its handler is called at the right time.
  do {
    locked([&] {
      const std::uint64_t step_ms = std::min(left_ms, next_wake_ms() - now_ms_);
      left_ms -= step_ms;
      now_ms_ += step_ms;
      attempt_waiting_reads();
    });
  } while (left_ms > 0);
}

void FakeOperations::add_failure(OrderedFailure failure) {
  DHT_ASSERT(failure.error);
  const std::lock_guard lock(mutex_);
  failures_.push_back(failure);
}

void FakeOperations::forget_changes() {
  locked([&] {
    entries_.forget_changes();
    attempt_waiting_reads();
  });
}

std::size_t FakeOperations::size() {
  const std::lock_guard lock(mutex_);
  read_clock();
  return entries_.size_at(now_ms_);
}

template <typename Step>
void FakeOperations::locked(Step step) {
  std::vector<Answer> answers;
  {
    const std::lock_guard lock(mutex_);
    read_clock();
    step();
    set_timer();
    answers.swap(answers_);
  }
  for (Answer& answer : answers)
    base::HandlerScope::give(std::move(answer));
}

void FakeOperations::on_timer() {
  locked([&] {
    timer_at_ms_ = kNever;
    attempt_waiting_reads();
  });
}

void FakeOperations::read_clock() {
  if (scheduler_ == nullptr) return;
  const auto passed = std::chrono::duration_cast<milliseconds>(scheduler_->now() - start_);
  now_ms_ = ManualScheduler::kStartOfWallClock + static_cast<std::uint64_t>(passed.count());
}

OrderedFailure FakeOperations::next_failure(bool may_write) {
  if (failures_.empty() || (failures_.front().is_for_write && !may_write)) return {};
  const OrderedFailure failure = failures_.front();
  failures_.pop_front();
  return failure;
}

bool FakeOperations::attempt(Pending& operation, const OrderedFailure& failure) {
  Answer answer = operation.run(entries_, failure, now_ms_ < operation.deadline_ms);
  if (!answer) return false;
  answers_.push_back(std::move(answer));
  return true;
}

void FakeOperations::attempt_waiting_reads() {
  entries_.set_time(now_ms_);
  for (auto at = waiting_.begin(); at != waiting_.end();)
    at = attempt(at->second, {}) ? waiting_.erase(at) : std::next(at);
}

std::uint64_t FakeOperations::next_wake_ms() const {
  if (waiting_.empty()) return kNever;
  std::uint64_t next_ms = entries_.next_end_ms();
  for (const auto& [id, read] : waiting_)
    next_ms = std::min(next_ms, read.deadline_ms);
  return next_ms;
}

void FakeOperations::set_timer() {
  const std::uint64_t next_ms = next_wake_ms();
  if (scheduler_ == nullptr || next_ms == timer_at_ms_) return;
  timer_at_ms_ = next_ms;
  timer_.reset();
  if (next_ms == kNever) return;
  const milliseconds delay(next_ms > now_ms_ ? next_ms - now_ms_ : 0);
  timer_ = scheduler_->call_later(delay, [self = shared_from_this()] { self->on_timer(); });
}

}  // namespace dht::testing
