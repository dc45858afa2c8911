// Polls: answers the polls of watches from the journal. An answer waits until the changes that it covers are committed,
// so no watcher sees a change that a failover could undo.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "replica/primary/transactions.h"

namespace dht::replica {

/// Gets no answer after an error.
using PollHandler = Function<void(std::error_code, std::optional<wire::PollAnswer>)>;

class Polls {
 public:
  Polls(PartitionCopy& copy, Sequencer& sequencer, Transactions& transactions) noexcept
      : copy_(copy), sequencer_(sequencer), transactions_(transactions) {}

  /// A feed that the poll opens gets `new_feed_id`. Call it only while the primary serves.
  void poll(const wire::PollRequest& request, Revision revision, const ClusterTime& time, std::uint64_t new_feed_id,
            PollHandler handler, ReplicaActions& effects);
  /// Feeds that the poll opens get their ids from `random`.
  void poll(const wire::GroupPoll& request, const JournalTime& time, std::uint64_t random, PollHandler handler,
            ReplicaActions& effects);
  /// Answers the polls that wait for one of these changes.
  void on_record(const wire::Changes& changes, ReplicaActions& effects);
  /// Answers the polls that have waited long enough.
  void end_polls(const JournalTime& time, ReplicaActions& effects);
  /// The followers learn of closed feeds with the next change. In a quiet partition they would keep them for ever.
  void announce_closed_feeds(ReplicaActions& effects);
  /// Fails the waiting polls with Errc::not_applied.
  void send_back(ReplicaActions& effects);

 private:
  /// A poll that owns its prefix.
  struct Poll {
    std::string prefix;
    wire::PollRequest fields;
    Instant until;
    PollHandler handler;
    std::optional<wire::GroupPoll> group{};  ///< if set, `prefix` and `fields` are unused

    wire::PollRequest request() const noexcept {
      wire::PollRequest request = fields;
      request.prefix = prefix;
      return request;
    }
  };

  void change_group(Poll poll, std::uint64_t random, Instant now, ReplicaActions& effects);
  void announce_feeds(Poll poll, wire::PollAnswer answer, ReplicaActions& effects);
  void list_for(Poll poll, const ClusterTime& time, ReplicaActions& effects);
  void flatten_listing(Poll poll, StorageScanResult scanned, const ClusterTime& time, ReplicaActions& effects);
  void finish_listing(Poll poll, StorageScanResult scanned, const ClusterTime& time, ReplicaActions& effects);
  void answer_poll(Poll poll, wire::PollAnswer answer, ReplicaActions& effects);
  static void refuse_poll(Poll poll, ReplicaActions& effects);
  template <typename IsDue>
  void wake_polls(IsDue is_due, ReplicaActions& effects);

  PartitionCopy& copy_;
  Sequencer& sequencer_;
  Transactions& transactions_;
  std::vector<Poll> waiting_polls_;
};

}  // namespace dht::replica
