#include "membership/context/member_clock.h"

#include <algorithm>

#include <fmt/format.h>

namespace dht::cluster {
namespace {

/// In the year 2200. A later time could overflow as nanoseconds.
constexpr std::chrono::milliseconds kLatestEstimate = std::chrono::years(230);

}  // namespace

std::string describe_downtime(std::chrono::milliseconds downtime) {
  // The time is stored once a minute.
  const auto minutes = std::chrono::duration_cast<std::chrono::minutes>(downtime).count();
  if (minutes < 0)
    return fmt::format("the wall clock is {} min earlier than at the last run, so this node assumes no downtime",
                       -minutes);
  return fmt::format(
      "by its wall clock this node was down for about {} h {} min. Unless other members know better, entries expire by "
      "that",
      minutes / 60, minutes % 60);
}

void MemberClock::on_map(const ClusterMap& before, const ClusterMap& map) {
  if (map.leader_term != before.leader_term) clock_.on_new_leader(member_.scheduler().now());
  if (map.leader == member_.id()) clock_.begin_leading(member_.scheduler().now());
}

void MemberClock::on_entered(const ClusterMap& map) {
  const Instant now = member_.scheduler().now();
  if (target_ && target_clock_ && target_->is_or_was(map.cluster)) clock_.continue_from(*target_clock_, now);
  if (map.leader == member_.id()) clock_.begin_leading(now);
}

void MemberClock::on_target(const ClusterMapPtr& target) {
  if (!target) target_clock_.reset();
  if (target_clock_ && target->leader_term != target_->leader_term)
    target_clock_->on_new_leader(member_.scheduler().now());
}

ClusterTime MemberClock::cluster_time(Instant now, Instant lease_since) const noexcept {
  const auto lower = std::chrono::floor<std::chrono::milliseconds>(clock_.at(now));
  const auto upper = std::max(lower, std::chrono::ceil<std::chrono::milliseconds>(clock_.upper_bound_at(now)));
  return {.now_ms = static_cast<std::uint64_t>(lower.count()),
          .at = now,
          .lease_since = lease_since,
          .uncertainty_ms = static_cast<std::uint64_t>((upper - lower).count())};
}

void MemberClock::note_time(ClusterId cluster, const wire::Answer& answer, Instant asked) {
  if (answer.cluster_time_ns == 0) return;
  const std::chrono::nanoseconds told(static_cast<std::int64_t>(answer.cluster_time_ns));
  const Instant now = member_.scheduler().now();
  if (target_ && cluster == target_->cluster) {
    if (!target_clock_) target_clock_.emplace(now, told);
    target_clock_->on_told(told, asked, now);
  } else if (cluster == member_.map()->cluster && member_.map()->leader != member_.id() &&
             now - asked <= member_.lease()) {
    // An older answer grants no lease, and would only set the lower bound back.
    clock_.on_told(told, asked, now);
    trust();
  }
}

std::chrono::milliseconds MemberClock::target_time_ahead() const noexcept {
  if (!target_clock_) return std::chrono::milliseconds(0);
  const Instant now = member_.scheduler().now();
  return std::chrono::ceil<std::chrono::milliseconds>(target_clock_->upper_bound_at(now) - clock_.at(now));
}

void MemberClock::keep_time() {
  if (!clock_table_) return;  // an estimate may come from the wrong clock of another node
  const auto time = std::chrono::duration_cast<std::chrono::milliseconds>(clock_.at(member_.scheduler().now()));
  store_.keep_time(time - std::chrono::milliseconds(member_.scheduler().wall_ms()));
  std::chrono::milliseconds& stored = restart_record_.content().cluster_time;
  if (std::chrono::abs(time - stored) < std::chrono::minutes(1)) return;
  stored = time;
  restart_record_.note_change();
}

void MemberClock::log_downtime() const {
  const std::chrono::milliseconds stored = restart_record_.content().cluster_time;
  if (stored.count() == 0) return;  // older releases have not stored it
  const std::chrono::milliseconds wall(member_.scheduler().wall_ms());
  member_.log(LogLevel::info, describe_downtime(wall + member_.options().past->time_ahead_of_wall - stored));
}

/// The stored time limits the harm of a wall clock that was set back: the earlier of two estimates counts.
std::chrono::milliseconds MemberClock::estimate_time(std::uint64_t wall_ms) {
  const std::chrono::milliseconds wall(std::min(wall_ms, static_cast<std::uint64_t>(kLatestEstimate.count())));
  if (!member_.options().past) return wall;
  return std::min(std::max(wall + member_.options().past->time_ahead_of_wall, restart_record_.content().cluster_time),
                  kLatestEstimate);
}

void MemberClock::tell_time(wire::Sender& sender) const {
  const Instant now = member_.scheduler().now();
  if (clock_table_ && clock_table_ != member_.map()->table()) return;
  sender.is_time_estimate = !clock_table_;
  // Never pass on the result of the poll, because one wrong clock would then count twice.
  sender.time_ns =
      static_cast<std::uint64_t>((clock_table_ ? clock_.at(now) : now.since_start + estimate_ahead_).count());
}

void MemberClock::poll_time(const wire::Sender& sender) {
  if (clock_table_ || sender.time_ns == 0) return;
  const ClusterMapPtr own = member_.map();
  const std::chrono::nanoseconds told(static_cast<std::int64_t>(sender.time_ns));
  if (sender.cluster != own->cluster || told.count() < 0 || told > kLatestEstimate) return;
  const Instant now = member_.scheduler().now();
  time_poll_.note(sender.node, told, sender.is_time_estimate, now);
  time_poll_.note(member_.id(), now.since_start + estimate_ahead_, true, now);
  if (const auto time = time_poll_.time_at(now, *own))
    clock_.continue_from({now, std::max<std::chrono::nanoseconds>(*time, restart_record_.content().cluster_time)}, now);
}

}  // namespace dht::cluster
