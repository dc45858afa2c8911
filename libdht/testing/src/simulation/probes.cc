#include "probes.h"

#include <chrono>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

/// Makes a put, and a get of its value, too large for a link that passes only small frames.
constexpr std::size_t kLargePutBytes = 2000;
constexpr int kProbeDeadlineLeases = 30;

/// The key that is written once, before the fault.
std::string constant_key(const std::string& tag) { return tag + "constant"; }
/// The key that only the writer at `place` writes.
std::string written_key(const KeyPartitions& partitions, const std::string& tag, std::size_t place) {
  return partitions.key_beside(constant_key(tag), fmt::format("{}of-node{}", tag, place));
}

/// A hash tag for one partition of each pair of a primary and its first backup.
std::map<PartitionId, std::string> choose_tags(const ClusterMap& map, const KeyPartitions& partitions) {
  std::set<std::pair<NodeId, NodeId>> open_pairs;
  const auto pair_of = [](const PartitionRecord& record) {
    return std::pair(record.primary, record.backups.empty() ? NodeId{} : record.backups.front());
  };
  for (const PartitionRecord& record : map.partitions)
    open_pairs.insert(pair_of(record));
  std::map<PartitionId, std::string> tags;
  for (std::size_t number = 0; !open_pairs.empty() && number < partitions.most_tries(); ++number) {
    std::string tag = fmt::format("{{{}}}", number);
    const PartitionId partition = partitions.of(constant_key(tag));
    if (open_pairs.erase(pair_of(map.partitions[partition])) != 0) tags.emplace(partition, std::move(tag));
  }
  return tags;
}

std::string request_of(const Probe& probe) {
  if (probe.is_publisher) return fmt::format("the message through node{}", probe.place);
  return fmt::format("the {} of {} (partition {}) through node{}", probe.is_writer ? "put" : "get", probe.key,
                     probe.partition, probe.place);
}

}  // namespace

std::string describe(const Probe& probe) {
  return fmt::format("{}, last sent at {} and {}, after {} failures", request_of(probe), in_seconds(probe.asked_at),
                     probe.is_in_flight ? "unanswered" : "failed", probe.failures);
}

Probes::Probes(OperationRecorder& recorder, Duration lease, bool reads_written_keys, const Trace& trace,
               std::uint64_t seed)
    : recorder_(recorder),
      world_(recorder.world()),
      lease_(lease),
      reads_written_keys_(reads_written_keys),
      trace_(trace),
      dice_(seed),
      planned_(world_.timeline()) {}

void Probes::start(const ClusterMap& map) {
  for (const auto& [partition, tag] : choose_tags(map, world_.partitions())) {
    recorder_.ask({.key = constant_key(tag),
                   .operation = {.kind = Operation::Kind::put, .value = "constant", .by = "the first client"},
                   .deadline = deadline()},
                  nullptr);
    for (std::size_t place = 0; place < world_.size(); ++place) {
      for (const bool is_writer : {true, false})
        probes_.push_back({.partition = partition, .place = place, .is_writer = is_writer, .tag = tag});
    }
  }
  for (Probe& probe : probes_)
    ask_after(dice_.between(Duration{1}, lease_), probe);
}

void Probes::add_publisher(std::size_t place) {
  ask_after(dice_.between(Duration{1}, lease_), probes_.emplace_back(Probe{.place = place, .is_publisher = true}));
}

void Probes::stop() {
  is_stopped_ = true;
  planned_.clear();
}

void Probes::read_all_keys() {
  for (const auto& [key, history] : recorder_.ledger().histories()) {
    const Question question{.place = dice_.below(world_.size()),
                            .key = key,
                            .operation = {.kind = Operation::Kind::get, .by = "the last client"},
                            .deadline = deadline()};
    recorder_.ask(question, [this, name = key](const Operation& answered) {
      if (answered.outcome == Operation::Outcome::done) return;
      recorder_.findings().add(
          {Ending::stall, "progress", fmt::format("at rest, and yet for {}: {}", name, to_string(answered)), {}});
    });
  }
}

void Probes::ask_after(Duration delay, Probe& probe) {
  if (!is_stopped_) planned_.after(delay, [this, &probe] { ask(probe); });
}

void Probes::ask(Probe& probe) {
  // A restarted node in memory has a table of its own until it has joined.
  if (world_.standing(probe.place) != Standing::member || !world_.is_at_home(probe.place)) {
    probe.waits_since.reset();
    return ask_after(lease_, probe);
  }
  probe.is_in_flight = true;
  probe.asked_at = world_.timeline().now();
  if (!probe.waits_since) probe.waits_since = probe.asked_at;
  if (probe.is_publisher) return publish(probe);
  const Question question = next_question(probe);
  probe.key = question.key;
  probe.asked_primary = world_.cluster().node(probe.place).map()->partitions[probe.partition].primary;
  recorder_.ask(question, [this, &probe](const Operation& answered) {
    on_answer(probe, answered.outcome == Operation::Outcome::done ? "" : to_string(answered));
  });
}

void Probes::publish(Probe& probe) {
  world_.cluster()
      .table(probe.place)
      .publish("probes", std::string(kLargePutBytes, 'x'), {.deadline = deadline()},
               [this, &probe](std::error_code error, std::uint64_t /*receivers*/) {
                 on_answer(probe, error ? error.message() : "");
               });
}

Question Probes::next_question(Probe& probe) {
  const bool is_odd = (++probe.attempts + probe.place) % 2 != 0;
  Question question{.place = probe.place, .deadline = deadline()};
  question.operation.by = "a probe on " + world_.name(probe.place);
  if (probe.is_writer) {
    question.key = written_key(world_.partitions(), probe.tag, probe.place);
    question.operation.kind = Operation::Kind::put;
    question.operation.value = fmt::format("v{}", probe.attempts);
    question.padding = is_odd ? kLargePutBytes : 0;
  } else {
    question.key = is_odd && reads_written_keys_
                       ? written_key(world_.partitions(), probe.tag, dice_.below(world_.size()))
                       : constant_key(probe.tag);
  }
  return question;
}

void Probes::on_answer(Probe& probe, const std::string& failure) {
  probe.is_in_flight = false;
  probe.asked_primary.reset();
  if (!failure.empty()) {
    if (probe.failures++ == 0 && trace_.is_on()) trace_.line("{}: {}", describe(probe), failure);
    return ask_after(lease_ / 10, probe);
  }
  if (probe.waits_since && world_.timeline().now() - *probe.waits_since > lease_)
    trace_.line("{} succeeds, first sent at {}", request_of(probe), in_seconds(*probe.waits_since));
  probe.waits_since.reset();
  probe.failures = 0;
  ask_after(dice_.between(Duration{1}, lease_ * 2), probe);
}

std::chrono::milliseconds Probes::deadline() const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(lease_ * kProbeDeadlineLeases);
}

}  // namespace dht::testing::simulation
