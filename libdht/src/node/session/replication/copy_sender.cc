#include "node/session/replication/copy_sender.h"

#include <algorithm>
#include <set>

#include "base/handler_scope.h"

namespace dht::node {
namespace {

/// Live writes share a connection with the copies, and wait behind all that is in flight. So these limits hold for all
/// copies to one member together.
constexpr std::size_t kMostBytesInFlight = 4 * 1024 * 1024;
constexpr std::size_t kYieldingChunksInFlight = 4;
/// Each chunk from a disk costs a seek in each level of files, so chunks grow with the window.
constexpr std::size_t kLargestChunkBytes = std::size_t{256} << 10U;
/// For urgent copies to a disk. More would only wait there, in front of the live writes.
constexpr std::size_t kUrgentBytesInFlight = std::size_t{1} << 20U;
constexpr std::uint64_t kUrgentBytesPerS = 200'000'000;
/// The more requests may have to wait behind the copies, the less is in flight.
constexpr std::uint64_t kBytesTimesOperationsPerS = std::uint64_t{32} << 20U;

/// True if the partition has several copies, all in one zone, and a learner in another zone.
bool is_gaining_second_zone(const PartitionRecord& record, const ClusterMap& map) {
  if (record.learners.empty() || record.backups.empty()) return false;
  const std::string_view zone = map.find(record.primary)->zone_name();
  const auto is_in_zone = [&](NodeId node) { return map.find(node)->zone_name() == zone; };
  return std::ranges::all_of(record.backups, is_in_zone) && !is_in_zone(record.learners.front().node);
}

/// True if any partition lacks a copy, has a copy on a node that is down or leaving, or gets its second zone.
bool needs_copies(const ClusterMap& map) {
  std::set<NodeId> going;
  for (const NodeRecord& node : map.nodes) {
    if (node.state != NodeState::active) going.insert(node.id);
  }
  // The copies that a higher number adds are a rebalancing.
  const std::size_t usual_copies =
      map.copies.raised_from != 0 ? std::max(map.copies.raised_from, map.copies.minimum) : map.replicas();
  const auto is_going = [&](NodeId node) { return going.contains(node); };
  return std::ranges::any_of(map.partitions, [&](const PartitionRecord& record) {
    return record.holders() < usual_copies || is_going(record.primary) ||
           std::ranges::any_of(record.backups, is_going) || is_gaining_second_zone(record, map);
  });
}

}  // namespace

CopySender::CopySender(PartitionTable& table, ReplicationStreams& streams, SessionHost& host, const MemoryLimit& memory,
                       const NodeMetrics& metrics)
    : table_(table),
      host_(host),
      memory_(memory),
      metrics_(metrics),
      streams_(streams),
      queue_([&table](const CopyQueue::Request& request) {
        return table.with_slot(request.stream.partition, [&request](const PartitionSlot& slot) {
          return slot.as_primary() != nullptr ? slot.as_primary()->followers().chunks_in_flight(request) : std::nullopt;
        });
      }),
      operation_rate_(table_.now()) {}

void CopySender::queue(const std::vector<CopyQueue::Request>& requests) {
  {
    const base::Lock lock(mutex_);
    new_requests_.append_range(requests);
  }
  host_.wake_copies();
}

std::optional<CopyThrottle::Chunk> CopySender::give_chunk(std::uint64_t bytes_per_s) {
  {
    const base::Lock lock(mutex_);
    for (const CopyQueue::Request& request : std::exchange(new_requests_, {}))
      queue_.add(request);
  }
  if (queue_.is_empty()) return std::nullopt;
  const std::size_t window_bytes = most_bytes_in_flight(bytes_per_s);
  const std::optional<CopyQueue::Turn> turn = queue_.take(window_bytes);
  if (!turn) return std::nullopt;
  if (const std::optional<CopyQueue::Request>& request = turn->request) {
    watchdog_.note_progress();
    const base::HandlerScope scope;
    const std::size_t most_bytes = std::min(window_bytes / kYieldingChunksInFlight, kLargestChunkBytes);
    table_.step_primary(request->stream.partition, [&](PrimaryRole& primary, ReplicaActions& effects) {
      primary.chunks().give_chunk(*request, effects, most_bytes);
    });
  }
  const double load = load_to_yield_to();
  has_more_to_rebalance_ = queue_.has_waiting_copies() && !are_copies_urgent();
  return CopyThrottle::Chunk{
      .load = load, .is_first = turn->is_first, .is_held_back = !turn->request, .total_bytes = metrics_.copied_bytes};
}

void CopySender::watch(Instant now, bool is_throttled) {
  if (!watchdog_.is_due(now)) return;
  const ClusterMapPtr map = table_.map();
  bool has_copies = false;
  for (PartitionId partition = 0; partition < table_.size(); ++partition) {
    if (map->partitions[partition].learners.empty()) continue;
    table_.with_slot(partition, [&](const PartitionSlot& slot) {
      if (slot.as_primary() == nullptr) return;
      has_copies = has_copies || slot.as_primary()->followers().is_sending_copy();
      is_throttled = is_throttled || slot.as_primary()->followers().awaits_chunk_acknowledgement();
    });
  }
  if (!watchdog_.check(has_copies && !is_throttled, now, table_.lease())) return;
  streams_.step_primaries(
      [](PrimaryRole& primary, ReplicaActions& effects) { primary.followers().give_up_copies(effects); });
  host_.wake_copies();
}

std::size_t CopySender::most_bytes_in_flight(std::uint64_t bytes_per_s) {
  // With a fixed rate, a tenth of a second: chunks from disk are counted late, and must not add up to a burst.
  if (bytes_per_s != 0) return std::clamp<std::uint64_t>(bytes_per_s / 10, 1, kMostBytesInFlight);
  const std::uint64_t operations = operations_per_s();
  if (operations == 0 || (are_copies_urgent() && !table_.is_durable())) return kMostBytesInFlight;
  const auto round_trip_us = static_cast<std::uint64_t>(round_trips_.get() / std::chrono::microseconds(1));
  const std::uint64_t for_rate = (are_copies_urgent() ? kUrgentBytesPerS : kQuietBytesPerS) * round_trip_us / 1'000'000;
  std::uint64_t for_load =
      std::max<std::uint64_t>(kBytesTimesOperationsPerS / operations, are_copies_urgent() ? kUrgentBytesInFlight : 0);
  // In a leave all members send to each other. So a node with n learners also receives from about n members, and each
  // write queues behind the chunks of both directions.
  if (table_.is_durable()) for_load /= std::max<std::size_t>(queue_.learners() * queue_.learners(), 1);
  return std::clamp<std::uint64_t>(std::max(for_load, for_rate), kYieldingChunksInFlight * table_.chunk_bytes(),
                                   kMostBytesInFlight);
}

std::uint64_t CopySender::operations_per_s() {
  return operation_rate_.update(table_.now(), [this] {
    std::uint64_t operations = 0;
    table_.for_each_slot([&operations](PartitionId, const PartitionSlot& slot) { operations += slot.operations; });
    return operations;
  });
}

double CopySender::load_to_yield_to() {
  const double load = load_at(operations_per_s());
  return load > 0 && are_copies_urgent() ? 0 : load;
}

/// If any copy is urgent, all copies run at full pace, because the urgent copy may be queued behind the others.
bool CopySender::are_copies_urgent() {
  if (!map_has_urgent_copies_) map_has_urgent_copies_ = needs_copies(*table_.map());
  return *map_has_urgent_copies_ || memory_.has_full_members();
}

}  // namespace dht::node
