#include "node/scrub/scrubber.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "base/saturating.h"
#include "map/node_roles.h"
#include "replica/range_digest.h"
#include "wire/control.h"

namespace dht::node {
namespace {

/// A member repeats its own request for this long, which outlasts an election.
constexpr int kRequestLeases = 10;
/// A restart repeats at most this much of a pass.
constexpr Duration kSaveDelay = std::chrono::seconds(30);
/// Differences that are found or forgotten within this time share a write and a report.
constexpr Duration kDifferencesTogether = std::chrono::milliseconds(10);

ScrubPass::Pace scrub_pace(std::uint64_t bytes_per_s, bool is_requested) {
  constexpr std::uint64_t kSpeedUp = 16;
  if (!is_requested) return {.bytes_per_s = bytes_per_s, .chunk_bytes = replica::kScrubChunkBytes, .pause_factor = 8};
  return {.bytes_per_s = std::min(bytes_per_s, UINT64_MAX / kSpeedUp) * kSpeedUp,
          .chunk_bytes = 9 * replica::kScrubChunkBytes};
}

}  // namespace

Scrubber::Scrubber(Parts parts)
    : parts_(std::move(parts)),
      interval_ms_(parts_.storage.is_durable() ? static_cast<std::uint64_t>(parts_.options.scrub_interval.count()) : 0),
      stored_(&parts_.storage, kScrubRecord, parts_.strand, [this] { return encode(record_); }) {
  record_ = wire::decode_scrub_record(stored_.stored());
}

ScrubRequest Scrubber::request() {
  const Instant now = parts_.strand.now();
  if (!parts_.membership.may_serve(now)) return 0;
  const Duration lease = std::chrono::milliseconds(parts_.membership.map()->settings.lease_ms);
  const base::Lock lock(mutex_);
  repeats_until_ = now + kRequestLeases * lease;
  parts_.strand.post([this] {
    run();
    parts_.membership.report_within(Duration::zero());
  });
  return newest_ = std::max(cluster_ms(), newest_ + 1);
}

void Scrubber::on_view(const MembershipView& view) {
  leader_lists_difference_ = std::ranges::contains(view.copy_faults, CopyFault::Kind::different, &CopyFault::kind);
  run(view.scrub_request.value_or(0));
  if (record_.table == parts_.table().id()) differences_.learn(view.copy_faults, parts_.table());
}

/// The own record covers the times in which the leader's list is incomplete, as after an election.
void Scrubber::update_read_grants() {
  parts_.read_grants().set_suspended(leader_lists_difference_ || !record_.differences.empty());
}

void Scrubber::on_new_differences() {
  stored_.note_change(kDifferencesTogether);
  parts_.membership.report_within(kDifferencesTogether);
  update_read_grants();
}

void Scrubber::run(ScrubRequest told) {
  update_read_grants();
  const Instant now = parts_.strand.now();
  if (!parts_.membership.may_serve(now)) return;  // the cluster time may be wrong
  const PartitionTable& table = parts_.table();
  if (record_.table != table.id()) enter(table.id());
  if (for_damage_ == 0) note_damage();
  ScrubRequest newest = 0;
  bool is_own = false;
  {
    const base::Lock lock(mutex_);
    newest = newest_ = std::max(newest_, told);
    is_own = now < repeats_until_;
  }
  if (pass_ && std::exchange(record_.cursor, pass_->cursor()) != pass_->cursor()) stored_.note_change(kSaveDelay);
  differences_.forget_ended(table);
  begin_due_pass(newest);
  ScrubStatus status{
      .requested = is_own ? newest : std::max(running_, for_damage_),
      .completed = completed_,
      .compared_partitions = compared_partitions_,
      .age_ms = parts_.storage.is_durable() || completed_ != 0 ? saturating_sub(cluster_ms(), record_.ended_at_ms) : 0,
      .interval_ms = interval_ms_};
  if (pass_) pass_->add_progress(status);
  const base::Lock lock(mutex_);
  status_ = status;
}

/// The times and partitions of another cluster mean nothing here.
void Scrubber::leave_table() {
  pass_.reset();
  running_ = completed_ = for_damage_ = 0;
  skipped_at_ms_ = 0;
  const base::Lock lock(mutex_);
  newest_ = 0;
  status_ = {};
}

void Scrubber::enter(ClusterId table) {
  record_ = {.table = table, .ended_at_ms = cluster_ms()};
  stored_.note_change(kSaveDelay);
}

void Scrubber::note_damage() {
  const std::string damage = parts_.table().damage();
  if (damage.empty() || parts_.storage.replacement().is_unreadable) return;
  for_damage_ = request();
  if (!parts_.options.log) return;
  parts_.options.log(
      LogLevel::error,
      fmt::format("this node has a damaged file: {}. It serves no damaged entry, and hands over what other members can "
                  "take. Keep it running, and keep its data directory, until 'dht status' says what to do",
                  damage));
}

/// A requested pass replaces a regular one. It waits for another requested one, or frequent requests would end none.
void Scrubber::begin_due_pass(ScrubRequest newest) {
  const bool is_requested = newest > completed_ && running_ == 0;
  const std::uint64_t due_at_ms = std::max(record_.ended_at_ms + interval_ms_, skipped_at_ms_ + interval_ms_ / 4);
  const bool is_due = record_.cursor.phase != ScrubCursor::Phase::idle || cluster_ms() >= due_at_ms;
  if (!is_requested && (pass_ || interval_ms_ == 0 || !is_due)) return;
  if (is_requested) running_ = newest;
  pass_.emplace(parts_.table(), parts_.storage, parts_.strand,
                scrub_pace(parts_.options.scrub_bytes_per_s, is_requested),
                is_requested ? ScrubCursor{} : record_.cursor, differences_, [this] { end_pass(); });
}

void Scrubber::end_pass() {
  if (!pass_) return;
  (pass_->has_skipped_all() ? skipped_at_ms_ : record_.ended_at_ms) = cluster_ms();
  record_.cursor = {};
  compared_partitions_ = pass_->compared_partitions();
  completed_ = std::max(completed_, std::exchange(running_, 0));
  pass_.reset();
  stored_.note_change();
  if (!record_.differences.empty() && parts_.options.log) {
    const auto [peer, partition] = record_.differences.begin()->first;
    const ClusterMapPtr map = parts_.table().map();
    parts_.options.log(LogLevel::error,
                       fmt::format("the scrub has found that the copy of partition {} on \"{}\" differs from this "
                                   "node's, or cannot be read ({} in all). Nothing was overwritten. See 'dht status'",
                                   partition, cluster::name_in(*map, peer), record_.differences.size()));
  }
  run();
  parts_.membership.report_within(Duration::zero());
}

ScrubStatus Scrubber::status() const {
  const base::Lock lock(mutex_);
  return status_;
}

void Scrubber::add_to(NodeReport& report, const PartitionTable& table) const {
  ScrubStatus& scrub = report.usage.scrub.emplace(status());
  report.damage = table.damage().substr(0, wire::kLongestDamageText);
  // A pass from before the damage verifies nothing.
  if (!report.damage.empty() && for_damage_ == 0) scrub.requested = 0;
  differences_.add_to(report, table.self());
}

}  // namespace dht::node
