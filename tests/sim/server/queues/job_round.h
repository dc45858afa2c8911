// JobRound: two producers and a few workers on one key. A derived class speaks the protocol.
//
// After the last step, workers leave as long as one other waits without a timeout. So a job that does not wake that
// worker stays in the queue.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "job_history.h"
#include "queue_round.h"

namespace sim::server {

class JobRound : public QueueRound {
 public:
  std::string conclude() override;

 protected:
  struct Worker {
    Client* client = nullptr;
    std::deque<JobDelivery> jobs{};  ///< that it has still to settle
    bool waits_for_ever = false;
    bool has_left = false;
  };

  JobRound(Parts parts, Protocol protocol);

  // Each sends one request, whose handler calls the `end_` function of the same name, and `go_on` for a worker.
  virtual void send_push(Client& client, const std::string& body) = 0;
  virtual void send_take(Worker& worker, std::chrono::milliseconds timeout) = 0;
  /// For the worker's first job.
  virtual void send_settlement(Worker& worker) = 0;
  /// Does what only this protocol needs at rest, like `conclude`.
  virtual std::string conclude_protocol() { return ""; }

  void step() override;
  void end_push(Client& client, const std::string& body, const Item& reply);
  void end_take(Worker& worker, Instant begin, const std::vector<JobDelivery>& deliveries);
  /// Fate::refused stands for an invalid receipt. After Fate::unknown the worker repeats the ack.
  void end_ack(Worker& worker, Fate fate);
  void go_on(Worker& worker);

  const std::string key_ = name_ + "jobs";
  JobHistory history_{seen_};

 private:
  void act(Worker& worker);
  std::string await_quiet_workers();

  std::vector<Client*> producers_;
  std::vector<Worker> workers_;
  std::size_t pushes_ = 0;
  std::optional<std::size_t> transactions_;  ///< of all servers, at the last look
  bool is_checked_ = false;
};

}  // namespace sim::server
