// PageReader: fills one page of `Table::read_changes`. It decides what the page needs next, and its owner does that.
//
// The changes of the *followed* partitions come from the PrefixReader's buffer. The other partitions are asked one
// after the other: for their entries if they are not listed yet, or for their journal if the buffer does not reach back
// far enough. Each is followed from then on. Each page begins with the buffer, so a long listing does not fall behind.
//
// Skipping a buffered change of a partition that is not followed is safe, because its next step begins later, and so
// covers that change.
//
// Thread rule: the strand.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include <dht/changes.h>

#include "node/watch/prefix_reader.h"
#include "wire/watch.h"

namespace dht::node {

class PageReader {
 public:
  enum class Need : std::uint8_t {
    nothing,  ///< the page is complete
    poll,     ///< send `request()` to `partition()`, and pass the answer to `take`
    refresh,  ///< call `advance` again after the next news
    changes,  ///< the same, but the page may also end empty
  };

  /// `cursor` is nullopt for the first page of a listing.
  PageReader(const ChangeQuery& query, std::optional<wire::WatchCursor> cursor);

  const std::string& prefix() const noexcept { return prefix_; }
  /// `reader` must be following. `now_ms` is the cluster time, for the TTLs.
  Need advance(PrefixReader& reader, std::uint64_t now_ms);
  PartitionId partition() const noexcept { return first_partition_ + cursor_.followed; }
  wire::PollRequest request(const PrefixReader& reader) const noexcept;
  void take(const wire::PollAnswer& answer, std::uint64_t now_ms);

  /// True if the page is worth returning, even if it is not complete.
  bool has_advanced() const noexcept { return polls_ > 0 || bytes_ > 0; }
  /// Up to when the followed changes are complete; nullopt if that is not known.
  std::optional<Instant> confirmed_at() const noexcept { return confirmed_at_; }
  ChangePage finish(Instant now);

 private:
  bool is_attached_to(const PrefixReader& reader) const noexcept;
  /// Returns false if the cursor is of other feeds.
  bool attach(PrefixReader& reader);
  void take_buffered(PrefixReader& reader, std::uint64_t now_ms);
  void add(PartitionId partition, const wire::JournalRecord& record, std::uint64_t now_ms);
  bool is_listing() const noexcept { return cursor_.followed == cursor_.listed; }

  const std::string prefix_;
  const bool with_values_;
  bool is_new_;
  wire::WatchCursor cursor_;
  PartitionId first_partition_ = 0;
  PartitionId partitions_ = 0;
  bool wants_refresh_;
  std::uint64_t awaited_refresh_ = 0;
  std::optional<Instant> confirmed_at_;
  ChangePage page_;
  std::size_t bytes_ = 0;
  unsigned polls_ = 0;
};

}  // namespace dht::node
