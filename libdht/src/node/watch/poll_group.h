// PollGroup: keeps one poll waiting at each partition of a range, for all prefixes that can be in this range, and
// passes the changes to their PrefixBuffers. So a quiet prefix costs no poll of its own.
//
// A partition has one cursor for all members. A poll that changes the members is the only one that counts until it is
// answered, and a new member begins at that answer's cursor. So no member has a gap.
//
// Thread rule: the strand.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include "node/watch/watch_parts.h"

namespace dht::node {

class PrefixBuffer;

class PollGroup final : public std::enable_shared_from_this<PollGroup> {
 public:
  struct Range {
    ClusterId cluster{};
    PartitionId first_partition = 0;
    PartitionId partitions = 0;

    auto operator<=>(const Range&) const = default;
  };
  /// What is known about the changes that the members have got.
  struct Progress {
    ChangeStamp low_water{};  ///< they have all changes up to this stamp
    Instant confirmed_at{};   ///< and all that were acknowledged before this time
  };
  using MemberId = std::uint64_t;

  PollGroup(const WatchParts& parts, Range range) : parts_(parts), range_(range), slots_(range.partitions) {}

  const Range& range() const noexcept { return range_; }
  /// No other member may have the same prefix.
  MemberId add(PrefixBuffer& member);
  void remove(MemberId id);

  /// May lag a little.
  Progress progress();
  /// Asks all primaries for their changes so far. The member has these when `refreshes()` has reached the result.
  std::uint64_t refresh(MemberId id);
  std::uint64_t refreshes() const noexcept { return refreshes_; }

 private:
  /// The polls of one partition.
  struct Slot {
    bool has_changes() const noexcept { return must_reset || !unopened.empty() || !removed.empty(); }

    ChangeStamp cursor{};
    Instant confirmed_at{};
    std::uint64_t digest = 0;  ///< see wire::GroupPoll
    std::vector<MemberId> unopened{};
    std::vector<std::uint64_t> removed{};
    std::uint64_t generation = 0;  ///< grows with each change of the members
    std::uint64_t refreshes = 0;
    bool must_reset = false;
    bool is_waiting = false;  ///< a poll of this generation waits for a change
    bool is_asking = false;   ///< a poll that does not wait is in flight
    bool is_behind = false;
    bool is_deferred = false;
    bool has_failed = false;
  };
  /// A poll in flight.
  struct Sent {
    PartitionId slot = 0;
    std::uint64_t generation = 0;
    std::uint64_t refreshes = 0;
    bool waits = false;
    bool changes_members = false;
    std::vector<MemberId> added{};
  };

  void advance(PartitionId at);
  void advance_all_soon();
  void send_changes(PartitionId at);
  void send(Sent sent, wire::GroupPoll request);
  void on_answer(const Sent& sent, wire::PollAnswer answer);
  void on_failure(const Sent& sent);
  void requeue(const Sent& sent);
  void drop_refused(const Sent& sent, const wire::PollAnswer& answer);
  void admit(const Sent& sent, const wire::PollAnswer& answer);
  void deliver(PartitionId at, const wire::JournalRecord& record);
  void note_refreshed(Slot& slot, std::uint64_t refreshes);
  void begin_refresh();
  void update_progress(bool must_be_exact);
  void renew_allowance();
  void defer(PartitionId at);
  PrefixBuffer* find(MemberId id) const noexcept;

  const WatchParts& parts_;
  const Range range_;
  const std::uint64_t id_ = parts_.strand.random();
  std::map<MemberId, PrefixBuffer*> members_;
  std::map<std::string_view, PrefixBuffer*> by_prefix_;
  MemberId last_member_ = 0;
  std::vector<Slot> slots_;
  bool will_advance_all_ = false;

  // What may still be sent in this interval.
  Instant interval_end_{Duration::min()};
  std::int64_t polls_left_ = 0;
  std::int64_t bytes_left_ = 0;
  std::vector<PartitionId> deferred_;
  std::unique_ptr<Scheduler::Timer> deferred_timer_;
  std::vector<PartitionId> failed_;
  std::unique_ptr<Scheduler::Timer> retry_timer_;

  Progress progress_{};
  Instant next_progress_at_{};
  std::uint64_t refreshes_ = 0;
  std::uint64_t begun_refreshes_ = 0;
  PartitionId unrefreshed_ = 0;
  bool wants_next_refresh_ = false;
  std::set<MemberId> awaiting_refresh_;
};

}  // namespace dht::node
