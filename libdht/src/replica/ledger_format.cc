#include "replica/ledger_format.h"

#include <utility>

#include "codec/fixed.h"
#include "wire/changes.h"
#include "wire/data_codec.h"

namespace dht::replica {
namespace {

IntentNumber get_intent_number(wire::FixedReader& in) { return in.get<IntentNumber>(); }
PartitionId get_participant(wire::FixedReader& in) { return in.get<PartitionId>(); }

StoredDecision get_decision(wire::FixedReader& in) {
  return {in.get<wire::TransactionId>(), wire::read_list(in, get_participant)};
}

StoredIntent::Lock get_lock(wire::FixedReader& in) {
  return {wire::get_key(in), in.get<std::uint8_t>() != 0, in.get<Version>()};
}

}  // namespace

std::string intent_key(IntentNumber number) { return std::string(base::kReservedKeyPrefix) + std::to_string(number); }

std::string encode(const StoredLedger& ledger) {
  return wire::encode_fixed([&](auto& out) {
    out.put(static_cast<std::uint32_t>(ledger.intents.size()));
    for (const IntentNumber number : ledger.intents)
      out.put(number);
    out.put(static_cast<std::uint32_t>(ledger.decisions.size()));
    for (const StoredDecision& decision : ledger.decisions) {
      out.put(decision.id);
      out.put(static_cast<std::uint32_t>(decision.participants.size()));
      for (const PartitionId participant : decision.participants)
        out.put(participant);
    }
  });
}

std::string encode(const StoredIntent& intent) {
  return wire::encode_fixed([&](auto& out) {
    wire::put(out, intent.transaction);
    out.put(static_cast<std::uint32_t>(intent.locks.size()));
    for (const StoredIntent::Lock& lock : intent.locks) {
      out.put_bytes(lock.key);
      out.put(static_cast<std::uint8_t>(lock.writes));
      out.put(lock.version_before);
    }
    out.put(static_cast<std::uint32_t>(intent.changes.size()));
    for (const StorageChange& change : intent.changes)
      wire::put(out, change);
    if (intent.is_patched) out.put(std::uint8_t{1});
  });
}

std::optional<StoredLedger> decode_ledger(std::string_view bytes) {
  wire::FixedReader in(bytes);
  StoredLedger ledger{wire::read_list(in, get_intent_number), wire::read_list(in, get_decision)};
  return wire::checked(std::move(ledger), in);
}

std::optional<StoredIntent> decode_intent(std::string_view bytes) {
  wire::FixedReader in(bytes);
  StoredIntent intent{wire::get_transaction(in), wire::read_list(in, get_lock), wire::read_list(in, wire::get_change)};
  intent.is_patched = in.ok() && in.left() > 0;
  if (intent.locks.empty() || (intent.is_patched && in.get<std::uint8_t>() != 1)) in.fail();
  return wire::checked(std::move(intent), in);
}

LedgerState state_of_ledger(const StorageChange& change) noexcept {
  if (change.kind == StorageChange::Kind::erase) return LedgerState::absent;
  wire::FixedReader in(change.value);
  return in.get<std::uint32_t>() == 0 ? LedgerState::only_decisions : LedgerState::has_intents;
}

void drop_reserved_keys(ScanChunk& chunk) {
  std::erase_if(chunk.entries, [](const ScannedEntry& found) { return base::is_reserved_key(found.key); });
}

}  // namespace dht::replica
