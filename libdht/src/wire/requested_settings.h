// RequestedSettings: the cluster settings with which a node was started. `find_conflict` compares them with the
// settings of the cluster.
//
// Thread rule: plain values and a pure function.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <dht/cluster_map.h>

namespace dht::wire {

/// An empty field accepts the cluster's value.
struct RequestedSettings {
  std::optional<std::uint32_t> partitions{};
  std::optional<std::uint32_t> replicas{};
  std::optional<std::uint32_t> lease_ms{};
  std::optional<WhenFull> when_full{};
  std::string partitioner{};
  std::optional<std::uint32_t> min_copies{};

  bool operator==(const RequestedSettings&) const = default;
};

/// A requested setting that differs from the cluster's setting. The fields are parts of a sentence.
struct SettingConflict {
  std::string own{};      ///< the requested value, such as "16 partitions"
  std::string founded{};  ///< the cluster's value, such as "1024"
  std::string cure{};     ///< what to do, as a clause
  bool is_fixed = true;   ///< false: `Node::set_copies` can change the cluster's value

  /// Completes "a cluster that" or "the cluster".
  std::string of_cluster() const {
    return is_fixed ? "was founded with " + founded + ", which is fixed"
                    : "has " + founded + ", which 'dht set-copies' changes";
  }
};
/// Returns the first setting that differs, or nullopt.
std::optional<SettingConflict> find_conflict(const RequestedSettings& requested, const ClusterSettings& founded,
                                             const CopySettings& copies = {});

/// Why a node with a storage that does not sync is refused.
inline constexpr const char* kMinimumNeedsSyncs =
    "a minimum of more than one copy needs every write on disk before its answer, which --sync none prevents";

}  // namespace dht::wire
