// NativeRound: a JobRound on /queue/KEY. Some jobs have a delay, and workers give some back or let their leases end.
#pragma once

#include "job_round.h"

namespace sim::server {

class NativeRound final : public JobRound {
 public:
  explicit NativeRound(Parts parts) : JobRound(std::move(parts), Protocol::http) {}

 private:
  void send_push(Client& client, const std::string& body) override;
  void send_take(Worker& worker, std::chrono::milliseconds timeout) override;
  void send_settlement(Worker& worker) override;

  void take(Worker& worker, Instant begin, const Reply& reply);
  Request request(const Client& client, std::string_view method, std::string_view query, std::string_view body) const;
  std::string draw_seconds(Duration least, Duration most);
};

}  // namespace sim::server
