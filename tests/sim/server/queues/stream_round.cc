#include "stream_round.h"

#include <utility>

#include <fmt/ranges.h>

namespace sim::server {
namespace {

constexpr const char* kConsumerGroup = "group";
constexpr const char* kBodyField = "body";

void send_words(Client& client, const Words& command, std::function<void(const Reply&)> on_reply) {
  client.send({.name = fmt::to_string(fmt::join(command, " ")),
               .bytes = redis_command(command),
               .blocks = std::ranges::contains(command, "BLOCK"),
               .on_reply = std::move(on_reply)});
}

/// Each entry is its id, kBodyField, and the body.
std::vector<JobDelivery> stream_entries_in(const Reply& reply, std::uint64_t attempt) {
  std::vector<JobDelivery> entries;
  for (std::size_t i = 1; i + 1 < reply.size(); ++i) {
    if (reply[i].text == kBodyField) entries.push_back({reply[i + 1].text, reply[i - 1].text, attempt});
  }
  return entries;
}

}  // namespace

StreamRound::StreamRound(Parts parts) : JobRound(std::move(parts), Protocol::redis) { create_group(); }

void StreamRound::create_group() {
  if (rescuer_.client->unanswered() > 0) return;
  send_words(*rescuer_.client, {"XGROUP", "CREATE", key_, kConsumerGroup, "0", "MKSTREAM"}, [this](const Reply& reply) {
    has_group_ =
        reply.front().text.starts_with("BUSYGROUP") || rescuer_.client->fate_of(reply.front()) == Fate::applied;
    note_progress();
  });
}

void StreamRound::step() {
  if (!has_group_) return create_group();
  if (dice_.percent(20)) follow(followers_.at(dice_.below(followers_.size())));
  JobRound::step();
}

void StreamRound::send_push(Client& client, const std::string& body) {
  history_.begin_push(body, now(), false);
  send_words(client, {"XADD", key_, "*", kBodyField, body},
             [this, &client, body](const Reply& reply) { end_push(client, body, reply.front()); });
}

void StreamRound::send_take(Worker& worker, std::chrono::milliseconds timeout) {
  send_words(*worker.client,
             {"XREADGROUP", "GROUP", kConsumerGroup, fmt::format("consumer{}", dice_.below(3)), "COUNT",
              dice_.percent(70) ? "1" : "3", "BLOCK", std::to_string(timeout.count()), "STREAMS", key_, ">"},
             [this, &worker, begin = now()](const Reply& reply) {
               take(worker, begin, reply);
               go_on(worker);
             });
}

void StreamRound::take(Worker& worker, Instant begin, const Reply& reply) {
  if (reply.front().text == kAborted) {
    if (worker.waits_for_ever) seen_.wrong("true empty replies", "a read of " + key_ + " ends without a timeout");
    return end_take(worker, begin, {});
  }
  if (worker.client->fate_of(reply.front()) == Fate::applied) {
    seen_.reach("group_read");
    return end_take(worker, begin, stream_entries_in(reply, 1));
  }
  needs_rescue_ = true;
  if (reply.front().text == kDisconnected) after_requests_of(worker.client->link(), [] {});
}

void StreamRound::send_settlement(Worker& worker) {
  send_words(*worker.client, {"XACK", key_, kConsumerGroup, worker.jobs.front().id},
             [this, &worker](const Reply& reply) {
               const Fate fate = worker.client->fate_of(reply.front());
               if (fate == Fate::applied) seen_.reach("group_ack");
               if (fate != Fate::refused) end_ack(worker, reply.front().text == "0" ? Fate::refused : fate);
               &worker == &rescuer_ ? note_progress() : go_on(worker);
             });
}

void StreamRound::follow(Follower& follower) {
  if (follower.client->unanswered() > 0) return;
  const std::string timeout = std::to_string(has_steps() ? draw_timeout().count() : 0);
  send_words(*follower.client, {"XREAD", "BLOCK", timeout, "STREAMS", key_, follower.last_id},
             [this, &follower](const Reply& reply) {
               note_progress();
               if (reply.front().text == kAborted || follower.client->fate_of(reply.front()) != Fate::applied) return;
               seen_.reach("stream_read");
               for (const JobDelivery& entry : stream_entries_in(reply, 0)) {
                 follower.last_id = entry.id;
                 if (!follower.bodies.insert(entry.body).second)
                   seen_.wrong("no job doubled", "XREAD gets " + entry.body + " twice");
               }
             });
}

/// A claim changes the stream and so wakes its readers. It is sent only if it is needed, or it would hide a lost
/// wakeup.
void StreamRound::rescue() {
  if (rescuer_.client->unanswered() > 0) return;
  if (!rescuer_.jobs.empty()) return send_settlement(rescuer_);
  if (has_orphaned_requests() || !std::exchange(needs_rescue_, false)) return;
  send_words(*rescuer_.client, {"XAUTOCLAIM", key_, kConsumerGroup, "rescuer", "0", "0"},
             [this, begin = now()](const Reply& reply) {
               note_progress();
               if (rescuer_.client->fate_of(reply.front()) != Fate::applied) needs_rescue_ = true;
               const std::vector<JobDelivery> entries = stream_entries_in(reply, 0);
               if (!entries.empty()) end_take(rescuer_, begin, entries);
             });
}

std::string StreamRound::conclude() {
  if (has_group_) return JobRound::conclude();
  create_group();
  return "the group of " + key_ + " is not created";
}

std::string StreamRound::conclude_protocol() {
  rescue();
  for (Follower& follower : followers_) {
    for (const std::string& body : history_.pushed()) {
      if (follower.bodies.contains(body)) continue;
      follow(follower);
      return "XREAD does not get " + body;
    }
  }
  return rescuer_.client->unanswered() > 0 ? "the rescue of " + key_ + " does not end" : "";
}

}  // namespace sim::server
