// Merge and DropCopies: the requests of a joining node. Their replies have no fields. See kind.h.
#pragma once

#include <variant>

#include "request/kind.h"

namespace dht::request {

struct Merge {
  static constexpr Traits kTraits{MessageType::merge, MessageType::done_reply, Traits::Origin::join};
  using Result = std::monostate;

  /// The mode travels in the two highest bits of the number. A primary that does not know them refuses the batch with
  /// Errc::invalid_argument, and changes nothing.
  static constexpr unsigned kModeShift = 62;
  /// Release 0.8.0 sends this mode in an automatic join. It counts as `check`, so that no value is dropped.
  static constexpr std::uint64_t kModeOfAutomaticJoin = 1;
  /// Set in the number if `replaced` follows.
  static constexpr std::uint64_t kHasReplaced = std::uint64_t{1} << 61U;

  wire::MergeBatch batch{};

  static Facts facts() { return {Effect::idempotent}; }

  void put(auto& out) const {
    out.put(batch.joiner.value);
    out.put(batch.from.value);
    const bool has_replaced = batch.mode != wire::MergeMode::newer_wins && batch.replaced != 0;
    out.put(batch.number | (has_replaced ? kHasReplaced : 0) | static_cast<std::uint64_t>(batch.mode) << kModeShift);
    out.put(static_cast<std::uint32_t>(batch.changes.size()));
    for (const wire::Change& change : batch.changes)
      wire::put(out, wire::view_of(change));
    out.put(batch.by);
    if (has_replaced) out.put(batch.replaced);
  }
  static Merge read(FixedReader& in) {
    wire::MergeBatch batch{{in.get<std::uint64_t>()}, {in.get<std::uint64_t>()}, in.get<std::uint64_t>()};
    const std::uint64_t mode = batch.number >> kModeShift;
    batch.mode = mode == kModeOfAutomaticJoin ? wire::MergeMode::check : static_cast<wire::MergeMode>(mode);
    const bool has_replaced = (batch.number & kHasReplaced) != 0;
    batch.number &= kHasReplaced - 1;
    if (batch.mode > wire::MergeMode::check) in.fail();
    batch.changes.resize(wire::get_change_count(in));
    for (wire::Change& change : batch.changes)
      change = wire::owned(wire::get_change(in));
    batch.by = in.get<Revision>();
    if (has_replaced) batch.replaced = in.get<Version>();
    return {std::move(batch)};
  }
  static void put_result(auto& /*out*/, Result /*none*/) {}
  static Result read_result(FixedReader& /*in*/) { return {}; }

  void run(auto& primary, Duration /*wait*/, auto& handler) { primary.merge(batch, std::move(handler)); }
};

struct DropCopies {
  static constexpr Traits kTraits{MessageType::drop_copies, MessageType::done_reply, Traits::Origin::join};
  using Result = std::monostate;

  ClusterId cluster{};

  static Facts facts() { return {Effect::idempotent}; }

  void put(auto& out) const { out.put(cluster.value); }
  static DropCopies read(FixedReader& in) {
    const ClusterId cluster{in.get<std::uint64_t>()};
    if (!cluster) in.fail();
    return {cluster};
  }
  static void put_result(auto& /*out*/, Result /*none*/) {}
  static Result read_result(FixedReader& /*in*/) { return {}; }

  void run(auto& primary, Duration /*wait*/, auto& handler) { primary.drop_copies(cluster, std::move(handler)); }
};

}  // namespace dht::request
