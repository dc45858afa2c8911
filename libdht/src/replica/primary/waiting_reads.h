// WaitingReads: the reads that wait until their entry changes.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include <dht/table.h>
#include <dht/types.h>

#include "replica/primary/operation_queue.h"

namespace dht::replica {

class WaitingReads {
 public:
  struct WaitingRead {
    Version known = 0;           ///< the version that the client has; zero if it knows that the key is absent
    std::uint64_t until_ms = 0;  ///< the steady clock's time at which the read ends without a change
    GetHandler handler{};
    OperationId operation = 0;
    bool takes_head = false;  ///< see `ReadOptions::summarizes`
  };

  bool empty() const noexcept { return reads_.empty(); }
  std::size_t count(std::string_view key) const {
    const auto found = reads_.find(key);
    return found != reads_.end() ? found->second.size() : 0;
  }
  void add(std::string_view key, WaitingRead read) {
    auto found = reads_.find(key);
    if (found == reads_.end()) found = reads_.emplace(key, std::vector<WaitingRead>{}).first;
    found->second.push_back(std::move(read));
  }
  /// Removes and returns the reads of `key`.
  std::vector<WaitingRead> take(std::string_view key) {
    const auto found = reads_.find(key);
    if (found == reads_.end()) return {};
    std::vector<WaitingRead> taken = std::move(found->second);
    reads_.erase(found);
    return taken;
  }
  /// Removes the reads whose time has passed at `now_ms`, and calls `end(key, read)` for each.
  template <typename End>
  void end_reads(std::uint64_t now_ms, End end) {
    for (auto at = reads_.begin(); at != reads_.end();) {
      std::erase_if(at->second, [&](WaitingRead& read) {
        const bool has_ended = read.until_ms <= now_ms;
        if (has_ended) end(at->first, std::move(read));
        return has_ended;
      });
      at = at->second.empty() ? reads_.erase(at) : std::next(at);
    }
  }
  std::vector<std::string> keys() const {
    std::vector<std::string> keys;
    for (const auto& [key, reads] : reads_)
      keys.push_back(key);
    return keys;
  }

 private:
  std::unordered_map<std::string, std::vector<WaitingRead>, StringHash, std::equal_to<>> reads_;
};

}  // namespace dht::replica
