// Count: asks a node for the number of entries in many partitions. It goes to the primary of the first one. Only in
// protocol 6. See kind.h.
#pragma once

#include <cstdint>
#include <vector>

#include "request/kind.h"

namespace dht::request {

struct Count {
  static constexpr Traits kTraits{MessageType::count, MessageType::body_reply, Traits::Origin::client,
                                  Traits::Target::fixed_partition};
  /// One for each partition.
  using Result = std::vector<std::uint32_t>;
  /// For a partition that the node cannot count at once. A List must then ask for it.
  static constexpr std::uint32_t kUnknown = UINT32_MAX;

  std::vector<std::uint16_t> partitions{};

  static Facts facts() { return {Effect::reads, Label::list}; }

  void put(auto& out) const { put_numbers(out, partitions); }
  static Count read(FixedReader& in) {
    return {wire::read_list(in, [](FixedReader& from) { return from.get<std::uint16_t>(); })};
  }
  static void put_result(auto& out, const Result& counts) { put_numbers(out, counts); }
  static Result read_result(FixedReader& in) {
    return wire::read_list(in, [](FixedReader& from) { return from.get<std::uint32_t>(); });
  }
  static void put_numbers(auto& out, const auto& numbers) {
    out.put(static_cast<std::uint32_t>(numbers.size()));
    for (const auto number : numbers)
      out.put(number);
  }

  void run(auto& primary, Duration /*wait*/, auto& handler) { primary.count(*this, std::move(handler)); }
};

}  // namespace dht::request
