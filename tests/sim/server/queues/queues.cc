#include "queues.h"

#include <utility>

#include "native_round.h"
#include "pop_round.h"
#include "stream_round.h"

namespace sim::server {
namespace {

/// Longer than the deadline of a request, and shorter than a waiting read, whose end could hide a lost wakeup.
constexpr Duration kLongestQueueStall = 8s;

}  // namespace

Queues::Queues(Fleet& fleet, Observations& seen, std::uint64_t seed)
    : fleet_(fleet), seen_(seen), dice_(seed), planned_(fleet.cluster().timeline()) {
  for (const char* const name :
       {"list_pop", "sorted_set_pop", "later_key_pop", "pop_timeout", "pop_in_multi", "pop_in_script", "list_move",
        "blocking_move", "restored_element", "group_read", "group_ack", "stream_read", "job_taken", "job_taken_again",
        "job_acked", "job_retried", "invalid_receipt"})
    seen.coverage[name] = 0;
}

void Queues::start() {
  planned_.after(100ms, [this] { start(); });
  if (rounds_.empty() || !rounds_.back()->has_steps()) add_round(dice_.percent(45));
}

void Queues::stop() {
  planned_.clear();
  for (const auto& round : rounds_)
    round->stop();
}

void Queues::add_two_rounds() {
  add_round(false);
  add_round(true);
}

void Queues::add_round(bool has_jobs) {
  QueueRound::Parts parts{fleet_, seen_, fmt::format("q{}-", rounds_.size()), dice_.roll()};
  if (!has_jobs) {
    rounds_.push_back(std::make_unique<PopRound>(std::move(parts)));
  } else if (dice_.percent(50)) {
    rounds_.push_back(std::make_unique<StreamRound>(std::move(parts)));
  } else {
    rounds_.push_back(std::make_unique<NativeRound>(std::move(parts)));
  }
  rounds_.back()->start();
  progress_ = SIZE_MAX;  // the time without progress begins at the next `conclude`
}

std::string Queues::conclude() {
  std::string obstacles;
  std::size_t progress = 0;
  for (const auto& round : rounds_) {
    const std::string obstacle = round->has_steps() ? "a round has steps left" : round->conclude();
    if (!obstacle.empty()) obstacles += (obstacles.empty() ? "" : "; ") + obstacle;
    progress += round->progress();
  }
  const Instant now = fleet_.cluster().timeline().now();
  if (std::exchange(progress_, progress) != progress) last_progress_ = now;
  if (!obstacles.empty() && now - last_progress_ > kLongestQueueStall) seen_.stall("no idle waiter", obstacles);
  return obstacles;
}

}  // namespace sim::server
