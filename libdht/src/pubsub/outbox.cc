#include "pubsub/outbox.h"

#include <algorithm>
#include <string>
#include <utility>

#include "wire/message_type.h"

namespace dht::pubsub {
namespace {

/// Replication shares the connection, and must not wait long behind messages.
constexpr std::size_t kWindowBytes = std::size_t{4} << 20U;
/// A delivery to one subscriber takes about as long as sending this many bytes.
constexpr std::size_t kDeliveryBytes = 256;

void answer(Outbox::Publication& publication, std::error_code error, Effects& effects) {
  if (publication.handler) effects.call(std::move(publication.handler), error, error ? 0 : publication.receivers);
}

}  // namespace

void Outbox::begin_stream(std::uint64_t id) {
  stream_ = id;
  finished_ = 0;
  newest_map_revision_ = 0;
  members_.clear();
}

void Outbox::set_members(std::span<const Peer> members, std::uint64_t map_revision, Effects& effects) {
  map_revision_ = map_revision;
  std::map<NodeId, Member> former = std::exchange(members_, {});
  for (const Peer& peer : members) {
    auto known = former.extract(peer.node);
    members_[peer.node] = known && known.mapped().peer == peer ? std::move(known.mapped()) : Member{peer};
  }
  advance(effects);
}

void Outbox::add(Publication publication, Effects& effects) {
  waiting_.push_back(std::move(publication));
  advance(effects);
}

void Outbox::on_ack(NodeId member, const AckFrame& ack, Effects& effects) {
  const auto found = members_.find(member);
  const std::uint64_t number = ack.position.number;
  if (found == members_.end() || ack.position.stream != stream_ || number > position().number) return;
  found->second.silent_since.reset();
  found->second.acknowledged = std::max(found->second.acknowledged, number);
  newest_map_revision_ = std::max(newest_map_revision_, ack.map_revision);
  if (number > finished_) in_flight_[number - finished_ - 1].receivers += ack.receivers;
  advance(effects);
}

void Outbox::on_broken(NodeId member, ConnectionId connection) {
  const auto found = members_.find(member);
  if (found == members_.end() || found->second.connection != connection) return;
  found->second.sent = found->second.acknowledged;
  found->second.is_paused = true;
}

void Outbox::run(Instant now, Effects& effects) {
  for (Publication& publication : in_flight_) {
    if (publication.deadline <= now) answer(publication, Errc::outcome_unknown, effects);
  }
  for (Publication& publication : waiting_) {
    if (publication.deadline <= now) answer(publication, Errc::not_applied, effects);
  }
  std::erase_if(waiting_, [](const Publication& publication) { return !publication.handler; });
  for (auto& [id, member] : members_) {
    member.is_paused = false;
    if (!member.silent_since && member.acknowledged < position().number) member.silent_since = now;
  }
  advance(effects);
}

void Outbox::fail_all(std::error_code error, Effects& effects) {
  begin_stream(0);
  in_flight_bytes_ = 0;
  for (Publication& publication : std::exchange(in_flight_, {}))
    answer(publication, Errc::outcome_unknown, effects);
  for (Publication& publication : std::exchange(waiting_, {}))
    answer(publication, error, effects);
}

bool Outbox::needs_run() const noexcept {
  const auto lags = [last = position().number](const auto& item) { return item.second.acknowledged < last; };
  return !in_flight_.empty() || !waiting_.empty() || std::ranges::any_of(members_, lags);
}

void Outbox::add_members_silent_since(Instant time, std::set<NodeId>& members) const {
  for (const auto& [id, member] : members_) {
    if (member.silent_since && *member.silent_since <= time) members.insert(id);
  }
}

void Outbox::advance(Effects& effects) {
  // A newer map may have more members.
  std::uint64_t acknowledged = map_revision_ < newest_map_revision_ ? 0 : UINT64_MAX;
  for (const auto& [id, member] : members_)
    acknowledged = std::min(acknowledged, member.acknowledged);
  for (;;) {
    if (!in_flight_.empty() && (finished_ < acknowledged || !in_flight_.front().handler)) {
      answer(in_flight_.front(), {}, effects);
      in_flight_bytes_ -= in_flight_.front().window_bytes;
      recent_receivers_ = std::max(in_flight_.front().receivers, recent_receivers_ - recent_receivers_ / 8);
      in_flight_.pop_front();
      ++finished_;
    } else if (!waiting_.empty() && in_flight_bytes_ < kWindowBytes && may_begin_()) {
      Publication& next = in_flight_.emplace_back(std::move(waiting_.front()));
      waiting_.pop_front();
      next.receivers = subscribers_.deliver(next.message, effects);
      next.window_bytes = next.message->memory_bytes() + kDeliveryBytes * std::max(next.receivers, recent_receivers_);
      in_flight_bytes_ += next.window_bytes;
    } else {
      break;
    }
  }
  for (auto& [id, member] : members_)
    send_missing(member);
}

void Outbox::send_missing(Member& member) {
  while (!member.is_paused && member.sent < position().number) {
    const std::uint64_t number = std::max(member.sent + 1, finished_);
    member.is_paused = !send(member, number, number > finished_ ? in_flight_[number - finished_ - 1].message : nullptr);
  }
}

bool Outbox::send(Member& member, std::uint64_t number, const std::shared_ptr<const Message>& message) {
  std::string head =
      encode_publication_head({stream_, number}, std::max(finished_, member.acknowledged), message.get());
  const SharedBytes payload{message, message ? std::string_view(message->payload) : std::string_view()};
  const bool is_shared = payload.bytes.size() >= kLeastSharedBytes;
  if (!is_shared) head.append(payload.bytes);
  const SendResult sent = transport_.send(
      member.peer, kPubSubLane,
      {static_cast<std::uint16_t>(wire::MessageType::publication), head, is_shared ? &payload : nullptr});
  if (sent.error) return false;
  // The former connection may have broken, although this node was not told yet. The member then ignores this frame.
  const bool is_new_connection = std::exchange(member.connection, sent.connection) != sent.connection;
  member.sent = is_new_connection && member.sent > member.acknowledged ? member.acknowledged : number;
  return true;
}

}  // namespace dht::pubsub
