// Hold: asks a node to park the operations of all its partitions, or to release them. It runs on a
// node::PartitionHold. See kind.h.
#pragma once

#include <vector>

#include "request/kind.h"
#include "wire/journal.h"

namespace dht::request {

struct Hold {
  static constexpr Traits kTraits{MessageType::hold, MessageType::body_reply, Traits::Origin::client,
                                  Traits::Target::node};
  using Result = std::optional<std::vector<PartitionStamp>>;  ///< only for a release
  static constexpr std::uint8_t kDrains = 2;

  std::uint64_t id = 0;  ///< random; the release repeats it
  bool releases = false;
  bool drains = false;  ///< the round before the hold: only stops transactions over several partitions, and ends them

  static Facts facts() { return {Effect::idempotent}; }

  void put(auto& out) const {
    out.put(id);
    out.put(static_cast<std::uint8_t>(drains ? kDrains : releases));
  }
  static Hold read(FixedReader& in) {
    const auto id = in.get<std::uint64_t>();
    const auto round = in.get<std::uint8_t>();
    return {id, round != 0 && round != kDrains, round == kDrains};
  }
  static void put_result(auto& out, const Result& stamps) {
    if (stamps) wire::put(out, *stamps);
  }
  static Result read_result(FixedReader& in) {
    return in.left() == 0 ? Result() : wire::read_list(in, wire::get_partition_stamp);
  }
};

}  // namespace dht::request
