// ExpiryClient writes entries with a TTL and never renews them. Five leases after its expiry, no get, transaction or
// listing may show an entry, however often its primary has changed.
//
// Thread rule: that of the timeline.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "member_client.h"

namespace dht::testing::simulation {

class ExpiryClient final : public MemberClient {
 public:
  ExpiryClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting, std::uint64_t seed);

  void check_at_rest(Table& table) override;

 private:
  /// The least and the greatest cluster time that members have shown.
  struct TimeRange {
    std::chrono::milliseconds least = std::chrono::milliseconds::max();
    std::chrono::milliseconds greatest = std::chrono::milliseconds::min();
  };

  void act(std::size_t place) override;
  void put(std::size_t place);
  void get(std::size_t place, const std::string& key);
  void transact(std::size_t place, const std::string& key);
  void list(std::size_t place);
  /// Extends `range` by the present cluster time of each member that has a lease.
  TimeRange with_present_times(TimeRange range);
  /// The greatest cluster time of any member. The primary that has answered a put may have lost its lease since.
  std::chrono::milliseconds greatest_present_time();
  /// An operation has shown `key`. `before` has the times at which the operation began.
  void note_shown(const std::string& key, const TimeRange& before);

  const std::chrono::milliseconds lease_;
  std::size_t puts_ = 0;
  /// For each acknowledged put: the cluster time from which the entry must be gone.
  std::map<std::string, std::chrono::milliseconds> gone_from_;
};

}  // namespace dht::testing::simulation
