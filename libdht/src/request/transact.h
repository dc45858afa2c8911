// Transact: runs a transaction. It goes to the partition of the first step, which coordinates any others. See kind.h.
#pragma once

#include <algorithm>
#include <span>
#include <vector>

#include "base/integer_text.h"
#include "model/transaction_run.h"
#include "request/kind.h"

namespace dht::request {

/// A step has no field for its flags on the wire. Only an `add` needs its amount, so the others carry them there.
constexpr std::int64_t amount_on_wire(const TransactionStep& step) noexcept {
  return step.flags == 0 || step.action == TransactionStep::Action::add ? step.amount : INT64_MIN + step.flags;
}
/// The step must have its action.
constexpr void take_amount(TransactionStep& step, std::int64_t on_wire) noexcept {
  const bool is_flags = on_wire > INT64_MIN && on_wire <= INT64_MIN + base::kAllStepFlags;
  if (is_flags && step.action != TransactionStep::Action::add) {
    step.flags = static_cast<std::uint8_t>(on_wire - INT64_MIN);
  } else {
    step.amount = on_wire;
  }
}

struct Transact {
  static constexpr Traits kTraits{MessageType::transact, MessageType::transact_reply};
  using Result = TransactionResult;
  /// The least bytes of a step and of its result.
  static constexpr std::size_t kLeastStepBytes = 34;
  static constexpr std::size_t kLeastResultBytes = 17;
  /// The bits in the first byte of a step's result.
  enum ResultBit : std::uint8_t { is_done = 1, existed = 2, has_value = 4, has_error = 8 };

  std::span<const TransactionStep> borrowed{};  ///< unused if `owned` has the steps
  std::vector<TransactionStep> owned{};
  wire::WriteAttempt attempt{};
  /// It may be routed again after it has begun, so it must keep its steps. This is not sent to another node.
  bool is_cross_partition = false;

  std::span<const TransactionStep> steps() const noexcept { return owned.empty() ? borrowed : owned; }
  Facts facts() const {
    return {base::only_reads(steps()) ? Effect::reads : Effect::writes, Label::transact,
            steps().empty() ? std::string_view() : steps().front().key};
  }
  void for_each_view(auto visit) {
    if (owned.empty()) owned.assign(borrowed.begin(), borrowed.end());
    for (TransactionStep& step : owned) {
      for (std::string_view* view : {&step.key, &step.value, &step.condition.value})
        visit(*view);
    }
  }

  void put(auto& out) const {
    out.put(static_cast<std::uint32_t>(steps().size()));
    for (const TransactionStep& step : steps()) {
      out.put(step.action);
      out.put(step.condition.kind);
      out.put(static_cast<std::uint8_t>(step.skips));
      out.put(step.only_if);
      out.put(step.returns);
      out.put(step.condition.version);
      out.put(amount_on_wire(step));
      wire::put_ttl(out, step.ttl);
      out.put_bytes(step.key);
      out.put_bytes(step.value);
      out.put_bytes(step.condition.value);
    }
  }
  static Transact read(FixedReader& in) {
    const std::size_t count = wire::get_count(in, kLeastStepBytes);
    Transact request{.owned = std::vector<TransactionStep>(count <= kMaxTotalTransactionSteps ? count : 0)};
    if (request.owned.empty()) in.fail();
    for (TransactionStep& step : request.owned) {
      step.action = in.get_enum(TransactionStep::Action::edit);
      step.condition.kind = in.get_enum(Precondition::Kind::value);
      step.skips = in.get<std::uint8_t>() != 0;
      step.only_if = in.get_enum(TransactionStep::OnlyIf::earlier);
      step.returns = in.get_enum(TransactionStep::Returns::string_before);
      step.condition.version = in.get<std::uint64_t>();
      take_amount(step, in.get<std::int64_t>());
      step.ttl = wire::get_ttl(in);
      step.key = wire::get_key(in);
      step.value = in.get_bytes();
      step.condition.value = in.get_bytes();
    }
    return request;
  }
  static void put_result(auto& out, const Result& all) {
    out.put(static_cast<std::uint32_t>(all.failed_step ? *all.failed_step + 1 : 0));
    out.put(static_cast<std::uint32_t>(all.steps.size()));
    for (const StepResult& result : all.steps) {
      out.put(static_cast<std::uint8_t>((result.is_done ? is_done : 0) | (result.existed ? existed : 0) |
                                        (result.value ? has_value : 0) | (result.error ? has_error : 0)));
      out.put(result.version);
      wire::put_ttl_left(out, result.ttl);
      if (result.value) out.put_bytes(result.value->view());
      if (result.error) out.put(static_cast<std::uint8_t>(result.error.value()));
    }
  }
  static Result read_result(FixedReader& in) {
    Result all;
    if (const auto failed = in.get<std::uint32_t>(); failed != 0) all.failed_step = failed - 1;
    all.steps.resize(wire::get_count(in, kLeastResultBytes));
    for (StepResult& result : all.steps) {
      const auto bits = in.get<std::uint8_t>();
      result.is_done = (bits & is_done) != 0;
      result.existed = (bits & existed) != 0;
      result.version = in.get<std::uint64_t>();
      result.ttl = wire::get_ttl_left(in);
      if ((bits & has_value) != 0) result.value = Value(in.get_bytes());
      if ((bits & has_error) != 0) {
        const int code = in.get<std::uint8_t>();
        if (code == 0 || code > static_cast<int>(kLastErrc)) in.fail();
        result.error = static_cast<Errc>(code);
      }
    }
    return all;
  }
  /// Callers index their steps by the result, and parse the sum of an `add`, without a check.
  bool fits(std::error_code error, const Result& all) const {
    if (all.failed_step.value_or(0) >= steps().size()) return false;
    return error || std::ranges::equal(steps(), all.steps, [](const TransactionStep& step, const StepResult& result) {
             const bool has_sum = step.action == TransactionStep::Action::add && !step.skips &&
                                  step.returns == TransactionStep::Returns::value_after;
             return !has_sum || (result.value && base::parse_integer(result.value->view()));
           });
  }
  static std::size_t touched_bytes(const Result& all) noexcept {
    return std::max(all.touched_bytes, base::value_bytes_in(all));
  }

  auto run(auto& primary, Duration wait, TransactionHandler& handler) {
    return primary.transact(steps(), attempt, wait, handler);
  }
  bool run_at_backup(const auto& backup, Result& all) const {
    return !is_cross_partition && base::only_reads(steps()) && backup.run(steps(), all);
  }
  OperationId start(Table& table, std::chrono::milliseconds deadline, TransactionHandler handler) const {
    return table.transact(steps(), {deadline, attempt}, std::move(handler));
  }
};

}  // namespace dht::request
