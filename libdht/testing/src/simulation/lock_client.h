// LockClient takes a lock again and again, and never releases it: the lock ends by its time. Each fencing token must
// be higher than all earlier tokens, even if the cluster has lost entries.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "member_client.h"

namespace dht::testing::simulation {

inline constexpr std::string_view kLockKey = "lock";

class LockClient final : public MemberClient {
 public:
  LockClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting, std::uint64_t seed)
      : MemberClient(recorder, losses, setting, seed) {}

  void check_at_rest(Table& table) override;

 private:
  void act(std::size_t place) override;
  void learn(Version token);

  Version last_token_ = 0;
};

}  // namespace dht::testing::simulation
