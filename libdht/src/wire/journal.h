// What nodes send each other for watches: the journal's parts of a stream piece, and polls
// for changes (libdht/doc/internals/watches.md).
//
// Thread rule: plain values. Views in decoded messages borrow the bytes that were decoded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/changes.h>
#include <dht/storage.h>

#include "codec/fixed.h"
#include "wire/changes.h"

namespace dht::wire {

/// The stamp is zero for a change that is not recorded.
struct JournalMark {
  ChangeStamp stamp{};
  ChangeCause cause = ChangeCause::client;

  explicit operator bool() const noexcept { return stamp.tick != 0; }
  bool operator==(const JournalMark&) const = default;
};

struct JournalRecord {
  JournalMark mark{};
  Changes changes{};

  bool operator==(const JournalRecord&) const = default;
};

/// A prefix whose changes a partition records.
struct Feed {
  std::string prefix{};
  std::uint64_t id = 0;   ///< random, and not zero; a feed that is opened again has another id
  ChangeStamp opened{};   ///< records up to this stamp belong only to other feeds
  ChangeStamp horizon{};  ///< the journal has all of the feed's changes above this stamp

  bool operator==(const Feed&) const = default;
};

struct JournalState {
  Version floor = 0;  ///< the partition's floor when the feeds were opened
  std::vector<Feed> feeds{};
  std::vector<JournalRecord> records{};  ///< only at the end of a copy
  /// If true, `feeds` has only those that were opened or closed. A closed one has the id zero.
  bool is_delta = false;

  bool operator==(const JournalState&) const = default;
};

/// The journal's part of a stream piece.
std::string encode(const JournalMark& mark, const std::optional<JournalState>& state);
/// Returns false if the bytes are malformed.
bool decode_journal_part(std::string_view bytes, JournalMark& mark, std::optional<JournalState>& state);

/// Asks a primary for the changes of a prefix.
struct PollRequest {
  std::string_view prefix{};
  /// Zero opens the feed unless it is open, and only asks for its id and the present stamp.
  std::uint64_t feed = 0;
  ChangeStamp after{};
  /// Below `kScanEnd`: asks for the changes of the keys before this position, and for the entries from there on.
  ScanCursor position = kScanEnd;
  std::uint32_t page_bytes = 0;
  std::uint32_t wait_ms = 0;  ///< how long to wait if there is no change
  bool with_values = true;    ///< for the entries; changes always have their values

  bool operator==(const PollRequest&) const = default;
};

/// Asks a primary for the changes of many prefixes. The primary remembers the group's
/// feeds, so a poll names only those that join or leave.
struct GroupPoll {
  struct Member {
    std::string prefix{};
    std::uint64_t feed = 0;  ///< zero opens the feed unless it is open, and follows it from the answer's cursor on

    bool operator==(const Member&) const = default;
  };

  bool changes_members() const noexcept { return resets || !added.empty() || !removed.empty(); }

  std::uint64_t group = 0;   ///< random
  std::uint64_t digest = 0;  ///< the sum of the ids of the group's feeds before this poll
  bool resets = false;       ///< `added` replaces all feeds, and `digest` is ignored
  ChangeStamp after{};
  std::uint32_t page_bytes = 0;
  std::uint32_t wait_ms = 0;  ///< only without a change of the members
  std::vector<Member> added{};
  std::vector<std::uint64_t> removed{};

  bool operator==(const GroupPoll&) const = default;
};

/// After a GroupPoll, *gone* means that the next poll must reset the group.
struct PollAnswer {
  enum class Status : std::uint8_t { complete, has_more, gone, too_many_feeds };
  /// The feed has joined the group if the status is `complete`. After `has_more`, add it again.
  struct Admission {
    Status status = Status::complete;
    std::uint64_t feed = 0;

    bool operator==(const Admission&) const = default;
  };

  Status status = Status::complete;
  std::uint64_t feed = 0;
  ChangeStamp cursor{};            ///< `after` of the next poll
  ScanCursor position = kScanEnd;  ///< `position` of the next poll
  /// Only with keys of the prefix. Listed entries are in a last record, which has no stamp.
  std::vector<JournalRecord> records{};
  std::vector<Admission> added{};  ///< for each of `GroupPoll::added`

  bool operator==(const PollAnswer&) const = default;
};

// For other files that encode stamps and records.

template <typename Out>
void put(Out& out, const ChangeStamp& stamp) {
  out.put(stamp.revision);
  out.put(stamp.tick);
}
ChangeStamp get_stamp(FixedReader& in) noexcept;

template <typename Out>
void put(Out& out, const PartitionStamp& position) {
  out.put(position.partition);
  put(out, position.stamp);
}
template <typename Out>
void put(Out& out, const std::vector<PartitionStamp>& positions) {
  out.put(static_cast<std::uint32_t>(positions.size()));
  for (const PartitionStamp& position : positions)
    put(out, position);
}
/// Fails if no cluster has such a partition.
PartitionStamp get_partition_stamp(FixedReader& in) noexcept;

template <typename Out>
void put_mark(Out& out, const JournalMark& mark) {
  put(out, mark.stamp);
  out.put(mark.cause);
}
template <typename Out>
void put_records(Out& out, const std::vector<JournalRecord>& records) {
  out.put(static_cast<std::uint32_t>(records.size()));
  for (const JournalRecord& record : records) {
    put_mark(out, record.mark);
    out.put_raw(record.changes.encoded());
  }
}
JournalRecord get_record(FixedReader& in);

}  // namespace dht::wire
