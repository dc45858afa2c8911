#include "wire/journal.h"

#include <dht/partitioner.h>

namespace dht::wire {
namespace {

JournalMark get_journal_mark(FixedReader& in) noexcept {
  const ChangeStamp stamp = get_stamp(in);
  return {stamp, in.get_enum(ChangeCause::listing)};
}

Feed get_feed(FixedReader& in) {
  Feed feed{.prefix = std::string(in.get_bytes())};
  feed.id = in.get<std::uint64_t>();
  feed.opened = get_stamp(in);
  feed.horizon = get_stamp(in);
  return feed;
}

}  // namespace

JournalRecord get_record(FixedReader& in) {
  const JournalMark mark = get_journal_mark(in);
  return {mark, Changes::read(in)};
}

ChangeStamp get_stamp(FixedReader& in) noexcept {
  const auto revision = in.get<std::uint64_t>();
  return {revision, in.get<std::uint64_t>()};
}

PartitionStamp get_partition_stamp(FixedReader& in) noexcept {
  const auto partition = in.get<PartitionId>();
  if (partition >= kHashSlots) in.fail();
  return {partition, get_stamp(in)};
}

std::string encode(const JournalMark& mark, const std::optional<JournalState>& state) {
  return encode_fixed([&](auto& out) {
    put_mark(out, mark);
    if (!state) return;
    out.put(state->floor);
    out.put(static_cast<std::uint32_t>(state->feeds.size()));
    for (const Feed& feed : state->feeds) {
      out.put_bytes(feed.prefix);
      out.put(feed.id);
      put(out, feed.opened);
      put(out, feed.horizon);
    }
    put_records(out, state->records);
    if (state->is_delta) out.put(std::uint8_t{1});
  });
}

bool decode_journal_part(std::string_view bytes, JournalMark& mark, std::optional<JournalState>& state) {
  FixedReader in(bytes);
  mark = get_journal_mark(in);
  if (in.left() == 0) return in.ok() && mark;
  JournalState& read = state.emplace();
  read.floor = in.get<Version>();
  read.feeds = read_list(in, get_feed);
  read.records = read_list(in, get_record);
  read.is_delta = in.left() != 0;
  return (!read.is_delta || in.get<std::uint8_t>() == 1) && in.complete();
}

}  // namespace dht::wire
