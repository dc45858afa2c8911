#include "callers.h"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "../key_partitions.h"

namespace dht::testing::simulation {
namespace {

using CallKind = Callers::Call::Kind;

constexpr std::array kCallKindNames{"plain",     "adding",    "guarded",    "skipping", "failing",
                                    "ill-typed", "cancelled", "hanging up", "hasty"};
constexpr std::size_t kStepsOfLargeCall = kMaxTransactionSteps * 2 / 5;
constexpr std::size_t kUsualPartitionSets = 4;

/// The error that the call's last step causes.
std::error_code own_error_of(CallKind kind) {
  if (kind == CallKind::fails) return Errc::precondition_failed;
  if (kind == CallKind::wrong_type) return Errc::not_an_integer;
  return {};
}

TransactionStep skipping(TransactionStep step) {
  step.skips = true;
  return step;
}

}  // namespace

Callers::Callers(Cluster& cluster, Findings& findings, const Trace& trace, Habits habits, std::uint64_t seed)
    : cluster_(cluster),
      findings_(findings),
      trace_(trace),
      habits_(habits),
      dice_(seed),
      tags_(cluster.node(0).map()->settings.partitions),
      planned_(cluster.timeline()) {
  for (std::size_t number = 0; std::ranges::any_of(tags_, &std::string::empty); ++number) {
    const std::string tag = fmt::format("{{{}}}", number);
    tags_[partition_by(nullptr, tag, static_cast<std::uint32_t>(tags_.size()))] = tag;
  }
  while (usual_partitions_.size() < kUsualPartitionSets)
    usual_partitions_.push_back(draw_partitions());
}

std::string Callers::name_of(const Call& call) {
  return fmt::format("the {} call {} (node{}, partitions {}, from {} s)",
                     kCallKindNames.at(std::to_underlying(call.kind)), call.number, call.place,
                     fmt::join(call.partitions, " "), in_seconds(call.began));
}

std::string Callers::key_in(PartitionId partition, std::string_view name) const {
  return tags_[partition] + std::string(name);
}

std::vector<PartitionId> Callers::draw_partitions() {
  std::vector<PartitionId> partitions;
  for (const std::size_t count = dice_.percent(70) ? 2 : 3; partitions.size() < count;) {
    const auto partition = static_cast<PartitionId>(dice_.below(tags_.size()));
    if (!std::ranges::contains(partitions, partition)) partitions.push_back(partition);
  }
  return partitions;
}

std::vector<TransactionStep> Callers::draw_steps(Call& call) {
  const std::string number = std::to_string(call.number);
  call.partitions = dice_.percent(85) ? dice_.pick(usual_partitions_) : draw_partitions();
  std::vector<TransactionStep> steps;
  for (const PartitionId partition : call.partitions) {
    const std::string& key = call.keys.emplace_back(key_in(partition, number));
    steps.push_back(call.kind == CallKind::adds ? TransactionStep::add(key, static_cast<std::int64_t>(call.number))
                                                : TransactionStep::put(key, number));
  }
  const std::string extra = call.keys.back() + "-extra";
  if (habits_.has_shared_key && dice_.percent(50)) steps.push_back(TransactionStep::put("shared", number));
  // A node merges transactions only while it has many steps in flight.
  const bool is_large = habits_.has_large_calls && dice_.percent(15);
  steps.resize(steps.size() + (is_large ? kStepsOfLargeCall : dice_.below(tags_.size())),
               TransactionStep::erase(extra));
  if (call.kind == CallKind::guarded) steps.push_back(TransactionStep::erase(extra, Precondition::absent()));
  if (call.kind == CallKind::skips) steps.push_back(skipping(TransactionStep::erase(extra, Precondition::present())));
  if (call.kind == CallKind::fails) steps.push_back(TransactionStep::erase(extra, Precondition::present()));
  if (call.kind == CallKind::wrong_type)
    steps.insert(steps.end(), {TransactionStep::put(extra, "text"), TransactionStep::add(extra, 1)});
  call.steps = steps.size();
  return steps;
}

void Callers::call(std::size_t place, Function<void()> then) {
  Call& made = calls_.emplace_back(Call{.number = calls_.size() + 1, .place = place});
  made.began = cluster_.timeline().now();
  if (dice_.percent(50)) made.kind = static_cast<CallKind>(dice_.below(kCallKindNames.size()));
  if (made.kind == CallKind::hangs_up || dice_.percent(70)) made.flow = std::make_shared<base::Flow>();
  const Duration until_giving_up = dice_.any_scale(std::chrono::microseconds(100), std::chrono::milliseconds(50));
  if (made.kind == CallKind::is_hasty)
    made.deadline =
        dice_.percent(50) ? std::chrono::seconds(1) : std::chrono::ceil<std::chrono::milliseconds>(until_giving_up);
  const std::vector<TransactionStep> steps = draw_steps(made);
  const Node& node = cluster_.node(place);
  made.is_at_home = node.map()->partitions[made.partitions.front()].primary == node.id();
  auto on_answer = [this, &made, then = std::move(then), alive = std::weak_ptr(lifetime_)](
                       std::error_code error, const TransactionResult& result) mutable {
    if (alive.expired()) return;
    if (made.answered) return findings_.add("answered once", name_of(made) + " is answered twice");
    made.answered = cluster_.timeline().now();
    made.error = error;
    --open_;
    if (trace_.is_on()) trace_.line("{}: {}", name_of(made), error ? error.message() : "applied");
    check_answer(made, result);
    then();
  };
  ++open_;
  const base::FlowScope scope = made.flow ? base::FlowScope(*made.flow) : base::FlowScope(nullptr);
  const OperationId id = cluster_.table(place).transact(steps, {.deadline = made.deadline}, std::move(on_answer));
  if (made.kind == CallKind::hangs_up) planned_.after(until_giving_up, [&made] { made.flow->has_hung_up = true; });
  if (made.kind == CallKind::is_cancelled)
    planned_.after(until_giving_up, [this, place, id] { cluster_.table(place).cancel(id); });
}

void Callers::check_answer(Call& call, const TransactionResult& result) {
  const std::error_code own_error = own_error_of(call.kind);
  if (!call.error && !own_error) return check_results(call, result);
  if (own_error && call.error == own_error && result.failed_step == call.steps - 1) return;
  const bool has_given_up = !call.is_patient() || (call.flow && call.flow->has_hung_up);
  if (has_given_up && (call.error == Errc::not_applied || call.error == Errc::outcome_unknown)) return;
  // The Admission refuses a call that has waited for most of its time. The run judges that wait.
  if (call.kind == CallKind::is_hasty && call.error == Errc::overloaded) return;
  if (call.may_have_lost_home && call.error == Errc::outcome_unknown) return;
  if (call.kind == CallKind::is_cancelled && call.error == Errc::cancelled) return;
  findings_.add("own answers", fmt::format("{} gets \"{}\"", name_of(call), call.error.message()));
}

void Callers::check_results(Call& call, const TransactionResult& result) {
  bool fits = result.steps.size() == call.steps && (call.kind != CallKind::skips || !result.steps.back().is_done);
  for (std::size_t i = 0; fits && i < call.keys.size(); ++i) {
    fits = result.steps[i].is_done && !result.steps[i].existed;
    call.versions.push_back(result.steps[i].version);
  }
  if (!fits) findings_.add("own answers", name_of(call) + " gets results that do not fit its steps");
}

void Callers::check_entry(Call& call, std::size_t key, const Entry& entry) {
  ++call.present_keys;
  if (entry.value.view() != std::to_string(call.number))
    findings_.add("true outcomes", fmt::format("a key of {} is {}", name_of(call), entry.value.view()));
  if (key < call.versions.size() && entry.version != call.versions[key])
    findings_.add("own answers", name_of(call) + " gets another version than its entry has");
}

void Callers::read_keys(const std::vector<Call*>& calls, Table& table) {
  for (Call* const read : calls) {
    read->present_keys = 0;
    open_reads_ += read->keys.size();
    for (std::size_t key = 0; key < read->keys.size(); ++key) {
      const auto on_entry = [this, read, key, alive = std::weak_ptr(lifetime_)](std::error_code error,
                                                                                const std::optional<Entry>& entry) {
        if (alive.expired()) return;
        --open_reads_;
        if (error) findings_.add({Ending::stall, "progress", "a read of a caller's key fails: " + error.message(), {}});
        if (entry) check_entry(*read, key, *entry);
      };
      table.get(read->keys[key], {.deadline = kPatience}, on_entry);
    }
  }
  cluster_.run_until([this] { return open_reads_ == 0; });
}

void Callers::abandon(std::size_t place, Duration stall, Table& other) {
  // A group has the home of its first member.
  const auto has_home_here = [place](const Call& one) { return one.place == place && !one.answered && one.is_at_home; };
  const bool is_home = std::ranges::any_of(calls_, has_home_here);
  std::vector<Call*> abandoned;
  for (Call& open : calls_) {
    if (open.place != place || open.answered) continue;
    open.may_have_lost_home = is_home;
    if (!open.flow) continue;
    if (!open.flow->has_hung_up && dice_.percent(50)) continue;
    open.flow->has_hung_up = true;
    open.flow->input_stall = stall;
    abandoned.push_back(&open);
  }
  read_keys(abandoned, other);
  for (Call* const read : abandoned)
    read->must_stay_absent = read->present_keys == 0;
}

void Callers::check_entries(Table& table) {
  std::vector<Call*> all;
  for (Call& answered : calls_)
    all.push_back(&answered);
  read_keys(all, table);
  if (!findings_.empty()) return;
  for (const Call& made : calls_) {
    const bool is_applied = made.present_keys > 0;
    if (is_applied && made.present_keys < made.keys.size())
      findings_.add("whole transactions", name_of(made) + " is applied in part");
    if (is_applied && made.must_stay_absent)
      findings_.add("no late write", name_of(made) + " is applied after its caller has hung up and found it absent");
    if (made.error != Errc::outcome_unknown && is_applied == static_cast<bool>(made.error)) {
      findings_.add("true outcomes", fmt::format("{} gets \"{}\", but is {}", name_of(made), made.error.message(),
                                                 is_applied ? "applied" : "absent"));
    }
  }
}

}  // namespace dht::testing::simulation
