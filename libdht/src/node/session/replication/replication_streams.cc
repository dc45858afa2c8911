#include "node/session/replication/replication_streams.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <dht/error.h>

#include "map/node_roles.h"
#include "wire/message_type.h"

namespace dht::node {

void ReplicationStreams::send_pieces(PartitionSlot& slot, ReplicaActions& effects) {
  watch_followers(slot.replica->partition());
  // If a send fails, the stream to that follower is broken. Neither `on_sent` nor `on_unsent` adds a piece.
  std::vector<NodeId> lost;
  for (const auto& [follower, piece] : effects.pieces) {
    if (std::ranges::find(lost, follower) != lost.end()) continue;
    const SendResult sent = send_piece(follower, piece);
    if (sent.error) {
      lost.push_back(follower);
    } else if (piece.stream.since != 0 && slot.as_primary() != nullptr) {
      slot.as_primary()->followers().on_sent(follower, sent.connection, effects);
    }
  }
  effects.pieces.clear();
  for (const NodeId follower : lost)
    slot.as_primary()->followers().on_unsent(follower, effects);
}

SendResult ReplicationStreams::send_piece(NodeId follower, const wire::StreamPiece& piece) {
  const Peer peer = table_.read_map([follower](const ClusterMap& map) {
    const NodeRecord* const record = map.find(follower);
    return record == nullptr ? Peer{} : Peer{record->address, map.cluster, follower};
  });
  if (!peer.node) return {Errc::unreachable};
  constexpr auto kType = static_cast<std::uint16_t>(wire::MessageType::stream_piece);
  const std::string_view changes = piece.changes.encoded();
  const wire::WriteRecord record = piece.record();
  if (changes.size() < kLeastSharedBytes || !wire::ends_with_changes(piece)) {
    return transport_.send(peer, Lane::replication, {kType, wire::encode_briefly(piece, record).bytes()});
  }
  const std::string front = wire::encode_without_changes(piece, record);
  const SharedBytes rest{std::make_shared<const wire::Changes>(piece.changes), changes};
  return transport_.send(peer, Lane::replication, {kType, front, &rest});
}

bool ReplicationStreams::has_congested_backup(PartitionId partition) const {
  const ClusterMapPtr map = table_.map();
  return std::ranges::any_of(map->partitions[partition].backups, [&](NodeId backup) {
    return transport_.is_congested({map->find(backup)->address, map->cluster, backup}, Lane::replication);
  });
}

void ReplicationStreams::watch_followers(PartitionId partition) {
  awaiting_.add(partition);
  if (!awaits_followers_ && !awaits_followers_.exchange(true)) host_.wake_housekeeping();
}

void ReplicationStreams::send_ack(LinkId link, const wire::StreamAck& ack) {
  // Ignore errors: the primary notices if the connection has broken.
  constexpr auto kType = static_cast<std::uint16_t>(wire::MessageType::stream_ack);
  static_cast<void>(transport_.reply(link, {kType, wire::encode_briefly(ack).bytes()}));
}

bool ReplicationStreams::on_piece(const LinkInfo& from, std::string_view payload) {
  auto piece = wire::decode_stream_piece(payload);
  if (!piece || piece->stream.partition >= table_.size()) return false;
  const wire::StreamId stream = piece->stream;
  table_.step(stream.partition, [&](PartitionSlot& slot, ReplicaActions& effects) {
    // The primary of a short partition asks each learner for an old copy first.
    const bool begins = piece->start == wire::PieceKind::copy || piece->start == wire::PieceKind::resume;
    if (!slot.replica && !table_.is_retired() && begins && may_learn(slot, stream))
      slot.replica = table_.make_replica(stream.partition);
    // An old copy may take over from a primary that is down, so a late stream of that primary must not change it.
    const bool is_late = begins && !slot.primary && slot.has_role(replica::Role::learner) && stream.since != 0 &&
                         !may_learn(slot, stream);
    if (!slot.replica || table_.is_retired() || is_late)
      return send_ack(from.link, {.stream = stream, .index = piece->index, .refused = true});
    origins_.add_from(piece->changes);
    slot.replica->on_piece(std::move(*piece), effects);
    // Change `stream_link` only for the stream that the replica follows: a late piece may come from a former primary.
    if (slot.replica->follows(stream)) slot.stream_link = from.link;
    if (effects.ack) send_ack(from.link, *effects.ack);
    effects.ack.reset();
  });
  return true;
}

void ReplicationStreams::refuse_piece(const LinkInfo& from, std::string_view payload) {
  const auto piece = wire::decode_stream_piece(payload);
  if (piece) send_ack(from.link, {.stream = piece->stream, .index = piece->index, .refused = true});
}

bool ReplicationStreams::may_learn(const PartitionSlot& slot, const wire::StreamId& stream) const {
  if (slot.kept || table_.is_dropping(stream.partition)) return false;
  if (stream.since > slot.revision) return true;  // a newer map, not yet received, has added this learner
  const ClusterMapPtr map = table_.map();
  const PartitionRecord& record = map->partitions[stream.partition];
  return std::any_of(record.learners.begin(), record.learners.end(), [&](const LearnerRecord& learner) {
    return learner.node == table_.self() && learner.since == stream.since;
  });
}

void ReplicationStreams::step_primaries(PartitionTable::PrimaryStep step) {
  for (PartitionId partition = 0; partition < table_.size(); ++partition)
    step_primary(partition, step);
}

void ReplicationStreams::step_primary(PartitionId partition, PartitionTable::PrimaryStep& step) {
  table_.step_primary(partition, [&](PrimaryRole& primary, ReplicaActions& effects) {
    step(primary, effects);
    if (primary.followers().awaits_followers()) watch_followers(partition);
  });
}

/// Without this, each idle partition would drop the backup at its next write.
void ReplicationStreams::end_absence_of(NodeId backup) {
  // A member that has stopped in order is down before its last acknowledgements arrive. No write may wait for it.
  if (cluster::is_down(*table_.map(), backup)) return;
  {
    const base::Lock lock(mutex_);
    if (absent_backups_.erase(backup) == 0) return;
    has_absent_backups_ = !absent_backups_.empty();
  }
  step_primaries(
      [backup](PrimaryRole& primary, ReplicaActions& effects) { primary.followers().on_backup_up(backup, effects); });
}

void ReplicationStreams::on_ack(const Peer& peer, std::string_view payload) {
  const auto ack = wire::decode_stream_ack(payload);
  if (!ack || ack->stream.partition >= table_.size()) return;
  if (!ack->refused && !ack->position) progress_.note_ack(peer.node);
  bool has_replica = false;
  table_.step(ack->stream.partition, [&](PartitionSlot& slot, ReplicaActions& effects) {
    has_replica = slot.replica != nullptr;
    if (PrimaryRole* const primary = slot.as_primary()) primary->on_ack(peer.node, *ack, effects);
  });
  if (has_replica && has_absent_backups_) end_absence_of(peer.node);
}

void ReplicationStreams::on_broken(NodeId follower) {
  progress_.note_break(follower);
  step_primaries([follower](PrimaryRole& primary, ReplicaActions& effects) {
    primary.followers().on_follower_unreachable(follower, effects);
  });
}

void ReplicationStreams::check(Instant now, Duration disk_allowance) {
  silent_followers_.clear();
  if (!awaits_followers_.exchange(false)) return;
  // Usually the leader ends the wait earlier: it marks a crashed backup as down, and excludes a sick member. Only the
  // leader can tell which end of a broken link is at fault.
  const Duration patience = 2 * table_.lease() + disk_allowance;
  const Instant silent_since = now - table_.lease() / 4;
  std::set<NodeId> missing;
  const ClusterMapPtr map = table_.map();
  PartitionTable::PrimaryStep check_primary = [&](PrimaryRole& primary, ReplicaActions& effects) {
    for (const NodeId backup : primary.followers().check_followers(now, patience, effects))
      missing.insert(backup);
    primary.followers().add_followers_silent_since(silent_since, silent_followers_);
  };
  awaiting_.take_each([&](PartitionId partition) { step_primary(partition, check_primary); });
  progress_.spare_busy(missing, silent_followers_, now, patience);
  if (missing.empty()) return;
  // All streams to a backup share one connection: tell every primary on this node that the backup is out of reach.
  step_primaries([&](PrimaryRole& primary, ReplicaActions& effects) {
    for (const NodeId backup : missing)
      primary.on_backup_down(backup, map->is_durable(backup), effects);
  });
  const base::Lock lock(mutex_);
  absent_backups_.merge(missing);
  std::erase_if(absent_backups_, [&map](NodeId backup) { return !map->is_durable(backup); });
  has_absent_backups_ = !absent_backups_.empty();
}

}  // namespace dht::node
