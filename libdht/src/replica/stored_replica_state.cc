#include "replica/stored_replica_state.h"

#include <cstdint>

#include "codec/fixed.h"

namespace dht::replica {
namespace {

/// The number of the format on disk. If you change the format, change this number.
constexpr std::uint8_t kForm = 2;

wire::TermHistoryEntry get_stored_start(wire::FixedReader& in) { return {in.get<Epoch>(), in.get<Seq>()}; }

wire::LastMergedBatch get_stored_merge(wire::FixedReader& in) {
  return {NodeId{in.get<std::uint64_t>()}, in.get<std::uint64_t>(), in.get<Revision>()};
}

}  // namespace

std::string encode(const StoredReplicaState& state) {
  return wire::encode_fixed([&](auto& out) {
    out.put(kForm);
    out.put(static_cast<std::uint8_t>(state.is_complete));
    const ReplicaPosition patched_from = state.patched_from.value_or(ReplicaPosition{});
    out.put(static_cast<std::uint8_t>(state.patched_from.has_value()));
    out.put(patched_from.term);
    out.put(patched_from.seq);
    out.put(state.followed);
    out.put(state.since);
    out.put(state.seq);
    out.put(state.clock);
    out.put(static_cast<std::uint32_t>(state.starts.size()));
    for (const wire::TermHistoryEntry& start : state.starts) {
      out.put(start.term);
      out.put(start.first);
    }
    out.put(static_cast<std::uint32_t>(state.merges.size()));
    for (const wire::LastMergedBatch& mark : state.merges) {
      out.put(mark.joiner.value);
      out.put(mark.number);
      out.put(mark.by);
    }
    if (state.ledger != LedgerState::absent) out.put(state.ledger);
  });
}

std::optional<StoredReplicaState> decode_replica_state(std::string_view bytes) {
  wire::FixedReader in(bytes);
  if (in.get<std::uint8_t>() != kForm) return std::nullopt;
  StoredReplicaState state;
  state.is_complete = in.get<std::uint8_t>() != 0;
  const bool is_patched = in.get<std::uint8_t>() != 0;
  const auto patched_epoch = in.get<Epoch>();
  const ReplicaPosition patched_from{patched_epoch, in.get<Seq>()};
  if (is_patched) state.patched_from = patched_from;
  state.followed = in.get<Epoch>();
  state.since = in.get<Revision>();
  state.seq = in.get<Seq>();
  state.clock = in.get<Version>();
  state.starts = wire::read_list(in, get_stored_start);
  state.merges = wire::read_list(in, get_stored_merge);
  if (in.left() > 0) {
    state.ledger = in.get_enum(LedgerState::has_intents);
    if (state.ledger == LedgerState::absent) in.fail();
  }
  if (!in.complete()) return std::nullopt;
  return state;
}

}  // namespace dht::replica
