// JobHistory: what has happened to the jobs of one consumer group or native queue. A job is known by its body. Each
// reply is checked as it arrives.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "../client.h"
#include "time_span.h"

namespace sim::server {

struct JobDelivery {
  std::string body{};
  std::string id{};
  std::uint64_t attempt = 0;  ///< zero for a claim, which leaves the earlier deliveries valid
};

class JobHistory {
 public:
  explicit JobHistory(Observations& seen) : seen_(seen) {}

  void begin_push(const std::string& body, Instant now, bool is_delayed);
  void end_push(const std::string& body, Instant now, Fate fate);
  /// `deliveries` is empty if the take has found nothing.
  void note_take(const TimeSpan& time, const std::vector<JobDelivery>& deliveries);
  /// The node undoes a take whose client has gone. Its job was out of sight meanwhile, and the attempt does not count.
  void note_unanswered_take(Instant begin) noexcept { first_unanswered_ = std::min(first_unanswered_, begin); }
  /// Fate::refused stands for an invalid receipt.
  void note_ack(const JobDelivery& delivery, Instant now, Fate fate);

  /// The bodies of the acknowledged pushes.
  Words pushed() const;
  /// A job whose push was acknowledged, and that no ack may have removed. Empty if there is none.
  std::string open_job() const;
  /// Call this after the last take.
  void check_order() const;

 private:
  struct Job {
    TimeSpan push{};
    bool is_delayed = false;
    Fate fate = Fate::unknown;
    std::string id{};
    std::map<std::uint64_t, TimeSpan> attempts{};
    Instant acked_at = kNever;
    std::uint64_t acked_attempt = 0;
    bool has_doubtful_ack = false;
  };
  struct Take {
    TimeSpan time;
    std::string body;  ///< empty if the take has found nothing
  };

  void note_delivery(const TimeSpan& time, const JobDelivery& delivery);
  void check_job(const std::string& body) const;

  Observations& seen_;
  std::map<std::string, Job> jobs_;
  Instant first_unanswered_ = kNever;
  std::vector<Take> takes_;  ///< the empty ones, and the first attempts of jobs without a delay
};

}  // namespace sim::server
