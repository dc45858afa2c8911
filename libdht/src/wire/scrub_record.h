// ScrubRecord: what a durable node remembers of its scrub, in kScrubRecord. Older releases never open that record.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include <dht/types.h>

namespace dht::wire {

/// The copies on other members that differ from this node's, each with its `CopyFault::outlier`.
using CopyDifferences = std::map<std::pair<NodeId, PartitionId>, NodeId>;

struct ScrubCursor {
  enum class Phase : std::uint8_t { idle, files, copies };
  Phase phase = Phase::idle;
  std::uint64_t next = 0;  ///< a `FileScrub::cursor`, or a partition

  bool operator==(const ScrubCursor&) const = default;
};

struct ScrubRecord {
  ClusterId table{};
  std::uint64_t ended_at_ms = 0;  ///< the cluster time at the end of the last pass, or at the node's first start
  ScrubCursor cursor{};
  CopyDifferences differences{};

  bool operator==(const ScrubRecord&) const = default;
};

std::string encode(const ScrubRecord& record);
/// Returns an empty record if the bytes are malformed.
ScrubRecord decode_scrub_record(std::string_view bytes);

}  // namespace dht::wire
