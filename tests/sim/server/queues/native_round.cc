#include "native_round.h"

#include <utility>

namespace sim::server {
namespace {

constexpr std::string_view kInvalidReceipt = "412";

std::string text_of_seconds(Duration time) { return fmt::to_string(static_cast<double>(time / 1ms) / 1000); }

}  // namespace

Request NativeRound::request(const Client& client, std::string_view method, std::string_view query,
                             std::string_view body) const {
  const std::string line = fmt::format("{} /queue/{}?{}", method, key_, query);
  return {.name = fmt::format("{} {}", line, body), .bytes = http_request(line, client.token(), body)};
}

std::string NativeRound::draw_seconds(Duration least, Duration most) {
  return text_of_seconds(dice_.any_scale(least, most));
}

void NativeRound::send_push(Client& client, const std::string& body) {
  const bool is_delayed = dice_.percent(25);
  history_.begin_push(body, now(), is_delayed);
  Request push = request(client, "POST", "delay=" + (is_delayed ? draw_seconds(20ms, 1s) : "0"), body);
  push.on_reply = [this, &client, body](const Reply& reply) { end_push(client, body, reply.front()); };
  client.send(std::move(push));
}

void NativeRound::send_take(Worker& worker, std::chrono::milliseconds timeout) {
  const std::string query = fmt::format("take&max-attempts=1000&lease={}&wait={}", draw_seconds(50ms, 1s),
                                        text_of_seconds(timeout == 0ms ? 1h : timeout));
  Request waiting = request(*worker.client, "POST", query, "");
  waiting.blocks = true;
  waiting.on_reply = [this, &worker, begin = now()](const Reply& reply) {
    take(worker, begin, reply);
    go_on(worker);
  };
  worker.client->send(std::move(waiting));
}

void NativeRound::take(Worker& worker, Instant begin, const Reply& reply) {
  if (reply.front().is_error && reply.front().text == kDisconnected) history_.note_unanswered_take(begin);
  if (worker.client->fate_of(reply.front()) != Fate::applied) return;
  if (reply.size() == 1) {
    // A node that stops ends each wait with this response.
    if (!worker.client->link().was_serving) return;
    if (worker.waits_for_ever) seen_.wrong("true empty replies", "a take of " + key_ + " ends before its time");
    return end_take(worker, begin, {});
  }
  const std::string& receipt = reply[1].text;
  const std::size_t dot = receipt.find('.');
  const JobDelivery delivery{reply.front().text, receipt.substr(0, dot), std::stoull(receipt.substr(dot + 1))};
  seen_.reach(delivery.attempt == 1 ? "job_taken" : "job_taken_again");
  end_take(worker, begin, {delivery});
}

void NativeRound::send_settlement(Worker& worker) {
  Client& client = *worker.client;
  const std::string query = fmt::format("receipt={}.{}", worker.jobs.front().id, worker.jobs.front().attempt);
  const bool acks = !has_steps() || dice_.percent(80);
  Request settlement = acks ? request(client, "DELETE", query, "")
                            : request(client, "POST", query + "&delay=" + draw_seconds(1ms, 500ms), "");
  settlement.on_reply = [this, &worker, acks](const Reply& reply) {
    const bool is_invalid = reply.front().text == kInvalidReceipt;
    const Fate fate = is_invalid ? Fate::refused : worker.client->fate_of(reply.front());
    if (is_invalid) seen_.reach("invalid_receipt");
    if (fate == Fate::applied) seen_.reach(acks ? "job_acked" : "job_retried");
    if (!acks) {
      worker.jobs.pop_front();
    } else if (is_invalid || fate != Fate::refused) {
      end_ack(worker, fate);
    }
    go_on(worker);
  };
  client.send(std::move(settlement));
}

}  // namespace sim::server
