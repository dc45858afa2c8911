// RestartRecord: what a durable node stores for its next process, beside its membership and its claims. Release 0.4.0
// never opens this record, so it may be older than the rest of the directory.
//
// Thread rule: the membership's strand.
#pragma once

#include <chrono>
#include <set>
#include <vector>

#include "membership/store/durable_record.h"
#include "wire/agreement.h"
#include "wire/report.h"

namespace dht::cluster {

inline constexpr StoredPartitionId kRestartRecord{.partition = 3};

class RestartRecord {
 public:
  struct Content {
    Address address{};                          ///< of the last process; empty if unknown
    std::set<Address> fenced{};                 ///< see Confinement
    std::vector<wire::ClaimGap> gaps{};         ///< see RollbackDetector
    std::chrono::milliseconds cluster_time{0};  ///< a recent one
    std::vector<wire::EligibleCopies> eligible_copies{};
    std::vector<wire::Sender> forks{};  ///< see PeerFilter
  };

  /// A malformed record counts as empty.
  RestartRecord(Storage* storage, Scheduler& strand);

  Content& content() noexcept { return content_; }
  void note_change() { record_.note_change(); }
  bool is_writing() const noexcept { return record_.writing_since().has_value(); }
  void stop() { record_.stop(); }

 private:
  Content content_;
  DurableRecord record_;
};

}  // namespace dht::cluster
