#include "node/edit_fallback.h"

#include <chrono>
#include <utility>
#include <vector>

#include "node/session/routing/request_operation.h"

namespace dht::node {
namespace {

using TransactOperation = RequestOperation<request::Transact>;

/// Stands for the version that the primary will give.
constexpr Version kPendingVersion = UINT64_MAX;

/// The step that turns the entry that was read into `state`.
TransactionStep storing_step(const base::TransactionRun::KeyState& state, std::uint64_t expiry_before_ms) {
  const Precondition unchanged = base::has_version(state.version_before);
  if (!state.is_changed) return {.key = state.key, .condition = unchanged};
  if (!state.entry) return TransactionStep::erase(state.key, unchanged);
  const auto left = base::ttl_at(base::kCopyTimeMs, state.entry->expires_at_ms);
  const Ttl ttl = state.entry->expires_at_ms == expiry_before_ms ? Ttl::keep() : left ? Ttl(*left) : Ttl();
  return TransactionStep::put(state.key, state.entry->value.view(), unchanged, ttl);
}

}  // namespace

struct EditFallback::Attempt {
  OperationId id = 0;
  Instant deadline{};
  std::unique_ptr<base::TransactionRun> run{};
};

void EditFallback::run(OperationId id) {
  const auto attempt = std::make_shared<Attempt>();
  const bool is_in_flight = parts_.operations.visit(id, [&](const Operation& operation) {
    const auto steps = static_cast<const TransactOperation&>(operation).request().steps();
    *attempt = {id, operation.deadline, std::make_unique<base::TransactionRun>(steps)};
    attempt->run->own_bytes();
  });
  if (!is_in_flight) return;
  std::vector<TransactionStep> reads;
  for (const base::TransactionRun::KeyState& state : attempt->run->keys())
    reads.push_back(state.needs_value ? TransactionStep::read(state.key) : TransactionStep{.key = state.key});
  parts_.transact(reads, time_left(*attempt), [this, attempt](std::error_code error, TransactionResult result) {
    error ? answer(attempt->id, error) : decide(attempt, std::move(result));
  });
}

void EditFallback::decide(const std::shared_ptr<Attempt>& attempt, TransactionResult read) {
  base::TransactionRun& run = *attempt->run;
  std::vector<std::uint64_t> expiries_ms;
  for (std::size_t i = 0; i < run.keys().size(); ++i) {
    std::optional<StoredEntry> copy = base::copy_of_entry(std::move(read.steps.at(i)));
    expiries_ms.push_back(copy ? copy->expires_at_ms : 0);
    run.set_entry(i, std::move(copy));
  }
  const std::error_code error = run.run(base::kCopyTimeMs, parts_.max_value_bytes, [] { return kPendingVersion; });
  // Without a change, the transaction has taken effect at the moment of the read.
  if (error || run.changes().empty()) return answer(attempt->id, error, std::move(run.result()));
  std::vector<TransactionStep> writes;
  for (std::size_t i = 0; i < run.keys().size(); ++i)
    writes.push_back(storing_step(run.keys()[i], expiries_ms[i]));
  if (!parts_.operations.visit(attempt->id,
                               [](Operation& operation) { operation.state = Operation::State::in_replica; }))
    return;
  parts_.transact(writes, time_left(*attempt),
                  [this, attempt](std::error_code failure, const TransactionResult& written) {
                    end_write(*attempt, failure, written);
                  });
}

void EditFallback::end_write(Attempt& attempt, std::error_code error, const TransactionResult& written) {
  if (error == Errc::precondition_failed) {
    parts_.operations.visit(attempt.id, [](Operation& operation) { operation.state = Operation::State::parked; });
    return parts_.route(attempt.id);
  }
  if (error) return answer(attempt.id, error);
  TransactionResult& result = attempt.run->result();
  for (std::size_t i = 0; i < result.steps.size(); ++i) {
    Version& version = result.steps[i].version;
    if (version == kPendingVersion) version = written.steps.at(attempt.run->key_of_step(i)).version;
  }
  answer(attempt.id, {}, std::move(result));
}

void EditFallback::answer(OperationId id, std::error_code error, TransactionResult result) {
  if (const OperationPtr ended = parts_.operations.take(id))
    static_cast<TransactOperation&>(*ended).handler(error, std::move(result));
}

TransactionOptions EditFallback::time_left(const Attempt& attempt) const {
  return {std::chrono::ceil<std::chrono::milliseconds>(attempt.deadline - parts_.scheduler.now())};
}

}  // namespace dht::node
