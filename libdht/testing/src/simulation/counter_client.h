// CounterClient increments a few counters and checks them exactly: the results of one counter are all different and
// grow in the order of real time, and in the end no acknowledged increment is missing.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "member_client.h"

namespace dht::testing::simulation {

/// What is known of one counter. All clients share it.
struct Counter {
  std::string key{};
  std::int64_t attempted = 0;  ///< without refused increments
  std::int64_t acknowledged = 0;
  std::set<std::int64_t> results{};
};

class CounterClient final : public MemberClient {
 public:
  CounterClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting, std::uint64_t seed,
                std::vector<Counter>& counters)
      : MemberClient(recorder, losses, setting, seed), counters_(counters) {}

  void check_at_rest(Table& table) override;

 private:
  void act(std::size_t place) override;
  void learn(Counter& counter, std::int64_t highest_before, std::int64_t result);

  std::vector<Counter>& counters_;
};

}  // namespace dht::testing::simulation
