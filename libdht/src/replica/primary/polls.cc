#include "replica/primary/polls.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "base/assert.h"
#include "replica/primary/flat_forms.h"
#include "replica/scan_meter.h"

namespace dht::replica {
namespace {

using Outcome = wire::PollAnswer::Status;

/// A poll stays here for its whole time, even if its sender has gone.
constexpr std::uint32_t kLongestPollMs = 10'000;
/// With this many bytes and one largest transaction, an answer fits into a frame.
constexpr std::uint32_t kLargestPollBytes = 1024 * 1024;

wire::JournalRecord record_of(const ScanChunk& chunk, const wire::PollRequest& request) {
  std::vector<StorageChange> puts;
  const base::FeedName feed = base::FeedName::of(request.prefix);
  for (const ScannedEntry& found : chunk.entries) {
    if (!feed.covers(found.key)) continue;
    StorageChange& put = puts.emplace_back(put_of(found.key, found.entry));
    if (!request.with_values) put.value = {};
  }
  return {{.cause = ChangeCause::listing}, wire::Changes(puts)};
}

}  // namespace

void Polls::poll(const wire::PollRequest& request, Revision revision, const ClusterTime& time,
                 std::uint64_t new_feed_id, PollHandler handler, ReplicaActions& effects) {
  DHT_ASSERT(sequencer_.status().is_serving());
  Poll poll{std::string(request.prefix), request,
            time.at + std::chrono::milliseconds(std::min(request.wait_ms, kLongestPollMs)), std::move(handler)};
  poll.fields.page_bytes = std::min(request.page_bytes, kLargestPollBytes);
  const ChangeStamp now = copy_.journal.advance({revision, time.now_ms, time.at});
  if (request.feed == 0) {
    poll.fields.feed = copy_.journal.open(request.prefix, new_feed_id, time.at);
    poll.fields.after = now;
    if (poll.fields.feed == 0) return answer_poll(std::move(poll), {.status = Outcome::too_many_feeds}, effects);
    return sequencer_.turns().wait(
        kWholePartition,
        [this, poll = std::move(poll)](ReplicaActions& later) mutable {
          wire::PollAnswer opened{.feed = poll.fields.feed, .cursor = poll.fields.after};
          announce_feeds(std::move(poll), std::move(opened), later);
        },
        effects);
  }
  if (!copy_.journal.admit(request, time.at)) return answer_poll(std::move(poll), {.status = Outcome::gone}, effects);
  if (request.position != kScanEnd) {
    return sequencer_.turns().wait(
        kWholePartition,
        [this, time, poll = std::move(poll)](ReplicaActions& later) mutable { list_for(std::move(poll), time, later); },
        effects);
  }
  wire::PollAnswer answer = copy_.journal.read(poll.request());
  if (answer.records.empty() && request.wait_ms != 0) return waiting_polls_.push_back(std::move(poll));
  answer_poll(std::move(poll), std::move(answer), effects);
}

void Polls::poll(const wire::GroupPoll& request, const JournalTime& time, std::uint64_t random, PollHandler handler,
                 ReplicaActions& effects) {
  DHT_ASSERT(sequencer_.status().is_serving());
  Poll poll{{},
            {},
            time.at + std::chrono::milliseconds(std::min(request.wait_ms, kLongestPollMs)),
            std::move(handler),
            request};
  poll.group->page_bytes = std::min(request.page_bytes, kLargestPollBytes);
  copy_.journal.advance(time);
  if (request.changes_members()) {
    return sequencer_.turns().wait(
        kWholePartition,
        [this, random, now = time.at, poll = std::move(poll)](ReplicaActions& later) mutable {
          change_group(std::move(poll), random, now, later);
        },
        effects);
  }
  copy_.journal.note_group_poll(request.group, time.at);
  wire::PollAnswer answer = copy_.journal.read(*poll.group);
  if (answer.status == Outcome::complete && answer.records.empty() && request.wait_ms != 0) {
    // Otherwise a change of a feed that has left the group would wake this poll at each later record.
    poll.group->after = answer.cursor;
    return waiting_polls_.push_back(std::move(poll));
  }
  answer_poll(std::move(poll), std::move(answer), effects);
}

void Polls::change_group(Poll poll, std::uint64_t random, Instant now, ReplicaActions& effects) {
  if (!sequencer_.may_answer() || !poll.group) return refuse_poll(std::move(poll), effects);
  // The sender ignores the answer to its earlier poll.
  const std::uint64_t group = poll.group->group;
  wake_polls([group](const Poll& earlier) { return earlier.group && earlier.group->group == group; }, effects);
  wire::PollAnswer answer = copy_.journal.change_group(*poll.group, random, now);
  announce_feeds(std::move(poll), std::move(answer), effects);
}

/// Answers the poll that has opened a feed, once every follower has the feed. A change without entries carries it.
void Polls::announce_feeds(Poll poll, wire::PollAnswer answer, ReplicaActions& effects) {
  if (!sequencer_.may_answer()) return refuse_poll(std::move(poll), effects);
  const auto written =
      copy_.journal.has_unsent_feeds() ? sequencer_.make_change({}, std::nullopt, effects) : StorageWriteResult{};
  if (written && written->error) return refuse_poll(std::move(poll), effects);
  answer_poll(std::move(poll), std::move(answer), effects);
  if (!written) sequencer_.await_change(kWholePartition);
}

void Polls::list_for(Poll poll, const ClusterTime& time, ReplicaActions& effects) {
  const auto [kind, prefix] = base::FeedName::of(poll.prefix);
  auto result = copy_.storage.scan_filtered({.prefix = kind == base::FeedKind::pages ? "" : prefix},
                                            poll.fields.position, poll.fields.page_bytes);
  sequencer_.when_done(std::move(result), effects,
                       [this, time, poll = std::move(poll)](StorageScanResult scanned, ReplicaActions& later) mutable {
                         flatten_listing(std::move(poll), std::move(scanned), time, later);
                       });
}

void Polls::flatten_listing(Poll poll, StorageScanResult scanned, const ClusterTime& time, ReplicaActions& effects) {
  const bool wants_values = poll.fields.with_values && base::FeedName::of(poll.prefix).kind == base::FeedKind::values;
  FlatLimits limits{poll.prefix, wants_values ? copy_.options.max_value_bytes : 0, poll.fields.page_bytes};
  if (!has_head_to_flatten(scanned, limits)) return finish_listing(std::move(poll), std::move(scanned), time, effects);
  auto finish = [this, time, poll = std::move(poll)](StorageScanResult flat, ReplicaActions& later) mutable {
    finish_listing(std::move(poll), std::move(flat), time, later);
  };
  flatten_heads(copy_.storage, sequencer_.turns(), std::move(scanned), std::move(limits), std::move(finish), effects);
}

/// No change comes between the scan and the answer's cursor. The answer has the changes of the keys that were listed
/// before, and then the entries. So the watcher has all keys before the new position as they are at the cursor.
void Polls::finish_listing(Poll poll, StorageScanResult scanned, const ClusterTime& time, ReplicaActions& effects) {
  transactions_.erase_expired(scanned, time, effects);
  const auto [kind, prefix] = base::FeedName::of(poll.prefix);
  if (kind != base::FeedKind::pages) drop_reserved_keys(scanned.chunk);
  if (scanned.error) return refuse_poll(std::move(poll), effects);
  if (ScanMeter* const meter = copy_.options.scan_meter; meter != nullptr && kind != base::FeedKind::pages)
    meter->note(prefix, copy_.partition, poll.fields.position, scanned.chunk);
  wire::PollAnswer answer = copy_.journal.read(poll.request());
  // Both a change and an entry may have the largest value, and two of those do not fit into a frame.
  const bool is_full = !answer.records.empty() && bytes_of(answer.records.front()) > poll.fields.page_bytes;
  if (answer.status == Outcome::complete && !is_full) {
    answer.position = scanned.chunk.next;
    if (wire::JournalRecord entries = record_of(scanned.chunk, poll.request()); !entries.changes.empty())
      answer.records.push_back(std::move(entries));
  }
  answer_poll(std::move(poll), std::move(answer), effects);
}

void Polls::answer_poll(Poll poll, wire::PollAnswer answer, ReplicaActions& effects) {
  sequencer_.answer_when_committed(
      [handler = std::move(poll.handler), answer = std::move(answer)](std::error_code error) mutable {
        handler(error, error ? std::nullopt : std::optional(std::move(answer)));
      },
      effects);
}

void Polls::refuse_poll(Poll poll, ReplicaActions& effects) {
  effects.done.push_back(
      {[handler = std::move(poll.handler)](std::error_code error) mutable { handler(error, {}); }, Errc::not_applied});
}

template <typename IsDue>
void Polls::wake_polls(IsDue is_due, ReplicaActions& effects) {
  const auto due = std::partition(waiting_polls_.begin(), waiting_polls_.end(), std::not_fn(is_due));
  for (Poll& poll : std::span(due, waiting_polls_.end())) {
    wire::PollAnswer answer = poll.group ? copy_.journal.read(*poll.group) : copy_.journal.read(poll.request());
    answer_poll(std::move(poll), std::move(answer), effects);
  }
  waiting_polls_.erase(due, waiting_polls_.end());
}

void Polls::on_record(const wire::Changes& changes, ReplicaActions& effects) {
  wake_polls(
      [&](const Poll& poll) {
        return poll.group ? copy_.journal.has_news(*poll.group) : has_key_with(poll.prefix, changes);
      },
      effects);
}

void Polls::end_polls(const JournalTime& time, ReplicaActions& effects) {
  copy_.journal.advance(time);
  wake_polls([&](const Poll& poll) { return poll.until <= time.at; }, effects);
}

/// After an error, the next change announces them.
void Polls::announce_closed_feeds(ReplicaActions& effects) {
  DHT_ASSERT(sequencer_.status().is_serving());
  const auto announce = [this](ReplicaActions& later) {
    if (!sequencer_.may_answer() || !copy_.journal.has_unsent_feeds()) return;
    if (!sequencer_.make_change({}, std::nullopt, later)) sequencer_.await_change(kWholePartition);
  };
  sequencer_.turns().wait(kWholePartition, announce, effects);
}

void Polls::send_back(ReplicaActions& effects) {
  for (Poll& poll : std::exchange(waiting_polls_, {}))
    refuse_poll(std::move(poll), effects);
}

}  // namespace dht::replica
