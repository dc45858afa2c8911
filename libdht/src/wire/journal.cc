#include "wire/journal.h"

#include <utility>

#include <dht/partitioner.h>

namespace dht::wire {
namespace {

template <typename Out>
void put_mark(Out& out, const JournalMark& mark) {
  put(out, mark.stamp);
  out.put(mark.cause);
}

JournalMark get_journal_mark(FixedReader& in) noexcept {
  const ChangeStamp stamp = get_stamp(in);
  return {stamp, in.get_enum(ChangeCause::listing)};
}

template <typename Out>
void put_records(Out& out, const std::vector<JournalRecord>& records) {
  out.put(static_cast<std::uint32_t>(records.size()));
  for (const JournalRecord& record : records) {
    put_mark(out, record.mark);
    out.put_raw(record.changes.encoded());
  }
}

JournalRecord get_record(FixedReader& in) {
  const JournalMark mark = get_journal_mark(in);
  return {mark, Changes::read(in)};
}

Feed get_feed(FixedReader& in) {
  Feed feed{.prefix = std::string(in.get_bytes())};
  feed.id = in.get<std::uint64_t>();
  feed.opened = get_stamp(in);
  feed.horizon = get_stamp(in);
  return feed;
}

}  // namespace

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
  return in.complete();
}

std::string encode(const PollRequest& request) {
  return encode_fixed([&](auto& out) {
    out.put(request.feed);
    put(out, request.after);
    out.put(request.position);
    out.put(request.page_bytes);
    out.put(request.wait_ms);
    out.put(static_cast<std::uint8_t>(request.with_values));
    out.put_bytes(request.prefix);
  });
}

std::optional<PollRequest> decode_poll_request(std::string_view bytes) {
  FixedReader in(bytes);
  PollRequest request;
  request.feed = in.get<std::uint64_t>();
  request.after = get_stamp(in);
  request.position = in.get<ScanCursor>();
  request.page_bytes = in.get<std::uint32_t>();
  request.wait_ms = in.get<std::uint32_t>();
  request.with_values = in.get<std::uint8_t>() != 0;
  request.prefix = in.get_bytes();
  return checked(request, in);
}

std::string encode(const PollAnswer& answer) {
  return encode_fixed([&](auto& out) {
    out.put(answer.status);
    out.put(answer.feed);
    put(out, answer.cursor);
    out.put(answer.position);
    put_records(out, answer.records);
  });
}

std::optional<PollAnswer> decode_poll_answer(std::string_view bytes) {
  FixedReader in(bytes);
  PollAnswer answer;
  answer.status = in.get_enum(PollAnswer::Status::too_many_feeds);
  answer.feed = in.get<std::uint64_t>();
  answer.cursor = get_stamp(in);
  answer.position = in.get<ScanCursor>();
  answer.records = read_list(in, get_record);
  return checked(std::move(answer), in);
}

std::string encode(const HoldRequest& request) {
  return encode_fixed([&](auto& out) {
    out.put(request.id);
    out.put(static_cast<std::uint8_t>(request.releases));
  });
}

std::optional<HoldRequest> decode_hold_request(std::string_view bytes) {
  FixedReader in(bytes);
  HoldRequest request{.id = in.get<std::uint64_t>()};
  request.releases = in.get<std::uint8_t>() != 0;
  return checked(request, in);
}

std::string encode(const std::vector<PartitionStamp>& stamps) {
  return encode_fixed([&](auto& out) {
    out.put(static_cast<std::uint32_t>(stamps.size()));
    for (const PartitionStamp& stamp : stamps)
      put(out, stamp);
  });
}

std::optional<std::vector<PartitionStamp>> decode_stamps(std::string_view bytes) {
  FixedReader in(bytes);
  std::vector<PartitionStamp> stamps = read_list(in, get_partition_stamp);
  return checked(std::move(stamps), in);
}

}  // namespace dht::wire
