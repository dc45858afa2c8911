// CopyOrigins: the clusters of whose entries this node may have unchanged copies (`copy_of`), for reports to the
// leader.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <set>
#include <vector>

#include <dht/types.h>

#include "base/mutex.h"

namespace dht::node {

class CopyOrigins {
 public:
  void add(ClusterId cluster) {
    const base::Lock lock(mutex_);
    clusters_.insert(cluster);
  }
  template <typename Changes>
  void add_from(const Changes& changes) {
    for (const auto& change : changes) {
      if (change.copy_of) add(change.copy_of);
    }
  }
  std::vector<ClusterId> all() const {
    const base::Lock lock(mutex_);
    return {clusters_.begin(), clusters_.end()};
  }

 private:
  mutable base::Mutex mutex_;
  std::set<ClusterId> clusters_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
