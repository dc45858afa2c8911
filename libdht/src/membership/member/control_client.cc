#include "membership/member/control_client.h"

#include <utility>
#include <vector>

#include <dht/error.h>

#include "wire/message_type.h"

namespace dht::cluster {

ControlClient::ControlClient(Scheduler& scheduler, Transport& transport, PeerFilter& filter, AddressBook& addresses,
                             Function<MapHistory&(const Peer&)> history_for)
    : scheduler_(scheduler),
      transport_(transport),
      filter_(filter),
      addresses_(addresses),
      history_for_(std::move(history_for)) {}

ControlClient::~ControlClient() = default;

void ControlClient::call(const Peer& peer, wire::Call call, Duration timeout, Handler handler) {
  const std::uint64_t id = call.id = ++last_id_;
  const MapWithDigest& known = history_for_(peer).newest();
  call.known_digest = known.digest;
  filter_.describe(call);
  const std::string payload = wire::encode(call);
  const SendResult sent =
      !filter_.may_send(call, peer.address)
          ? SendResult{.error = Errc::unreachable}
          : transport_.send(peer, Lane::control, {static_cast<std::uint16_t>(wire::MessageType::call), payload});
  Pending& pending = pending_[id];
  pending.peer = peer;
  pending.kind = call.kind;
  pending.known = known;
  pending.connection = sent.connection;
  pending.handler = std::move(handler);
  // If the send failed, a timer passes the error to `handler`, which must never run inside `call`.
  const std::error_code error = sent.error ? sent.error : make_error_code(Errc::outcome_unknown);
  pending.timer = scheduler_.call_later(sent.error ? Duration{} : timeout, [this, id, error] { end(id, error, {}); });
}

void ControlClient::send_map_from(std::optional<std::uint64_t> base, const Peer& peer, wire::Call whole,
                                  Duration timeout, Handler handler) {
  wire::Call brief = whole;
  MapHistory& history = history_for_(peer);
  // Send an old proposal as a whole map. The history finds old maps by revision, and a proposal may differ from the
  // chosen map of its revision.
  const bool is_old_proposal = whole.kind == wire::CallKind::accept && !is_newer(*whole.map, *history.newest().map);
  if (!is_old_proposal) brief.map_update = history.make_update(std::exchange(brief.map, nullptr), base);
  if (!brief.map_update) return call(peer, std::move(whole), timeout, std::move(handler));
  auto on_first_answer = [this, base, peer, whole = std::move(whole), timeout, handler = std::move(handler)](
                             std::error_code error, wire::Answer answer) mutable {
    if (error || !answer.known_digest) return handler(error, std::move(answer));
    if (base) return call(peer, std::move(whole), timeout, std::move(handler));
    send_map_from(answer.known_digest, peer, std::move(whole), timeout, std::move(handler));
  };
  call(peer, std::move(brief), timeout, std::move(on_first_answer));
}

void ControlClient::on_answer(std::string_view payload) {
  auto answer = wire::decode_answer(payload);
  if (!answer) return;
  const std::uint64_t id = answer->id;
  const auto found = pending_.find(id);
  if (found == pending_.end()) return;
  if (answer->map_update) {
    answer->map = history_for_(found->second.peer).apply(*answer->map_update, found->second.known);
    if (!answer->map) return;  // malformed; a lease in this answer must not count without its map
  }
  const wire::CallKind kind = found->second.kind;
  if (filter_.accepts(*answer, kind)) return end(id, {}, std::move(*answer));
  end(id, Errc::conflict, kind == wire::CallKind::hello ? std::move(*answer) : wire::Answer{});
}

void ControlClient::on_broken(ConnectionId connection, std::error_code reason) {
  std::vector<std::uint64_t> ids;
  for (const auto& [id, pending] : pending_) {
    if (pending.connection == connection) ids.push_back(id);
  }
  for (const std::uint64_t id : ids)
    end(id, reason, {});
}

void ControlClient::stop() {
  while (!pending_.empty())
    end(pending_.begin()->first, Errc::stopped, {});
}

void ControlClient::end(std::uint64_t id, std::error_code error, wire::Answer answer) {
  const auto found = pending_.find(id);
  if (found == pending_.end()) return;
  // Erase the entry first: its handler may make another call, or call `stop`.
  Pending pending = std::move(found->second);
  pending_.erase(found);
  if (error && error != Errc::stopped) addresses_.on_silence(pending.peer);
  if (pending.handler) pending.handler(error, std::move(answer));
}

}  // namespace dht::cluster
