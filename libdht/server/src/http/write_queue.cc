#include "http/write_queue.h"

#include <memory>
#include <span>
#include <vector>

#include "pipeline/group_sender.h"

namespace dhtd::http {
namespace {

/// Such a step is skipped in a group if its condition does not hold, so that the other writes need not go singly.
bool is_put_or_erase(const dht::TransactionStep& step) noexcept {
  return step.action == dht::TransactionStep::Action::put || step.action == dht::TransactionStep::Action::erase;
}

std::size_t bytes_of(const WriteQueue::Write& write) noexcept {
  const dht::TransactionStep& step = write.step.get().front();
  return step.key.size() + step.value.size();
}

class SentWrites final : public pipeline::GroupSender {
 public:
  SentWrites(pipeline::GroupPolicy& policy, std::span<const dht::TransactionStep> steps, std::vector<Member> members,
             std::vector<WriteQueue::Write> writes)
      : GroupSender(writes.front().table, writes.front().admin, policy, writes.front().admin.deadline(), steps,
                    std::move(members)),
        sink_(writes.front().responder.sink()),
        writes_(std::move(writes)) {}

 private:
  void post(dht::Function<void()> task) override { sink_->post(std::move(task)); }

  void answer(std::size_t member, std::error_code error, std::span<dht::StepResult> results) override {
    WriteQueue::Write& write = writes_[member];
    if (!error && !results.front().is_done && is_put_or_erase(write.step.get().front()))
      error = dht::Errc::precondition_failed;
    write.answer(write.responder, error, error ? dht::StepResult() : std::move(results.front()));
  }

  const std::shared_ptr<ResponseSink> sink_;
  std::vector<WriteQueue::Write> writes_;
};

}  // namespace

void WriteQueue::add(Write write) {
  waiting_bytes_ += bytes_of(write);
  waiting_.push_back(std::move(write));
}

WriteQueue::Write WriteQueue::take_first() {
  Write write = std::move(waiting_.front());
  waiting_.pop_front();
  waiting_bytes_ -= bytes_of(write);
  return write;
}

void WriteQueue::refuse_waiting(std::error_code error) {
  waiting_bytes_ = 0;
  for (Write& write : std::exchange(waiting_, {}))
    write.answer(write.responder, error, {});
}

/// The writes begin in a task, because the session is about to store an answer.
void WriteQueue::end_wait() {
  awaited_ = kNone;
  if (waiting_.empty() || is_sending_) return;
  is_sending_ = true;
  const std::shared_ptr<ResponseSink> sink = waiting_.front().responder.sink();
  sink->post([this, sink] { send_waiting(); });
}

void WriteQueue::send_waiting() {
  if (!waiting_.empty()) {
    const Write& first = waiting_.front();
    const dht::ClusterMapPtr map = first.admin.map();
    const pipeline::GroupMode grouping = policy_.after_wait(*map, first.responder.number());
    while (awaited_ == kNone && !waiting_.empty()) {
      const std::size_t size = grouping == pipeline::GroupMode::none ? 1 : group_size(*map);
      if (size == 1) {
        send_first();
      } else {
        send_group(size);
      }
    }
  }
  is_sending_ = false;
}

void WriteQueue::send_first() {
  Write write = take_first();
  awaited_ = write.responder.number();
  flow_.is_write_ordered = false;
  write.table.transact(write.step.get(), {write.admin.deadline()},
                       [responder = std::move(write.responder), answer = std::move(write.answer)](
                           std::error_code error, dht::TransactionResult result) mutable {
                         answer(responder, error, error ? dht::StepResult() : std::move(result.steps.front()));
                       });
  if (flow_.is_write_ordered) awaited_ = kNone;
}

std::size_t WriteQueue::group_size(const dht::ClusterMap& map) const noexcept {
  std::size_t writes = 0;
  std::size_t bytes = 0;
  pipeline::GroupSize size;
  for (const Write& write : waiting_) {
    bytes += bytes_of(write);
    const bool fits = bytes <= pipeline::kMostGroupBytes && !size.is_full(pipeline::keeps_large_results(map));
    if (writes > 0 && (!fits || &write.table != &waiting_.front().table)) break;
    size.add(write.step.get().front());
    ++writes;
  }
  return writes;
}

void WriteQueue::send_group(std::size_t size) {
  std::vector<dht::TransactionStep> steps;
  std::vector<SentWrites::Member> members;
  std::vector<Write> writes;
  writes.reserve(size);
  while (writes.size() < size) {
    const Write& write = writes.emplace_back(take_first());
    dht::TransactionStep& step = steps.emplace_back(write.step.get().front());
    step.skips = is_put_or_erase(step);
    members.push_back({.steps = 1, .keys = write.keys});
  }
  awaited_ = writes.back().responder.number();
  std::make_shared<SentWrites>(policy_, steps, std::move(members), std::move(writes))->start();
}

}  // namespace dhtd::http
