#include "queue_round.h"

#include <algorithm>
#include <utility>

#include "../server.h"

namespace sim::server {

QueueRound::QueueRound(Parts parts)
    : fleet_(parts.fleet),
      seen_(parts.seen),
      name_(std::move(parts.name)),
      dice_(parts.seed),
      planned_(fleet_.cluster().timeline()) {}

void QueueRound::plan_step() {
  planned_.after(dice_.any_scale(100us, seen_.is_healed ? 50ms : 600ms), [this] {
    if (!has_steps()) return;
    --steps_left_;
    step();
    plan_step();
  });
}

Client& QueueRound::add_client(Protocol protocol) {
  Client& client = clients_.emplace_back(fleet_, seen_, protocol, dice_.roll(), std::nullopt);
  if (dice_.percent(together_percent_)) client.join_others(common_place_);
  return client;
}

std::chrono::milliseconds QueueRound::draw_timeout() {
  return dice_.percent(50) ? 0ms : std::chrono::floor<std::chrono::milliseconds>(dice_.any_scale(1ms, 1s));
}

void QueueRound::maybe_hang_up(Client& client) {
  if (!dice_.percent(hang_up_percent_)) return;
  planned_.after(dice_.any_scale(500us, 50ms), [this, &client] {
    if (has_steps() && client.unanswered() > 0) client.disconnect();
  });
}

void QueueRound::after_requests_of(const Client::Link& link, std::function<void()> task, Duration pause) {
  ++orphans_;
  planned_.after(pause, [this, link, task = std::move(task), pause] {
    --orphans_;
    if (fleet_.cluster().is_running(link.place)) fleet_.server(link.place).free_closed_connections();
    if (link.connection.expired()) return task();
    after_requests_of(link, task, std::min<Duration>(2 * pause, 200ms));
  });
}

void QueueRound::disconnect() { std::ranges::for_each(clients_, &Client::disconnect); }

}  // namespace sim::server
