#include "leader/moves/move_meter.h"

#include <algorithm>
#include <chrono>

#include "leader/room/room.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

// In intervals between samples.
constexpr int kRateWindow = 10;
constexpr int kShortestRateWindow = 2;
constexpr int kLongestSilence = 5;

/// Members report the counts, so a result may be out of range.
std::uint64_t to_count(double number) {
  constexpr double kMost = 1e18;
  return static_cast<std::uint64_t>(std::min(number, kMost));
}

/// Converts a footprint to the unit of `sent_bytes`. The two differ much if the entries of `table` are small.
std::uint64_t bytes_to_send(std::uint64_t footprint, const StorageStatistics& table) {
  constexpr std::uint64_t kChangeHeaderBytes = 25;
  if (footprint_bytes(table) == 0) return 0;
  const auto sent = static_cast<double>(table.bytes + (table.entries * kChangeHeaderBytes));
  return to_count(static_cast<double>(footprint) * sent / static_cast<double>(footprint_bytes(table)));
}

}  // namespace

MoveSample sample_moves(const ClusterMap& map, const MemberTracker& members,
                        const std::vector<std::pair<PartitionId, NodeId>>& planned) {
  MoveSample sample;
  StorageStatistics table;
  for (const auto& [node, member] : members.all()) {
    if (member.reported_at) sample.sent_bytes[node] = member.report.copies.sent_bytes;
    table += member.report.statistics;
  }
  const RoomSurvey survey(map, members);
  std::uint64_t footprint = survey.in_flight_bytes();
  for (const auto& [p, node] : planned) {
    if (holds_or_learns(map.partitions[p], node)) continue;
    if (members.of(node).old_copy(p)) {
      sample.has_catch_ups = true;
    } else {
      footprint += survey.size(p);
    }
  }
  for (const PartitionRecord& record : map.partitions) {
    // Below the minimum every learner is asked for an old copy, even if it has none.
    if (!map.is_short(record))
      sample.has_catch_ups |= std::ranges::any_of(record.learners, &LearnerRecord::has_old_copy);
  }
  sample.remaining_bytes = bytes_to_send(footprint, table);
  return sample;
}

MoveMeter::MoveMeter(Duration lease) : interval_(std::max<Duration>(std::chrono::seconds(1), lease / 4)) {}

bool MoveMeter::is_due(Instant now) const { return points_.empty() || now - points_.back().at >= interval_; }

void MoveMeter::add(Instant now, MoveSample sample) {
  std::erase_if(points_, [&](const Point& point) { return now - point.at > kRateWindow * interval_; });
  std::uint64_t sent = 0;
  for (const auto& [node, counter] : sample.sent_bytes) {
    const auto before = last_.sent_bytes.find(node);
    if (before == last_.sent_bytes.end()) continue;
    sent += counter >= before->second ? counter - before->second : counter;  // a restart resets the counter
  }
  if (sent != 0 || points_.empty()) last_sent_ = now;
  points_.push_back({.at = now,
                     .sent_bytes = points_.empty() ? 0 : points_.back().sent_bytes + sent,
                     .remaining_bytes = sample.remaining_bytes});
  last_ = std::move(sample);
}

void MoveMeter::reset() { points_.clear(); }

std::optional<MoveProgress> MoveMeter::progress(Instant now) const {
  if (points_.empty() || now - points_.back().at >= kLongestSilence * interval_) return std::nullopt;
  const Point& first = points_.front();
  const Point& last = points_.back();
  const std::uint64_t sent = last.sent_bytes - first.sent_bytes;
  MoveProgress progress{.remaining_bytes = last.remaining_bytes};
  if (last.at - last_sent_ >= kLongestSilence * interval_) {
    progress.bytes_per_s = 0;
  } else if (sent != 0 && last.at - first.at >= kShortestRateWindow * interval_) {
    const double seconds = std::chrono::duration<double>(last.at - first.at).count();
    const std::uint64_t rate = std::max<std::uint64_t>(to_count(static_cast<double>(sent) / seconds), 1);
    progress.bytes_per_s = rate;
    // Copies that fail and begin again send bytes, but do not bring the end nearer.
    const bool advances = last.remaining_bytes < std::ranges::max(points_, {}, &Point::remaining_bytes).remaining_bytes;
    if (!last_.has_catch_ups && advances) progress.remaining_s = (last.remaining_bytes + rate - 1) / rate;
  }
  if (last.remaining_bytes == 0 && !(last_.has_catch_ups && progress.bytes_per_s)) return std::nullopt;
  return progress;
}

}  // namespace dht::cluster
