#include "transaction_client.h"

#include <algorithm>

#include <fmt/format.h>

#include "../trees/sound_trees.h"
#include "open_transactions.h"

namespace dht::testing::simulation {
namespace {

/// More concurrent operations would make the check of a history slow.
constexpr std::size_t kMostInFlight = 8;
/// The operations of each worker in a crowd.
constexpr std::size_t kLongestCrowd = 200;
constexpr unsigned kGiveUpPercent = 4;
constexpr unsigned kTreesPercent = 80;
/// A home forgets a decision after a second. A participant may first have to push a home that has restarted.
constexpr Duration kLongestEnd = std::chrono::seconds(20);

Operation::Outcome outcome_of_steps(const SerialSteps& steps, std::error_code error) {
  if (!error) return Operation::Outcome::done;
  if (error == Errc::precondition_failed) return Operation::Outcome::precondition_failed;
  return error == Errc::outcome_unknown && has_write(steps) ? Operation::Outcome::unknown
                                                            : Operation::Outcome::not_applied;
}

void note_hint(const SerialStep& step, std::optional<Round::Hint>& hint) {
  using enum TransactionStep::Action;
  const TransactionStep::Action action = step.sight.is_done == false ? read : step.action;
  std::int64_t value = action == put ? 0 : step.sight.value.value_or(0);
  if (action != read) value += step.number;
  hint.reset();
  if (action == read ? step.sight.existed == true : action != erase) hint = {value, step.sight.version};
}

}  // namespace

TransactionClient::TransactionClient(Cluster& cluster, Findings& findings, SenderRules rules, TransactionHabits habits,
                                     std::uint64_t seed)
    : findings_(findings),
      senders_(cluster, findings, std::move(rules)),
      habits_(std::move(habits)),
      dice_(seed),
      rounds_(habits_.name, dice_.roll()),
      draws_(dice_.roll()),
      planned_(cluster.timeline()),
      trees_(senders_, findings, habits_, ~seed),
      has_trees_(habits_.has_trees && Dice(seed + 1).percent(kTreesPercent)) {}

void TransactionClient::start() {
  if (!std::exchange(is_running_, true)) rest();
}

void TransactionClient::stop() {
  is_running_ = false;
  planned_.clear();
  trees_.stop();
}

void TransactionClient::rest() {
  planned_.after(dice_.between(Duration{1}, habits_.rest * 2), [this] {
    burst();
    rest();
  });
}

void TransactionClient::burst() {
  const std::optional<Sender> node = is_running_ ? senders_.draw_node(dice_) : std::nullopt;
  if (!node || senders_.in_flight() >= kMostInFlight) return;
  Worker worker{.theme = static_cast<Theme>(dice_.below(kThemes))};
  if (dice_.percent(30)) worker.place = node->place;
  for (std::size_t workers = dice_.between(2, 5); workers > 0; --workers) {
    worker.left = dice_.between(1, 3);
    work_soon(worker);
  }
  if (has_trees_) planned_.after(Duration{1}, [this] { trees_.burst(); });
  if (on_burst_) on_burst_(round_at(*node));
}

void TransactionClient::crowd(std::size_t place) {
  const Theme theme = static_cast<Theme>(dice_.below(kThemes));
  for (std::size_t workers = dice_.between(3, 6); workers > 0; --workers)
    work_soon({.theme = theme, .place = place, .left = kLongestCrowd, .ends_with_place = true});
}

void TransactionClient::work_soon(const Worker& worker) {
  if (!is_running_ || worker.left == 0) return;
  planned_.after(dice_.any_scale(std::chrono::microseconds(1), std::chrono::milliseconds(10)),
                 [this, worker] { work(worker); });
}

Round& TransactionClient::round_at(const Sender& node) {
  return rounds_.current(senders_.cluster().node(node.place).placement(), senders_.now());
}

void TransactionClient::work(Worker worker) {
  const std::optional<Sender> node = senders_.draw_node(dice_);
  if (!node || senders_.in_flight() >= kMostInFlight) return;
  Sender sender = senders_.draw(dice_).value_or(*node);
  if (worker.place && senders_.is_usable(*worker.place)) {
    sender = {*worker.place, &senders_.cluster().table(*worker.place)};
  } else if (worker.ends_with_place) {
    return;
  }
  Round& round = round_at(*node);
  --worker.left;
  send(sender, round, draws_.draw(worker.theme, round), habits_.gives_up,
       [this, worker](bool /*is_applied*/) { work_soon(worker); });
}

void TransactionClient::send(const Sender& sender, Round& round, SerialSteps steps, bool may_give_up,
                             Function<void(bool)> then) {
  using std::chrono::milliseconds;
  const auto draw_time = [this](Duration most) {
    return std::chrono::ceil<milliseconds>(dice_.any_scale(milliseconds(1), most));
  };
  StepRequestOptions options{.deadline = is_running_ ? habits_.deadline : kDeadlineAtRest,
                             .ttl = draw_time(milliseconds(500))};
  if (may_give_up && dice_.percent(kGiveUpPercent)) options.deadline = draw_time(milliseconds(100));
  const Sent sent{sender, senders_.begin(sender), &round, round.history.size()};
  round.history.push_back({.steps = steps, .invoked = senders_.now(), .by = Senders::name_of(sender)});
  const OperationId id =
      send_steps(*sender.table, round, steps, options,
                 [this, sent, then = std::move(then), alive = std::weak_ptr(lifetime_)](StepAnswer answer) mutable {
                   if (!alive.expired() && senders_.end(sent.call)) then(record(sent, std::move(answer)));
                 });
  if (!may_give_up || !dice_.percent(kGiveUpPercent)) return;
  planned_.after(draw_time(milliseconds(50)), [this, sent, id] {
    if (senders_.is_open(sent.call)) sent.sender.table->cancel(id);
  });
}

bool TransactionClient::record(const Sent& sent, StepAnswer answer) {
  Round& round = *sent.round;
  SerialOperation& operation = round.history[sent.index];
  if (habits_.on_answer) habits_.on_answer(sent.sender, answer.error, senders_.now() - operation.invoked);
  if (!is_lawful(sent, answer)) {
    findings_.add("lawful answers", fmt::format("\"{}\" was answered with \"{}\" at {} s", describe(operation),
                                                answer.error.message(), in_seconds(senders_.now())));
    return false;
  }
  operation.outcome = outcome_of_steps(operation.steps, answer.error);
  operation.returned = senders_.now();
  operation.failed_step = answer.failed_step.value_or(0);
  if (operation.outcome == Operation::Outcome::unknown) ++round.unknown_outcomes;
  if (answer.error) return false;
  for (std::size_t i = 0; i < operation.steps.size(); ++i) {
    SerialStep& step = operation.steps[i];
    step.sight = answer.sights[i];
    note_hint(step, round.hints.at(step.key));
  }
  if (has_write(operation.steps) && round.spans_partitions(operation.steps)) ++counts_.commits;
  return true;
}

bool TransactionClient::is_lawful(const Sent& sent, const StepAnswer& answer) {
  const SerialSteps& steps = sent.round->history[sent.index].steps;
  const std::error_code error = answer.error;
  if (!error) return answer.sights.size() == steps.size();
  if (error == Errc::precondition_failed) return answer.failed_step.value_or(steps.size()) < steps.size();
  return senders_.may_fail(sent.sender, error, has_write(steps), habits_.may_lack_room);
}

void TransactionClient::finish() {
  stop();
  if (!findings_.empty()) return;
  Cluster& cluster = senders_.cluster();
  senders_.await_answers(habits_.deadline);
  for (Round& round : rounds_.all()) {
    SerialSteps erases;
    for (std::size_t key = 0; key < kSerialKeys; ++key)
      erases.push_back({.key = key, .action = TransactionStep::Action::erase});
    finish(round, erases);
  }
  if (findings_.empty()) trees_.finish();
  if (habits_.is_luggage) return;
  for (const std::size_t place : senders_.usable_places()) {
    counts_.wounds += cluster.node(place).metrics().transactions.wounds;
    counts_.grouped += cluster.node(place).metrics().transactions.grouped;
  }
}

void TransactionClient::finish(Round& round, const SerialSteps& steps) {
  Cluster& cluster = senders_.cluster();
  for (int attempt = 0; attempt < kAttemptsAtRest && findings_.empty(); ++attempt) {
    cluster.run_for(attempt == 0 ? Duration{1} : std::chrono::seconds(1));
    const std::optional<Sender> node = senders_.draw_node(dice_);
    if (!node) continue;
    const auto is_applied = std::make_shared<std::optional<bool>>();
    send(*node, round, steps, /*may_give_up=*/false, [is_applied](bool applied) { *is_applied = applied; });
    cluster.run_until([&] { return is_applied->has_value(); }, kDeadlineAtRest * 2);
    if (*is_applied == true) return;
  }
  findings_.add({Ending::stall, "progress", "at rest, and yet the last transaction of a round fails", {}});
}

void TransactionClient::await_end(const StorageWatch& storage_watch) {
  Cluster& cluster = senders_.cluster();
  const Instant limit = senders_.now() + kLongestEnd;
  while (findings_.empty()) {
    std::optional<std::string> open = open_transaction(cluster, storage_watch, senders_.usable_places());
    if (!open) break;
    if (senders_.now() >= limit) findings_.add({Ending::stall, "transactions end", std::move(*open), {}});
    cluster.run_for(std::chrono::milliseconds(100));
  }
  check_trees_at_rest(cluster, storage_watch, findings_, [this] { return senders_.usable_places(); });
}

void TransactionClient::excuse(Instant since, Instant until) {
  rounds_.excuse(since, until);
  trees_.excuse(since, until);
}

void TransactionClient::excuse_loss(PartitionId partition, const KeyPartitions& partitions, Instant since,
                                    Instant until) {
  if (rounds_.uses(partition, partitions)) rounds_.excuse(since, until);
  if (trees_.uses(partition, partitions)) trees_.excuse(since, until);
}

void TransactionClient::judge() {
  undecided_ = rounds_.judge(findings_);
  trees_.judge();
}

void TransactionClient::add_counts(SimulationReport& report) const {
  if (!senders_.has_recorder()) report.operations += rounds_.operations();
  report.undecided += undecided_;
  trees_.add_counts(report);
  report.fingerprint ^= rounds_.fingerprint();
  report.transactions.commits += counts_.commits;
  report.transactions.wounds += counts_.wounds;
  report.transactions.grouped += counts_.grouped;
}

}  // namespace dht::testing::simulation
