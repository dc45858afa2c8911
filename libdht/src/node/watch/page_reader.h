// PageReader: fills one page of `Table::read_changes`. It decides what the page needs next, and its owner does that.
//
// The changes of the *followed* partitions come from the PrefixBuffer. The other partitions are asked, and their
// answers are taken in order: for their entries if they are not listed yet, or for their journal if the buffer does not
// reach back far enough. Each is followed from then on. Each page begins with the buffer, so a long listing does not
// fall behind.
//
// Skipping a buffered change of a partition that is not followed is safe, because its next step begins later, and so
// covers that change. For the same reason a page takes only answers to its own polls.
//
// Thread rule: the strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <dht/changes.h>

#include "model/feed_name.h"
#include "node/partition_window.h"
#include "node/watch/prefix_buffer.h"
#include "wire/watch.h"

namespace dht::node {

class PageReader {
 public:
  enum class Need : std::uint8_t {
    nothing,  ///< the page is complete
    poll,     ///< send the polls of `ask_next`, and pass their answers to `take`
    refresh,  ///< call `advance` again after the next news
    changes,  ///< the same, but the page may also end empty
  };

  /// `cursor` is nullopt for the first page of a listing. `has_feed_kinds`: the cluster has kSharedKeysProtocol.
  PageReader(const ChangeQuery& query, std::optional<wire::WatchCursor> cursor, bool has_feed_kinds = false);

  /// As a FeedName.
  const std::string& prefix() const noexcept { return prefix_; }
  /// Call this while the page waits for its buffer to open.
  void note_opening(const PrefixBuffer& buffer) noexcept;
  /// `buffer` must be following. `now_ms` is the cluster time, for the TTLs.
  Need advance(PrefixBuffer& buffer, std::uint64_t now_ms);
  struct Question {
    PartitionId partition = 0;
    wire::PollRequest request{};
  };
  /// Nullopt if answers must come first. At most `widest` questions are open.
  std::optional<Question> ask_next(const PrefixBuffer& buffer, std::size_t widest);
  /// `answer` is nullopt after an error. Returns false if the page cannot go on because of such an error.
  bool take(PartitionId partition, std::optional<wire::PollAnswer> answer, std::uint64_t now_ms);

  /// True if the page is worth returning, even if it is not complete.
  bool has_advanced() const noexcept { return polls_ > 0 || bytes_ > 0; }
  /// Up to when the followed changes are complete; nullopt if that is not known.
  std::optional<Instant> confirmed_at() const noexcept { return confirmed_at_; }
  /// If this is set, the page has failed.
  const Status& refusal() const noexcept { return refusal_; }
  ChangePage finish(Instant now);

 private:
  bool is_attached_to(const PrefixBuffer& buffer) const noexcept;
  /// Returns false if the cursor is of other feeds.
  bool attach(PrefixBuffer& buffer);
  void take_buffered(PrefixBuffer& buffer, std::uint64_t now_ms);
  void add(PartitionId partition, const wire::JournalRecord& record, std::uint64_t now_ms);
  void take_first(const wire::PollAnswer& answer, std::uint64_t now_ms);
  void refuse_head(std::string_view key, const base::Head& head, ChangeCause cause);
  bool is_full() const noexcept;

  const std::string prefix_;
  const bool with_values_;
  const bool takes_heads_;
  const bool skips_listing_;
  bool is_new_;
  wire::WatchCursor cursor_;
  PartitionId first_partition_ = 0;
  PartitionId partitions_ = 0;
  bool wants_refresh_;
  std::uint64_t awaited_refresh_ = 0;
  std::optional<Instant> confirmed_at_;
  ChangePage page_;
  Status refusal_;
  std::size_t bytes_ = 0;
  unsigned polls_ = 0;                                                      ///< whose answers are in the page
  std::optional<PartitionWindow<std::optional<wire::PollAnswer>>> window_;  ///< from the first poll on
};

}  // namespace dht::node
