#include "rounds.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "strict_serializability.h"

namespace dht::testing::simulation {
namespace {

constexpr std::size_t kLongestRound = 150;
constexpr std::size_t kMostUnknownOutcomes = 3;
/// A partitioner need not spread the keys.
constexpr std::size_t kMostTags = 64;

}  // namespace

bool Round::spans_partitions(const SerialSteps& steps) const {
  return std::ranges::any_of(
      steps, [&](const SerialStep& step) { return partitions.at(step.key) != partitions.at(steps.front().key); });
}

Round& Rounds::current(const Placement& placement, Instant now) {
  const auto is_over = [](const Round& round) {
    return round.history.size() >= kLongestRound || round.unknown_outcomes >= kMostUnknownOutcomes ||
           round.checked_until != Operation::kNever;
  };
  if (rounds_.empty() || is_over(rounds_.back())) begin_round(placement, now);
  return rounds_.back();
}

/// The second key is in another partition than the first. The third has the tag of the first.
void Rounds::begin_round(const Placement& placement, Instant now) {
  Round& round = rounds_.emplace_back(Round{.began = now});
  const auto name_key = [&](std::size_t key, std::size_t tag) {
    round.keys.at(key) = fmt::format("{}{}-{}{{{}}}{}", kRoundPrefix, name_, rounds_.size(), tag, letter_of(key));
    round.partitions.at(key) = placement.partition_of(round.keys.at(key));
  };
  for (std::size_t key = 0; key < kSerialKeys; ++key)
    name_key(key, key == 2 ? first_tag_ : first_tag_ + key);
  for (std::size_t tag = 0; tag < kMostTags && round.partitions[1] == round.partitions[0]; ++tag)
    name_key(1, tag);
}

bool Rounds::uses(PartitionId partition, const KeyPartitions& partitions) const {
  const auto is_in_partition = [&](const std::string& key) { return partitions.of(key) == partition; };
  return std::ranges::any_of(rounds_,
                             [&](const Round& round) { return std::ranges::any_of(round.keys, is_in_partition); });
}

void Rounds::excuse(Instant since, Instant until) {
  for (Round& round : rounds_) {
    if (round.began <= until) round.checked_until = std::min(round.checked_until, since);
  }
}

std::size_t Rounds::judge(Findings& findings) const {
  std::size_t undecided = 0;
  for (const Round& round : rounds_) {
    SerialJudgement judgement = check_strict_serializability(prefix_before(round.history, round.checked_until));
    if (judgement.is_undecided) ++undecided;
    if (!judgement.is_violated) continue;
    findings.add(
        {Ending::wrong_answer, "strictly serializable",
         fmt::format("no serial order explains the round of {} that began at {} s", name_, in_seconds(round.began)),
         fmt::format("The keys are in the partitions {}.\n{}", fmt::join(round.partitions, ", "),
                     judgement.explanation)});
  }
  return undecided;
}

void Rounds::write_to(const Trace& trace) const {
  if (!trace.is_on()) return;
  for (const Round& round : rounds_) {
    const bool is_excused = round.checked_until != Operation::kNever;
    trace.line("a round of {} in the partitions {}, checked until {}:", name_, fmt::join(round.partitions, ", "),
               is_excused ? in_seconds(round.checked_until) : "its end");
    for (const SerialOperation& operation : round.history)
      trace.line("  {}", describe(operation));
  }
}

std::size_t Rounds::operations() const {
  std::size_t count = 0;
  for (const Round& round : rounds_)
    count += round.history.size();
  return count;
}

std::uint64_t Rounds::fingerprint() const {
  std::uint64_t hash = 0;
  for (const Round& round : rounds_) {
    for (const SerialOperation& operation : round.history) {
      hash = hash * 31 + static_cast<std::uint64_t>(operation.outcome);
      hash = hash * 31 + static_cast<std::uint64_t>(operation.returned.since_start.count());
    }
  }
  return hash;
}

}  // namespace dht::testing::simulation
