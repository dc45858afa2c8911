// StreamRound: a JobRound on a stream with a consumer group. Two further clients follow the stream with XREAD. At rest,
// a rescuer claims the entries whose delivery was lost.
#pragma once

#include <array>
#include <set>

#include "job_round.h"

namespace sim::server {

class StreamRound final : public JobRound {
 public:
  explicit StreamRound(Parts parts);

  std::string conclude() override;

 private:
  struct Follower {
    Client* client = nullptr;
    std::string last_id = "0";
    std::set<std::string> bodies{};
  };

  void step() override;
  void send_push(Client& client, const std::string& body) override;
  void send_take(Worker& worker, std::chrono::milliseconds timeout) override;
  void send_settlement(Worker& worker) override;
  std::string conclude_protocol() override;

  void create_group();
  void take(Worker& worker, Instant begin, const Reply& reply);
  void follow(Follower& follower);
  void rescue();

  bool has_group_ = false;
  bool needs_rescue_ = false;
  Worker rescuer_{&add_client(Protocol::redis)};
  std::array<Follower, 2> followers_{{{&add_client(Protocol::redis)}, {&add_client(Protocol::redis)}}};
};

}  // namespace sim::server
