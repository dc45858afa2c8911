#include "job_round.h"

#include <algorithm>
#include <utility>

namespace sim::server {

JobRound::JobRound(Parts parts, Protocol protocol) : QueueRound(std::move(parts)) {
  producers_ = {&add_client(protocol), &add_client(protocol)};
  workers_.resize(dice_.between(1, 4));
  for (Worker& worker : workers_)
    worker.client = &add_client(protocol);
}

void JobRound::step() {
  Worker& worker = workers_[dice_.below(workers_.size())];
  if (dice_.percent(65)) return act(worker);
  Client& producer = *dice_.pick(producers_);
  if (producer.unanswered() > 0) return;
  send_push(producer, fmt::format("job{:02}-of-{}", ++pushes_, name_));
  maybe_hang_up(*worker.client);
}

void JobRound::act(Worker& worker) {
  if (is_checked_ || worker.has_left || worker.client->unanswered() > 0) return;
  if (!worker.jobs.empty()) return send_settlement(worker);
  const bool is_needed = std::ranges::none_of(workers_, &Worker::waits_for_ever);
  worker.has_left = !has_steps() && !is_needed && dice_.percent(70);
  if (worker.has_left) return;
  const std::chrono::milliseconds timeout = has_steps() ? draw_timeout() : 0ms;
  worker.waits_for_ever = timeout == 0ms;
  send_take(worker, timeout);
}

/// Some workers wait for a later step, so that their leases end. At rest `conclude` takes the steps.
void JobRound::go_on(Worker& worker) {
  worker.waits_for_ever = false;
  note_progress();
  if (worker.jobs.empty() || dice_.percent(30)) return;
  planned_.after(dice_.any_scale(1ms, 200ms), [this, &worker] { act(worker); });
}

void JobRound::end_push(Client& client, const std::string& body, const Item& reply) {
  history_.end_push(body, now(), client.fate_of(reply));
  note_progress();
}

void JobRound::end_take(Worker& worker, Instant begin, const std::vector<JobDelivery>& deliveries) {
  history_.note_take({begin, now()}, deliveries);
  worker.jobs.append_range(deliveries);
}

void JobRound::end_ack(Worker& worker, Fate fate) {
  history_.note_ack(worker.jobs.front(), now(), fate);
  const bool acks_again = fate == Fate::unknown || (fate == Fate::applied && dice_.percent(10));
  if (!acks_again) worker.jobs.pop_front();
}

std::string JobRound::conclude() {
  if (is_checked_) return "";
  for (Worker& worker : workers_)
    act(worker);
  std::string obstacle = conclude_protocol();
  if (const std::string job = history_.open_job(); !job.empty()) return "the workers wait, although " + job + " is due";
  const auto is_busy = [](const Worker& worker) { return !worker.has_left && !worker.waits_for_ever; };
  if (std::ranges::any_of(workers_, is_busy) ||
      std::ranges::any_of(producers_, [](const Client* producer) { return producer->unanswered() > 0; }))
    return "a request of " + name_ + " does not end";
  if (obstacle.empty()) obstacle = await_quiet_workers();
  if (!obstacle.empty()) return obstacle;
  history_.check_order();
  is_checked_ = true;
  disconnect();
  return "";
}

std::string JobRound::await_quiet_workers() {
  const bool is_quiet = std::exchange(transactions_, seen_.transactions) == seen_.transactions;
  return is_quiet ? "" : "the workers of " + name_ + " send requests without end";
}

}  // namespace sim::server
