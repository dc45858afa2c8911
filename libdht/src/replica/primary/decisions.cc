#include "replica/primary/decisions.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace dht::replica {
namespace {

constexpr std::uint32_t kMostDoublings = 10;

wire::TransactionId id_of_decision(const Decision& decision) noexcept { return decision.stored.id; }

}  // namespace

bool Decisions::is_open(wire::TransactionId id) const noexcept {
  return std::ranges::contains(open_, id, &OpenTransaction::id);
}

void Decisions::open(OpenTransaction transaction) {
  participants_ += transaction.participants;
  open_.push_back(std::move(transaction));
}

void Decisions::remove(std::vector<OpenTransaction>::iterator open) {
  participants_ -= open->participants;
  open_.erase(open);
}

bool Decisions::close(wire::TransactionId id, ReplicaActions& effects) {
  const auto open = std::ranges::find(open_, id, &OpenTransaction::id);
  if (open == open_.end()) return false;
  effects.unblocks |= is_full();
  remove(open);
  return true;
}

void Decisions::abort_all(ReplicaActions& effects) {
  effects.unblocks |= is_full();
  for (OpenTransaction& open : std::exchange(open_, {})) {
    participants_ -= open.participants;
    effects.done.push_back({std::move(open.on_abort), AbortCause::route_again});
  }
}

request::Push::Result Decisions::push(const request::Push& request, Duration patience, ReplicaActions& effects) {
  using State = request::Push::Result;
  if (std::ranges::contains(decided_, request.id, id_of_decision)) return State::committed;
  const auto open = std::ranges::find(open_, request.id, &OpenTransaction::id);
  if (open == open_.end()) return State::aborted;
  const Duration allowed = patience * (1U << std::min(open->earlier_attempts, kMostDoublings));
  if (!request.wounds && std::chrono::milliseconds(request.waited_ms) < allowed) return State::open;
  effects.done.push_back({std::move(open->on_abort), AbortCause::try_again});
  close(request.id, effects);
  return State::aborted;
}

void Decisions::add(Decision decision) {
  const auto open = std::ranges::find(open_, decision.stored.id, &OpenTransaction::id);
  if (open != open_.end()) remove(open);
  participants_ += decision.stored.participants.size();
  decided_.push_back(std::move(decision));
}

bool Decisions::note_applied(wire::TransactionId id, std::span<const PartitionId> participants, Instant next_apply) {
  const auto decision = std::ranges::find(decided_, id, id_of_decision);
  if (decision == decided_.end()) return false;
  const auto has_applied = [participants](PartitionId one) { return std::ranges::binary_search(participants, one); };
  participants_ -= std::erase_if(decision->stored.participants, has_applied);
  decision->next_apply = next_apply;
  if (!decision->stored.participants.empty()) return false;
  decided_.erase(decision);
  return true;
}

void Decisions::drop_decided() noexcept {
  for (const Decision& decision : decided_)
    participants_ -= decision.stored.participants.size();
  decided_.clear();
}

}  // namespace dht::replica
