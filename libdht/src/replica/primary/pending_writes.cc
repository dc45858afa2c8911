#include "replica/primary/pending_writes.h"

#include <cstdint>
#include <utility>

#include "base/assert.h"
#include "base/hash.h"

namespace dht::replica {

namespace {

void give_out(PendingWrites::Answer&& answer, ReplicaActions& effects) {
  if (auto* read = std::get_if<ReplicaActions::Read>(&answer)) {
    effects.reads.push_back(std::move(*read));
  } else if (auto* write = std::get_if<ReplicaActions::Write>(&answer)) {
    effects.writes.push_back(std::move(*write));
  } else if (auto* transaction = std::get_if<ReplicaActions::Transaction>(&answer)) {
    effects.transactions.push_back(std::move(*transaction));
  } else if (auto* scan = std::get_if<ReplicaActions::Scan>(&answer)) {
    effects.scans.push_back(std::move(*scan));
  } else {
    effects.done.push_back(std::get<ReplicaActions::Done>(std::move(answer)));
  }
}

}  // namespace

PendingWrites::KeyHash PendingWrites::hash(std::string_view key) noexcept {
  // The seed is an address, which differs between processes. So attackers cannot choose keys whose hashes collide. No
  // result depends on the hashes, so a simulation can still be repeated exactly.
  static const char place = 0;
  static const base::SeededHash hash{reinterpret_cast<std::uintptr_t>(&place)};
  return hash(key) | 1;  // IdMap does not take zero
}

Seq PendingWrites::last_of(std::string_view key) const noexcept {
  if (last_of_.empty()) return 0;
  const Seq* const found = last_of_.find(hash(key));
  return found == nullptr ? 0 : *found;
}

PendingWrites::KeyHash PendingWrites::add_key(std::string_view key, Seq seq) {
  const KeyHash hashed = hash(key);
  last_of_[hashed] = seq;
  return hashed;
}

void PendingWrites::forget_key(KeyHash key, Seq seq) noexcept {
  const Seq* const found = last_of_.find(key);
  if (found != nullptr && *found == seq) last_of_.erase(key);
}

void PendingWrites::add(Seq seq, std::span<const StorageChange> changes) {
  if (writes_.empty()) first_ = seq;
  DHT_ASSERT(seq == first_ + writes_.size());
  Write& write = writes_.emplace_back(changes.empty() ? 0 : add_key(changes.front().key, seq));
  for (std::size_t i = 1; i < changes.size(); ++i)
    write.more_keys.push_back(add_key(changes[i].key, seq));
}

template <typename Visit>
void PendingWrites::for_each_answer(Write& write, Visit visit) {
  if (write.answer) visit(*write.answer);
  for (Answer& answer : write.more_answers)
    visit(answer);
}

void PendingWrites::fail(ReplicaActions& effects) {
  fail_answers(effects);
  writes_.clear();
  last_of_.clear();
}

void PendingWrites::fail_answers(ReplicaActions& effects) {
  for (std::size_t i = 0; i < writes_.size(); ++i) {
    for_each_answer(writes_[i], [&](Answer& answer) {
      if (auto* read = std::get_if<ReplicaActions::Read>(&answer)) {
        read->outcome = {.error = Errc::not_applied, .entry = {}};
      } else if (auto* written = std::get_if<ReplicaActions::Write>(&answer)) {
        written->outcome = {.error = Errc::outcome_unknown, .result = {}};
      } else if (auto* transaction = std::get_if<ReplicaActions::Transaction>(&answer)) {
        transaction->outcome = {.error = transaction->has_written ? Errc::outcome_unknown : Errc::not_applied};
      } else if (auto* scan = std::get_if<ReplicaActions::Scan>(&answer)) {
        scan->scanned = {.error = Errc::not_applied};
      } else {
        std::get<ReplicaActions::Done>(answer).error = Errc::not_applied;
      }
      give_out(std::move(answer), effects);
    });
    writes_[i].answer.reset();
    writes_[i].more_answers.clear();
  }
}

void PendingWrites::commit(Seq seq, ReplicaActions& effects) {
  for (; !writes_.empty() && first_ <= seq; ++first_) {
    Write& write = writes_.front();
    forget_key(write.key, first_);
    for (const KeyHash key : write.more_keys)
      forget_key(key, first_);
    for_each_answer(write, [&](Answer& answer) { give_out(std::move(answer), effects); });
    writes_.pop_front();
  }
}

}  // namespace dht::replica
