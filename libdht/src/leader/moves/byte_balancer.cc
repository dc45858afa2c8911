#include "leader/moves/byte_balancer.h"

#include <algorithm>
#include <chrono>

#include "base/saturating.h"

namespace dht::cluster {
namespace {

constexpr Duration kUsualWindow = std::chrono::minutes(1);
constexpr Duration kUrgentWindow = std::chrono::seconds(2);
constexpr Duration kSampleInterval = std::chrono::seconds(1);
constexpr Duration kSizeMemory = std::chrono::hours(8 * 24);
constexpr Duration kFirstUrgentPause = std::chrono::minutes(1);
constexpr int kPauseGrowth = 8;
/// However the sizes are distributed or misjudged, exchanges move only this part of all bytes in a day.
constexpr std::uint64_t kDailyPercent = 40;

/// True if nothing more important than an exchange goes on, and all reports are about the present map.
bool is_at_rest(const ClusterMap& map, const MoveInputs& inputs, const TargetLayout& plan) {
  const auto is_steady = [&](const NodeRecord& node) {
    const TrackedMember& member = inputs.members.of(node.id);
    // A member with old copies would keep the copy that it gives, and the next plan might return to it.
    return is_target(map, node.id, inputs) && member.has_reported_since(map.revision) && member.report.usage.space &&
           member.relief == Warning::Relief::none && member.report.old_copies.empty();
  };
  return plan.unsettled().empty() && plan.without_room().empty() && inputs.suspect.empty() &&
         std::ranges::all_of(map.nodes, is_steady);
}

/// Shares follow the weights. But unequal zones can force other numbers of copies, which no exchange changes.
std::vector<LoadedMember> weigh_members(const ClusterMap& map, const MemberTracker& tracker, const TargetLayout& plan) {
  double weights = 0;
  double copies = 0;
  double bytes = 0;
  for (const ZonedMember& member : plan.members()) {
    weights += member.weight;
    copies += tracker.of(member.id).report.copies.held;
    bytes += static_cast<double>(tracker.of(member.id).report.copies.held_bytes);
  }
  std::vector<LoadedMember> members;
  for (const ZonedMember& member : plan.members()) {
    const NodeReport& report = tracker.of(member.id).report;
    const double held = report.copies.held;
    const double share_copies = std::clamp(copies * member.weight / weights, held - 1, held + 1);
    const double share_bytes = std::max(bytes * share_copies / std::max(copies, 1.0), 1.0);
    const double fill = static_cast<double>(report.copies.held_bytes) / share_bytes;
    members.push_back({.id = member.id,
                       .zone = member.zone,
                       .is_durable = map.is_durable(member.id),
                       .share_bytes = share_bytes,
                       .least_fill = fill,
                       .most_fill = fill,
                       .refuses_puts = refuses_puts(report)});
  }
  return members;
}

}  // namespace

void ByteBalancer::Window::add(const std::vector<LoadedMember>& members, const LargePartitions& large, Instant now) {
  if (!since) least_bytes = large;
  since = since.value_or(now);
  std::erase_if(least_bytes, [&](const auto& item) { return !large.contains(item.first); });
  for (auto& [p, bytes] : least_bytes)
    bytes = std::min(bytes, large.at(p));
  for (const LoadedMember& member : members) {
    const Load sample{member.least_fill, member.most_fill, member.share_bytes};
    Load& load = loads.try_emplace(member.id, sample).first->second;
    load = {std::min(load.least_fill, sample.least_fill), std::max(load.most_fill, sample.most_fill),
            std::min(load.least_share_bytes, sample.least_share_bytes)};
  }
}

std::vector<Exchange> ByteBalancer::update(const ClusterMap& map, const MoveInputs& inputs, const TargetLayout& plan) {
  const Instant now = inputs.now;
  if (now < next_sample_) return {};
  next_sample_ = now + kSampleInterval;
  if (last_seen_.empty()) last_seen_ = map.partitions;
  changed_in_.resize(map.partitions.size());
  for (const std::size_t p : map.partitions.differing_indices(std::exchange(last_seen_, map.partitions)))
    changed_in_[p] = map.revision;
  const bool rests = is_at_rest(map, inputs, plan);
  const LargePartitions large = rests ? large_partitions(map, inputs.members) : LargePartitions{};
  if (std::exchange(revision_, map.revision) != map.revision || large.empty()) usual_ = urgent_ = {};
  if (large.empty()) {
    may_relieve_ = true;
    return {};
  }
  for (const auto& [p, bytes] : large)
    large_at_[p] = now;
  std::vector<LoadedMember> members = weigh_members(map, inputs.members, plan);
  usual_.add(members, large, now);
  urgent_.add(members, large, now);
  if (std::ranges::none_of(members, &LoadedMember::refuses_puts)) {
    urgent_ = {};
    may_relieve_ = true;
  }
  if (urgent_.has_lasted(kUrgentWindow, now)) {
    auto exchanges = choose(std::exchange(urgent_, {}), ExchangeGoal::relieve, members, map, inputs, plan);
    may_relieve_ = !exchanges.empty();
    if (may_relieve_) return exchanges;
  }
  if (!usual_.has_lasted(kUsualWindow, now)) return {};
  const ExchangeGoal goal = is_under_way_ ? ExchangeGoal::finish : ExchangeGoal::begin;
  auto exchanges = choose(std::exchange(usual_, {}), goal, std::move(members), map, inputs, plan);
  is_under_way_ = !exchanges.empty();
  return exchanges;
}

std::vector<Exchange> ByteBalancer::choose(const Window& window, ExchangeGoal goal, std::vector<LoadedMember> members,
                                           const ClusterMap& map, const MoveInputs& inputs, const TargetLayout& plan) {
  std::erase_if(large_at_, [&](const auto& item) { return inputs.now - item.second > kSizeMemory; });
  std::erase_if(involved_, [&](const auto& item) { return inputs.now - item.second.last > kSizeMemory; });
  const RoomSurvey survey(map, inputs.members);
  std::vector<WeighedPartition> partitions;
  partitions.reserve(map.partitions.size());
  for (PartitionId p = 0; p < map.partitions.size(); ++p)
    partitions.push_back({survey.size(p), plan.is_ideal(p), large_at_.contains(p), changed_in_[p]});
  for (const auto& [copy, past] : involved_) {
    if (goal != ExchangeGoal::relieve || inputs.now - past.last < past.urgent_pause)
      partitions[copy.first].barred.push_back(copy.second);
  }
  std::uint64_t all_bytes = 0;
  for (LoadedMember& member : members) {
    const Window::Load& load = window.loads.at(member.id);
    member.least_fill = load.least_fill;
    member.most_fill = load.most_fill;
    member.share_bytes = load.least_share_bytes;
    all_bytes += static_cast<std::uint64_t>(load.least_share_bytes);
    member.room_bytes = survey.room(member.id, CopyPurpose::rebalance);
    for (const PartitionSize& size : inputs.members.of(member.id).report.copies.largest) {
      const auto least = window.least_bytes.find(size.partition);
      if (least != window.least_bytes.end() && least->second >= size.bytes - (size.bytes / 4))
        member.heavy.push_back(size.partition);
    }
  }
  // An exchange that has yielded to a failure must not keep the members uneven for a day.
  for (const auto& [exchange, bytes] : std::exchange(spent_.last_round, {}))
    spent_.bytes -= map.partitions[exchange.heavy].is_held_by(exchange.taker) ? 0 : bytes;
  if (inputs.now >= spent_.until || members.size() != spent_.members)
    spent_ = {.until = inputs.now + std::chrono::hours(24), .members = members.size()};
  const std::uint64_t budget_bytes =
      goal == ExchangeGoal::relieve ? kUnlimitedRoom : saturating_sub(all_bytes / 100 * kDailyPercent, spent_.bytes);
  std::vector<Exchange> exchanges = choose_exchanges(plan.target(), partitions, std::move(members), goal, budget_bytes);
  const auto note = [&](PartitionId p, NodeId member) {
    Involvement& past = involved_[{p, member}];
    past = {inputs.now, std::clamp(past.urgent_pause * kPauseGrowth, kFirstUrgentPause, kSizeMemory)};
  };
  for (const Exchange& exchange : exchanges) {
    note(exchange.heavy, exchange.giver);
    note(exchange.heavy, exchange.taker);
    note(exchange.light, exchange.taker);
    spent_.bytes += survey.size(exchange.heavy) + survey.size(exchange.light);
    spent_.last_round.emplace_back(exchange, survey.size(exchange.heavy));
  }
  return exchanges;
}

}  // namespace dht::cluster
