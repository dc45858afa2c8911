// Transact: runs a transaction. It goes to the partition of the first step, which coordinates any others. See kind.h.
#pragma once

#include <algorithm>
#include <span>
#include <vector>

#include "base/integer_text.h"
#include "model/transaction_run.h"
#include "request/kind.h"
#include "wire/caller_records.h"

namespace dht::request {

/// Protocol 6 has no field for the kBaseStepFlags. Only an `add` needs its amount, so the other steps carry them there.
constexpr std::int64_t amount_on_wire(const TransactionStep& step) noexcept {
  const int flags = step.flags & base::kBaseStepFlags;
  return flags == 0 || step.action == TransactionStep::Action::add ? step.amount : INT64_MIN + flags;
}
/// The step must have its action.
constexpr void take_amount(TransactionStep& step, std::int64_t on_wire) noexcept {
  const bool is_flags = on_wire > INT64_MIN && on_wire <= INT64_MIN + base::kBaseStepFlags;
  if (is_flags && step.action != TransactionStep::Action::add) {
    step.flags |= static_cast<std::uint8_t>(on_wire - INT64_MIN);
  } else {
    step.amount = on_wire;
  }
}

/// The bits in the third byte of a step, beside the kSharedKeysFlags. The last two announce a field at the step's end.
enum StepBit : std::uint8_t { kSkipsBit = 1, kHasMemberBit = 2, kHasEventsBit = 4 };

void put_step(auto& out, const TransactionStep& step) {
  out.put(step.action);
  out.put(step.condition.kind);
  out.put(static_cast<std::uint8_t>((step.skips ? kSkipsBit : 0) | (step.member != 0 ? kHasMemberBit : 0) |
                                    (step.events.empty() ? 0 : kHasEventsBit) | (step.flags & base::kSharedKeysFlags)));
  out.put(step.only_if);
  out.put(step.returns);
  out.put(step.condition.version);
  out.put(amount_on_wire(step));
  wire::put_ttl(out, step.ttl);
  out.put_bytes(step.key);
  out.put_bytes(step.value);
  out.put_bytes(step.condition.value);
  if (step.member != 0) out.put(step.member);
  if (!step.events.empty()) out.put_bytes(step.events);
}

inline void read_step(FixedReader& in, TransactionStep& step) {
  step.action = in.get_enum(TransactionStep::Action::edit);
  step.condition.kind = in.get_enum(Precondition::Kind::value);
  const auto bits = in.get<std::uint8_t>();
  step.skips = (bits & kSkipsBit) != 0;
  step.flags = bits & base::kSharedKeysFlags;
  step.only_if = in.get_enum(TransactionStep::OnlyIf::earlier);
  step.returns = in.get_enum(TransactionStep::Returns::string_before);
  step.condition.version = in.get<std::uint64_t>();
  take_amount(step, in.get<std::int64_t>());
  step.ttl = wire::get_ttl(in);
  step.key = wire::get_key(in);
  step.value = in.get_bytes();
  step.condition.value = in.get_bytes();
  if ((bits & kHasMemberBit) != 0) step.member = in.get<std::uint16_t>();
  if ((bits & kHasEventsBit) != 0) step.events = in.get_bytes();
}

void put_extras(auto& out, const detail::TransactionExtras& extras) {
  out.put(extras.claim);
  out.put(static_cast<std::uint8_t>(extras.ends_claim));
  out.put(static_cast<std::uint8_t>(extras.fails_if_locked));
  out.put_bytes(extras.records);
}

inline detail::TransactionExtras read_extras(FixedReader& in) {
  const detail::TransactionExtras extras{in.get<std::uint64_t>(), in.get<std::uint8_t>() != 0,
                                         in.get<std::uint8_t>() != 0, in.get_bytes()};
  if (!wire::for_each_caller_record(extras.records, [](const wire::CallerRecord&) {})) in.fail();
  return extras;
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
  detail::TransactionExtras extras{};  ///< of a Client, only the claim counts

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
      if (!step.events.empty()) visit(step.events);
    }
    if (!extras.records.empty()) visit(extras.records);
  }

  /// Extras come first, after a number of steps that is zero.
  void put(auto& out) const {
    if (extras) {
      out.put(std::uint32_t{0});
      put_extras(out, extras);
    }
    out.put(static_cast<std::uint32_t>(steps().size()));
    for (const TransactionStep& step : steps())
      put_step(out, step);
  }
  static Transact read(FixedReader& in) {
    Transact request;
    std::size_t count = wire::get_count(in, kLeastStepBytes);
    if (count == 0) {
      request.extras = read_extras(in);
      count = wire::get_count(in, kLeastStepBytes);
    }
    request.owned.resize(count <= kMaxTotalTransactionSteps ? count : 0);
    if (request.owned.empty()) in.fail();
    for (TransactionStep& step : request.owned)
      read_step(in, step);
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
             const bool has_sum = step.action == TransactionStep::Action::edit
                                      ? base::kind_of_edit(step.value) == base::kAddWithin
                                      : step.action == TransactionStep::Action::add &&
                                            step.returns == TransactionStep::Returns::value_after;
             return !has_sum || step.skips || (result.value && base::parse_integer(result.value->view()));
           });
  }
  static std::size_t touched_bytes(const Result& all) noexcept {
    return std::max(all.touched_bytes, base::value_bytes_in(all));
  }

  auto run(auto& primary, Duration wait, TransactionHandler& handler) { return primary.transact(*this, wait, handler); }
  bool run_at_backup(const auto& backup, Result& all) const {
    return !is_cross_partition && extras.claim == 0 && base::only_reads(steps()) && backup.run(steps(), all);
  }
  OperationId start(Table& table, std::chrono::milliseconds deadline, TransactionHandler handler) const {
    return table.transact(steps(), {deadline, attempt, {extras.claim, extras.ends_claim}}, std::move(handler));
  }
};

}  // namespace dht::request
