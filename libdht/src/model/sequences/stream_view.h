// StreamView: the entries, groups, consumers and pending entries of a stream, as elements of its tree. Stored data has
// these forms, so they never change (libdht/doc/internals/queues.md).
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/sequences/sequence_run.h"
#include "model/sequences/stream_id.h"

namespace dht::base {

/// An addition does not store this, because it would change a second path of the tree.
struct StreamState {
  StreamId last_id{};
  StreamId highest_deleted{};  ///< by XDEL
  std::uint64_t removed = 0;   ///< the entries that were added, and are gone
};

struct StreamGroup {
  std::string name{};
  StreamId last_delivered{};
  std::optional<std::uint64_t> entries_read{};  ///< nullopt if deletions hide the number
};

struct StreamConsumer {
  std::string name{};
  std::uint64_t seen_ms = 0;
};

struct PendingEntry {
  StreamId id{};
  std::string consumer{};
  std::uint64_t delivered_ms = 0;
  std::uint64_t deliveries = 0;

  std::uint64_t idle_ms(std::uint64_t now_ms) const noexcept { return now_ms - std::min(now_ms, delivered_ms); }
};

/// Includes both ends.
struct IdRange {
  StreamId first{};
  StreamId last = StreamId::highest();
};

class StreamView {
 public:
  explicit StreamView(CollectionTree& tree) noexcept : tree_(tree) {}

  /// A stream always has its state, so it exists without entries.
  bool exists() const noexcept { return tree_.size() > 0; }
  std::size_t length() const noexcept { return tree_.length(); }
  StreamState state();
  void store(const StreamState& state);

  // Entries.
  RankRange entry_ranks() const noexcept { return {tree_.size() - tree_.length(), tree_.size()}; }
  RankRange entry_ranks(IdRange ids);
  /// The entries for XREAD and XREADGROUP. Without `first` there are none.
  RankRange ranks_to_read(std::optional<StreamId> first, std::uint64_t count);
  /// Zero without entries.
  StreamId first_id() { return id_at(first_ranks(entry_ranks(), 1)); }
  StreamId top_id() { return id_at(last_ranks(entry_ranks(), 1)); }
  /// The view is valid until the next change.
  std::optional<std::string_view> find_entry(StreamId id);
  void add_entry(StreamId id, std::string_view fields);
  bool erase_entry(StreamId id);

  // Groups.
  std::optional<StreamGroup> find_group(std::string_view name);
  std::vector<StreamGroup> groups();
  void store(const StreamGroup& group);
  void erase_group(std::string_view name);

  // Consumers.
  bool has_consumer(std::string_view group, std::string_view name);
  std::vector<StreamConsumer> consumers(std::string_view group);
  std::size_t count_consumers(std::string_view group);
  void store(std::string_view group, const StreamConsumer& consumer);
  /// Also erases its pending entries, and returns their number.
  std::size_t erase_consumer(std::string_view group, std::string_view name);

  // Pending entries: of the whole group, or of one of its consumers.
  using Owner = std::optional<std::string_view>;
  RankRange pending_ranks(std::string_view group, Owner consumer, IdRange ids = {});
  /// `ranks` are a part of `pending_ranks`.
  std::vector<PendingEntry> pending_at(std::string_view group, RankRange ranks);
  std::optional<PendingEntry> find_pending(std::string_view group, StreamId id);
  void store(std::string_view group, const PendingEntry& pending);
  bool erase_pending(std::string_view group, StreamId id);

 private:
  StreamId id_at(RankRange rank);
  RankRange ranks_of_ids(const std::string& prefix, IdRange ids);
  bool erase_name(const std::string& name);

  CollectionTree& tree_;
};

/// How many entries were ever added up to an id, by the rules of Redis' `entries-read` and `lag`.
class StreamCounter {
 public:
  explicit StreamCounter(StreamView& stream)
      : state_(stream.state()), length_(stream.length()), first_id_(stream.first_id()) {}

  const StreamState& state() const noexcept { return state_; }
  std::uint64_t entries_added() const noexcept { return state_.removed + length_; }
  void note_delivery(StreamGroup& group, StreamId id) const noexcept;
  std::optional<std::uint64_t> lag_of(const StreamGroup& group) const noexcept;

 private:
  bool has_hole_from(StreamId id) const noexcept;
  std::optional<std::uint64_t> added_up_to(StreamId id) const noexcept;

  StreamState state_;
  std::uint64_t length_;
  StreamId first_id_;
};

/// Answers an entry as its id and the list of its fields, which is null for a deleted entry.
void answer_entry(AnswerWriter& answer, StreamId id, std::optional<std::string_view> fields);
/// Answers the list of these entries, and returns their ids. It ends with the entry that exceeds `most_bytes`.
std::vector<StreamId> answer_entries(SequenceRun& run, RankRange ranks, std::size_t most_bytes,
                                     bool is_reversed = false);

/// XREAD and XREADGROUP return at most this much at a time, so that a client without COUNT gets through any backlog.
inline constexpr std::size_t kMostReadEntries = 100'000;
inline constexpr std::size_t kMostReadEntryBytes = std::size_t{4} << 20U;

// The parts of `edit_stream`.
void edit_stream_group(StreamEdit kind, SequenceRun& run);
void describe_stream(StreamEdit kind, SequenceRun& run);

}  // namespace dht::base
