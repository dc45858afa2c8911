// WatchClient writes the watched keys: counters one after the other, a pair of counters by a transaction, entries
// that come and go, and the bursts of OwnEvents. Two watches, a mirror and consistent exports follow them.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <dht/mirror.h>

#include "member_client.h"
#include "snapshot_observer.h"
#include "transactions/own_events.h"
#include "watch_observer.h"

namespace dht::testing::simulation {

class WatchClient final : public MemberClient {
 public:
  /// `remote` is a dht::Client.
  WatchClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting, Table& remote,
              std::uint64_t seed);

  void check_at_rest(Table& table) override;

 private:
  struct Increment {
    std::string key{};
    std::int64_t count = 0;
  };

  void act(std::size_t place) override;
  void send_burst(std::size_t place);
  bool has_member_at_a_seed();
  void check_snapshot(const WatchedView& snapshot);

  Table& remote_;
  std::vector<Address> seeds_;  ///< of `remote_`
  const bool is_durable_;
  std::vector<Increment> acknowledged_;  ///< each began after the answer to the one before
  OwnEvents own_events_;                 ///< of `steady_`
  std::shared_ptr<WatchObserver> steady_;
  std::shared_ptr<WatchObserver> roaming_;
  std::shared_ptr<SnapshotObserver> snapshots_;
  std::optional<Mirror> mirror_;
};

}  // namespace dht::testing::simulation
