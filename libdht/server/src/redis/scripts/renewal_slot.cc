#include "redis/scripts/renewal_slot.h"

#include <algorithm>
#include <cstddef>

namespace dhtd::redis {

using std::chrono::milliseconds;

bool RenewalSlot::begin_read(dht::Instant now) {
  if (state_ != State::ready) {
    if (state_ == State::committed) work_ = {.deadline = work_.deadline, .error = dht::Errc::conflict};
    attempt_ = OptimisticTransaction(CopyRules());
    if (!attempt_.join(work_, now)) {
      state_ = State::failed;
      return false;
    }
  }
  for (auto& [key, ttls] : keys_) {
    attempt_.need(key);
    ttls.sent.reset();
  }
  state_ = State::reading;
  return true;
}

bool RenewalSlot::allows(const Step& step, milliseconds clock_error) const {
  if (step.action == Step::Action::read) return true;
  if (step.action != Step::Action::expire || step.ttl.kind() != dht::Ttl::Kind::after) return false;
  const std::optional<milliseconds> before = keys_.at(step.key).read;
  return before && *before - step.ttl.time() <= std::min(clock_error, step.ttl.time());
}

bool RenewalSlot::covers(const Step& step) const {
  const std::optional<milliseconds> sent = keys_.at(step.key).sent;
  return sent && (!step.may_write() || step.ttl.time() <= *sent);
}

bool RenewalSlot::begin_commit(std::span<Step> guarded) {
  for (Step& step : guarded) {
    auto& [key, ttls] = *keys_.find(step.key);
    step.key = key;
    ttls.sent = step.may_write() ? step.ttl.time() : milliseconds(0);
    if (step.may_write()) step.only_if = Step::OnlyIf::later;  // `allows` accepts a slightly shorter TTL
  }
  writes_ = std::ranges::any_of(guarded, &Step::may_write);
  attempt_.entries() = EntryCopies();  // a key that the script has not used needs no guard
  state_ = guarded.empty() ? State::committed : State::committing;
  return !guarded.empty() && attempt_.commit({}, guarded) == OptimisticTransaction::Next::send;
}

void RenewalSlot::take(std::error_code error, dht::TransactionResult& result, dht::Instant now, EntryCopies& entries) {
  for (std::size_t i = 0; state_ == State::reading && i < result.steps.size(); ++i)
    keys_.at(steps()[i].key).read = result.steps[i].ttl;
  if (attempt_.take(error, result, now) == OptimisticTransaction::Next::compute) {
    for (const auto& [key, ttls] : keys_)
      entries.add_from(attempt_.entries(), key);
    state_ = State::ready;
  } else if (work_.state == ClientWork::State::open) {
    state_ = State::stale;
  } else {
    state_ = work_.state == ClientWork::State::done ? State::committed : State::failed;
  }
}

}  // namespace dhtd::redis
