#include "job_history.h"

namespace sim::server {

void JobHistory::begin_push(const std::string& body, Instant now, bool is_delayed) {
  jobs_[body] = {.push = {now}, .is_delayed = is_delayed};
}

void JobHistory::end_push(const std::string& body, Instant now, Fate fate) {
  Job& job = jobs_.at(body);
  job.fate = fate;
  if (fate != Fate::unknown) job.push.end = now;
  check_job(body);
}

void JobHistory::note_take(const TimeSpan& time, const std::vector<JobDelivery>& deliveries) {
  if (deliveries.empty()) takes_.push_back({time, ""});
  for (const JobDelivery& delivery : deliveries)
    note_delivery(time, delivery);
}

void JobHistory::note_delivery(const TimeSpan& time, const JobDelivery& delivery) {
  const std::string& body = delivery.body;
  if (!jobs_.contains(body)) return seen_.wrong("no job doubled", "nobody has pushed " + body);
  Job& job = jobs_.at(body);
  if (job.id.empty()) job.id = delivery.id;
  if (job.id != delivery.id) seen_.wrong("no job doubled", body + " has two ids");
  if (job.acked_at < time.begin) seen_.wrong("one ack", body + " is delivered after its ack");
  if (delivery.attempt > 0 && !job.attempts.emplace(delivery.attempt, time).second)
    seen_.wrong("no job doubled", fmt::format("two workers get attempt {} of {}", delivery.attempt, body));
  if (delivery.attempt == 1 && !job.is_delayed) takes_.push_back({time, body});
  check_job(body);
}

void JobHistory::note_ack(const JobDelivery& delivery, Instant now, Fate fate) {
  Job& job = jobs_.at(delivery.body);
  if (fate == Fate::unknown) job.has_doubtful_ack = true;
  if (fate != Fate::applied) return;
  if (job.acked_at != kNever) seen_.wrong("one ack", "two acks of " + delivery.body + " succeed");
  job.acked_at = now;
  job.acked_attempt = delivery.attempt;
  check_job(delivery.body);
}

/// The replies that contradict each other may arrive in either order.
void JobHistory::check_job(const std::string& body) const {
  const Job& job = jobs_.at(body);
  if (job.fate == Fate::refused && !job.id.empty())
    seen_.wrong("applied once", body + " is delivered, although its push was refused");
  if (job.acked_attempt > 0 && job.acked_attempt < job.attempts.rbegin()->first)
    seen_.wrong("one ack", "an outdated receipt has acknowledged " + body);
}

Words JobHistory::pushed() const {
  Words bodies;
  for (const auto& [body, job] : jobs_) {
    if (job.fate == Fate::applied) bodies.push_back(body);
  }
  return bodies;
}

std::string JobHistory::open_job() const {
  for (const auto& [body, job] : jobs_) {
    if (job.fate == Fate::applied && job.acked_at == kNever && !job.has_doubtful_ack) return body;
  }
  return "";
}

/// A job is ready from its push to its first attempt. No take in that time may find nothing, or a younger job.
void JobHistory::check_order() const {
  for (const auto& [body, job] : jobs_) {
    if (job.is_delayed || !job.attempts.contains(1)) continue;
    for (const Take& take : takes_) {
      if (take.time.end >= first_unanswered_) continue;
      const TimeSpan& younger = take.body.empty() ? take.time : jobs_.at(take.body).push;
      if (!job.push.precedes(younger) || !take.time.precedes(job.attempts.at(1))) continue;
      seen_.wrong(take.body.empty() ? "true empty replies" : "first in, first out",
                  fmt::format("a take from {} gets {}, although {} is ready", take.time.text(),
                              take.body.empty() ? "nothing" : take.body, body));
    }
  }
}

}  // namespace sim::server
