// Declared loss: an acknowledged write may be lost only if the cluster has said so. There are three ways to say it:
// - The cluster has another origin, because all members were restarted.
// - The write's partition began empty.
// - A recovery has logged a time, and the write was acknowledged after that time.
//
// Thread rule: one object, one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/partitioner.h>

namespace dht::testing::simulation {

class DeclaredLoss {
 public:
  struct Write {
    std::string key{};
    ClusterMapPtr map{};  ///< of the node that took the write
    std::uint64_t acknowledged_ms = 0;
  };

  /// `partitioner` is null for the default.
  explicit DeclaredLoss(const Partitioner* partitioner) noexcept : partitioner_(partitioner) {}

  void on_acknowledged(Write write);
  void on_log_line(std::string_view line);

  const std::vector<Write>& writes() const noexcept { return writes_; }
  /// True if `writes()[index]` may be absent from the cluster of `map`.
  bool covers(std::size_t index, const ClusterMap& map) const;

 private:
  struct Declaration {
    std::string after{};          ///< in ISO 8601, or empty if any write may be lost
    std::size_t write_count = 0;  ///< how many writes were acknowledged before the declaration
  };

  const Partitioner* partitioner_;
  std::vector<Write> writes_;
  std::vector<Declaration> declarations_;
};

}  // namespace dht::testing::simulation
