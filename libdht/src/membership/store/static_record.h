// StaticRecord: what a durable node with a static membership stores for its next process: the arguments with which its
// entries were written, and its cluster time. Release 0.4.0 neither writes nor opens this record.
//
// Thread rule: plain values and functions without state.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/storage.h>

namespace dht::cluster {

inline constexpr StoredPartitionId kStaticRecord{.partition = 4};

struct StaticRecord {
  ClusterId cluster{};
  std::uint64_t primaries_digest = 0;
  std::string partitioner{};
  std::uint64_t scan_seed = 0;
  /// The entries are older than the record, so `partitioner` and `scan_seed` are only those of a later start.
  bool is_adopted = false;
  std::chrono::milliseconds time{0};  ///< a recent cluster time
  std::chrono::milliseconds wall{0};  ///< the wall clock at the same moment
};

std::string encode_static_record(const StaticRecord& record);
/// Returns nullopt for no bytes. Throws std::system_error with Errc::corrupt if they are malformed.
std::optional<StaticRecord> decode_static_record(std::string_view bytes);

/// Throws std::invalid_argument if `storage` has entries of a static membership, because the default membership would
/// drop them as those of another cluster.
void refuse_static_entries(Storage& storage);

}  // namespace dht::cluster
