// Followers: the streams from a primary to its backups and learners.
//
// A learner is counted (see stream_sender.h) before the primary reports it as level. Only a newer map (`configure`)
// removes a counted learner. Each piece has the last version of the primary's clock, so versions grow across takeovers.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <vector>

#include "replica/partition_copy.h"
#include "replica/primary/stream_sender.h"

namespace dht::replica {

class Followers {
 public:
  explicit Followers(PartitionCopy& copy) noexcept : copy_(copy) {}

  /// Asks the backups of a new term for their positions.
  void begin(const PartitionRecord& record, ReplicaActions& effects);
  /// Begins a stream to each new learner, and drops the followers that are not in the map.
  void configure(const PartitionRecord& record, ReplicaActions& effects);
  void clear() noexcept {
    streams_.clear();
    ahead_ = {};
  }
  void add_to(PartitionReport& report) const;
  void fetch_ahead(unsigned step) const noexcept;

  bool empty() const noexcept { return streams_.empty(); }
  /// True if writes wait for a follower, or for the grant of a former one.
  bool is_counting() const noexcept;
  /// The number up to which all counted followers have the changes, but at most `stored`.
  Seq confirmed_up_to(Seq stored) const noexcept;
  bool are_backups_level() const noexcept;
  /// True if a backup has later changes than this primary, which then never opens with that backup.
  bool has_backup_ahead() const noexcept { return static_cast<bool>(ahead_.backup); }
  bool are_counted_level() const noexcept;
  /// True if a backup would get the next change as patches.
  bool takes_patches() const;
  /// Sends the last change of the history. `patched` is the same change, or null.
  void send_change(ReplicationLog::LoggedChange& change, const wire::Changes* patched,
                   const std::optional<wire::JournalState>& feeds, ReplicaActions& effects);
  /// Returns the stream if the acknowledgement has advanced it. Call `feed` then.
  StreamSender* on_ack(NodeId follower, const wire::StreamAck& ack, ReplicaActions& effects);

  void on_backup_down(NodeId backup, bool may_stay, ReplicaActions& effects);
  /// Call it when `backup` may be in reach again. Begins the backup's stream again if `on_backup_down` marked it as
  /// absent.
  void on_backup_up(NodeId backup, ReplicaActions& effects);
  /// Nullopt if the copy of the request's stream has ended.
  std::optional<ChunksInFlight> chunks_in_flight(const ReplicaActions::ChunkRequest& ask) const;
  /// True if this primary has a learner that is neither level nor lost.
  bool is_sending_copy() const noexcept;
  /// True if a learner has not acknowledged a chunk yet.
  bool awaits_chunk_acknowledgement() const noexcept;
  /// Reports the learners that are not level as lost.
  void give_up_copies(ReplicaActions& effects);
  /// Call it when the connection to `follower` breaks, since sent pieces may be lost.
  /// `check_followers` continues the stream, unless a learner has nothing to lose.
  void on_follower_unreachable(NodeId follower, ReplicaActions& effects);
  /// The same if the transport has refused a piece.
  void on_unsent(NodeId follower, ReplicaActions& effects);
  /// Call it for each piece to a learner. A new connection may be in use before the end of the old one is known. Its
  /// acknowledgements must not cover digests whose answers were lost.
  void on_sent(NodeId follower, std::uint64_t connection, ReplicaActions& effects);
  /// Begins broken streams again. Ends the stream to a learner that makes no progress for twice `patience`.
  /// Returns the backups without progress for `patience`: pass them to `on_backup_down`. Call it regularly while
  /// `awaits_followers()`.
  std::vector<NodeId> check_followers(Instant now, Duration patience, ReplicaActions& effects);
  bool awaits_followers() const noexcept;
  /// Adds the followers that, by the last `check_followers`, have made no progress since `time` or earlier.
  void add_followers_silent_since(Instant time, std::set<NodeId>& followers) const;

  // For the ChunkReader and the Comparison.
  std::span<StreamSender> streams() noexcept { return streams_; }
  StreamSender* find_stream(NodeId follower, const wire::StreamId& id) noexcept;
  void send(StreamSender& stream, wire::StreamPiece piece, ReplicaActions& effects);
  static void lose(StreamSender& stream, ReplicaActions& effects);
  /// Asks for the stream's next chunk, if it has room for one.
  void feed(StreamSender& stream, ReplicaActions& effects);
  void send_copied(StreamSender& stream, ReplicaActions& effects);
  void end_copy(StreamSender& stream, ReplicaActions& effects);

 private:
  bool is_level(const StreamSender& stream) const noexcept;
  bool takes_patches(const StreamSender& stream) const;
  static bool send_again(StreamSender& stream, ReplicaActions& effects);
  void take_up(StreamSender& stream, ReplicaActions& effects);
  void bring_level(StreamSender& stream, const ReplicaPosition& position, ReplicaActions& effects);
  void bring_up_to_date(StreamSender& stream, const wire::StreamAck& ack, ReplicaActions& effects);
  void send_missing(StreamSender& stream, Seq after, ReplicaActions& effects);
  void begin_copy(const LearnerRecord& learner, ReplicaActions& effects);
  void send_copy(StreamSender& stream, wire::PieceKind start, ReplicaActions& effects);

  PartitionCopy& copy_;
  std::vector<StreamSender> streams_;  ///< at most one per node
  /// The backup with the greatest position, if that is greater than this primary's.
  struct {
    NodeId backup{};
    ReplicaPosition at{};
  } ahead_;
};

}  // namespace dht::replica
