#include "pipeline/group_sender.h"

#include <algorithm>
#include <utility>

#include "model/internal_errors.h"

namespace dhtd::pipeline {
namespace {

constexpr std::size_t kSmallGroup = 32;

dht::TransactionStep aged(dht::TransactionStep step, std::chrono::milliseconds age) {
  if (age.count() > 0 && step.ttl.kind() == dht::Ttl::Kind::after)
    step.ttl = std::max(step.ttl.time() - age, std::chrono::milliseconds(1));
  return step;
}

}  // namespace

GroupSender::GroupSender(dht::Table& table, const ClusterAdmin& admin, GroupPolicy& policy,
                         std::chrono::milliseconds deadline, std::span<const dht::TransactionStep> steps,
                         std::vector<Member> members)
    : table_(table),
      admin_(admin),
      policy_(policy),
      deadline_(deadline),
      steps_(steps),
      members_(std::move(members)),
      has_several_slots_(
          std::ranges::any_of(members_, [this](const Member& one) { return one.keys != members_.front().keys; })) {}

GroupSender::Run GroupSender::next_run() const {
  const std::size_t left = std::min(members_.size(), locked_) - next_;
  const std::size_t most = next_ < singly_until_ ? 1 : std::min(left, most_members_);
  if (!has_several_slots_) return {.count = most};
  const dht::ClusterMapPtr map = admin_.map();
  Run run{.count = 1, .is_served = has_serving_primary(members_[next_].keys, admin_, *map)};
  while (run.count < most && has_serving_primary(members_[next_ + run.count].keys, admin_, *map) == run.is_served)
    ++run.count;
  return run;
}

void GroupSender::send_next() {
  while (next_ < members_.size()) {
    if (next_ == locked_) {
      locked_ = SIZE_MAX;
      answer_next(1, dht::Errc::not_applied, {});
      continue;
    }
    const Run run = next_run();
    const bool fails_at_once = !run.is_served && (has_timed_out_ || policy_.has_timed_out(*admin_.map()));
    if (!fails_at_once) return send(run);
    answer_next(run.count, dht::Errc::not_applied, {});
  }
}

void GroupSender::send(Run run) {
  const std::span<const dht::TransactionStep> unsent = steps_.get().subspan(next_step_);
  std::vector<dht::TransactionStep> steps;
  steps.reserve(run.count);
  for (std::size_t member = next_; member < next_ + run.count; ++member) {
    const std::chrono::milliseconds age = age_of(member);
    for (const dht::TransactionStep& step : unsent.subspan(steps.size(), members_[member].steps))
      steps.emplace_back(aged(step, age)).member = static_cast<std::uint16_t>(member - next_);
  }
  const std::chrono::milliseconds time = std::exchange(time_of_next_, deadline_);
  if (run.count > 1) run.time.emplace(table_.time_source(), time);
  const dht::TransactionOptions options{.deadline = time, .extras = {.fails_if_locked = run.count > 1}};
  table_.transact(
      steps, options, [self = shared_from_this(), run](std::error_code error, dht::TransactionResult result) {
        self->post([self, run, error, result = std::move(result)]() mutable { self->take(run, error, result); });
      });
}

void GroupSender::take(Run run, std::error_code error, dht::TransactionResult& result) {
  const std::size_t count = run.count;
  if (error == dht::base::kKeyIsLocked) {
    locked_ = member_of(result.failed_step.value_or(0));
    if (locked_ > next_ && run.time) time_of_next_ = std::max(run.time->left(), dht::base::kLeastTimeForCommit);
    return send_next();
  }
  // These errors come at the deadline, and each request would wait for them again.
  const bool has_waited = error == dht::Errc::outcome_unknown || error == dht::Errc::not_applied;
  if (has_waited) has_timed_out_ = true;
  if (has_waited && !run.is_served) policy_.note_timeout(*admin_.map());
  if (error && !has_waited && count > 1) {
    most_members_ = kSmallGroup;
    if (count <= kSmallGroup) singly_until_ = next_ + count;
    return send_next();
  }
  if (error && count == 1) {
    dht::Function<void(std::error_code)> go_on = [self = shared_from_this()](std::error_code cause) {
      self->post([self, cause] {
        self->answer_next(1, cause, {});
        self->send_next();
      });
    };
    if (explain(error, steps_.get()[next_step_].key, go_on)) return;
  }
  answer_next(count, error, result.steps);
  send_next();
}

std::size_t GroupSender::member_of(std::size_t sent_step) const noexcept {
  std::size_t member = next_;
  for (; sent_step >= members_[member].steps && member + 1 < members_.size(); ++member)
    sent_step -= members_[member].steps;
  return member;
}

void GroupSender::answer_next(std::size_t count, std::error_code error, std::span<dht::StepResult> results) {
  for (const std::size_t end = next_ + count; next_ < end; ++next_) {
    const std::size_t own_results = error ? 0 : members_[next_].steps;
    answer(next_, error, results.first(own_results));
    results = results.subspan(own_results);
    next_step_ += members_[next_].steps;
  }
}

}  // namespace dhtd::pipeline
