#include "tree_client.h"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "../watched_keys.h"
#include "tiny_pages.h"

namespace dht::testing::simulation {
namespace {

constexpr std::size_t kMostUnknownTreeOutcomes = 3;
constexpr unsigned kTreeWatchPercent = 40;

}  // namespace

TreeClient::TreeClient(Senders& senders, Findings& findings, TransactionHabits& habits, std::uint64_t seed)
    : senders_(senders),
      findings_(findings),
      habits_(habits),
      dice_(seed),
      prefix_(fmt::format("{}{}-", kTreeKeyPrefix, habits.name)),
      watches_(dice_.percent(kTreeWatchPercent) && habits.watches_trees && !senders.remotes().empty()),
      planned_(senders.cluster().timeline()) {}

void TreeClient::burst() {
  if (batches_left_ > 0 || in_flight_ > 0) return;
  if (watches_ && dice_.percent(40)) change_watch();
  batches_left_ = dice_.between(3, 12);
  send_batch();
}

void TreeClient::stop() {
  batches_left_ = 0;
  planned_.clear();
}

/// A new watch meets the trees that were made without it.
void TreeClient::change_watch() {
  const auto mode = static_cast<TreeWatch::Mode>(dice_.below(3));
  watch_.emplace(*dice_.pick(senders_.remotes()), senders_.cluster().timeline(), findings_, prefix_, mode,
                 [this](const TreeSight& sight) { note_sight(sight); });
}

/// The first and the last key have one tag.
TreeClient::TreeRound& TreeClient::current_round() {
  const auto is_over = [](const TreeRound& round) {
    return round.order.unknown_outcomes() >= kMostUnknownTreeOutcomes || round.finding ||
           round.checked_until != Operation::kNever;
  };
  if (!rounds_.empty() && !is_over(rounds_.back())) return rounds_.back();
  const bool has_long_names = dice_.percent(8) && !habits_.may_lack_room;
  TreeRound& round =
      rounds_.emplace_back(TreeRound{.draws{false, has_long_names, dice_.roll()}, .began = senders_.now()});
  const std::size_t first_tag = dice_.below(1000);
  for (std::size_t key = 0; key < kTreeKeys; ++key)
    round.keys.at(key) = fmt::format("{}{}{{{}}}{}", prefix_, rounds_.size(), first_tag + key % 2, key);
  return round;
}

TreeOperation TreeClient::draw_operation(TreeRound& round) {
  TreeOperation operation = round.draws.draw();
  operation.may_evict = habits_.may_evict;
  const TreeStep& first = operation.steps.front();
  if (first.kind > TreeStep::Kind::size) return operation;
  operation.is_listing = dice_.percent(30);
  if (!operation.is_listing && habits_.gives_up && dice_.percent(40))
    operation.changed_from = round.last_versions.at(first.key);
  return operation;
}

void TreeClient::send_batch() {
  --batches_left_;
  TreeRound& round = current_round();
  // Operations that go through one node at the same time may form a group.
  std::optional<Sender> sender = senders_.draw(dice_);
  const bool has_one_sender = dice_.percent(40);
  in_flight_ = 1;  // an answer may come at once
  for (std::size_t left = dice_.between(1, 3); left > 0 && sender; --left) {
    const TreeOperation operation = draw_operation(round);
    ++in_flight_;
    send_tree_operation(*sender->table, round.keys, operation, habits_.deadline,
                        [this, &round, operation, sender = *sender, call = senders_.begin(*sender),
                         sent_at = senders_.now(), alive = std::weak_ptr(lifetime_)](const TreeAnswer& answer) {
                          if (alive.expired() || !senders_.end(call)) return;
                          take(round, sender, operation, sent_at, answer);
                          if (--in_flight_ == 0) end_batch(round);
                        });
    if (!has_one_sender) sender = senders_.draw(dice_);
  }
  if (--in_flight_ == 0) end_batch(round);
}

bool TreeClient::take(TreeRound& round, const Sender& sender, const TreeOperation& operation, Instant sent_at,
                      const TreeAnswer& answer) {
  ++operations_;
  fingerprint_ = fingerprint_ * 31 + static_cast<std::uint64_t>(senders_.now().since_start.count());
  // A listing has several requests, so its time says nothing.
  if (habits_.on_answer)
    habits_.on_answer(sender, answer.error, operation.is_listing ? Duration{0} : senders_.now() - sent_at);
  if (!answer.error) {
    batch_.push_back({operation, answer.text});
    for (const auto& [key, version] : answer.versions)
      round.last_versions.at(key) = version;
    for (const TreeSight& sight : answer.sights)
      note_sight(sight);
    return true;
  }
  if (operation.changed_from && answer.error == Errc::unchanged) return false;
  if (!senders_.may_fail(sender, answer.error, may_change(operation), habits_.may_lack_room)) {
    findings_.add("lawful answers", fmt::format("{} on {} was answered with \"{}\" at {} s", text_of(operation),
                                                round.keys.at(operation.steps.front().key), answer.error.message(),
                                                in_seconds(senders_.now())));
  }
  if (answer.error == Errc::outcome_unknown) batch_.push_back({operation});
  return false;
}

void TreeClient::end_batch(TreeRound& round) {
  const std::vector<Answered<TreeOperation>> batch = std::exchange(batch_, {});
  if (std::optional<std::string> reason = round.finding ? std::nullopt : round.order.observe(batch))
    suspect(round, "exact collections", *std::move(reason));
  if (batches_left_ == 0) return;
  planned_.after(dice_.any_scale(std::chrono::microseconds(1), std::chrono::milliseconds(50)),
                 [this] { send_batch(); });
}

/// All reads and events of one version must agree.
void TreeClient::note_sight(const TreeSight& sight) {
  const auto round =
      std::ranges::find_if(rounds_, [&](const TreeRound& one) { return std::ranges::contains(one.keys, sight.key); });
  if (round == rounds_.end()) return findings_.add("watched collections", "an event has the key " + sight.key);
  TreeSight& known = round->sights.try_emplace({sight.key, sight.version}, sight).first->second;
  if (!known.elements) known.elements = sight.elements;
  if (known.size == sight.size && (!sight.elements || known.elements == sight.elements)) return;
  suspect(*round, "watched collections",
          fmt::format("version {} of {} has had {} elements {}, and now has {} {}", sight.version, sight.key,
                      known.size, known.elements.value_or(""), sight.size, sight.elements.value_or("")));
}

/// A map may declare a loss only after the answers that show it.
void TreeClient::suspect(TreeRound& round, std::string property, std::string reason) {
  if (round.finding) return;
  round.found_at = senders_.now();
  round.finding = {Ending::wrong_answer, std::move(property),
                   fmt::format("at {} s, in the round of {}", in_seconds(round.found_at), round.keys.front()),
                   std::move(reason)};
}

void TreeClient::excuse(Instant since, Instant until) {
  for (TreeRound& round : rounds_) {
    if (round.began <= until) round.checked_until = std::min(round.checked_until, since);
  }
}

bool TreeClient::uses(PartitionId partition, const KeyPartitions& partitions) const {
  const auto is_in_partition = [&](const std::string& key) { return partitions.of(key) == partition; };
  return std::ranges::any_of(rounds_,
                             [&](const TreeRound& round) { return std::ranges::any_of(round.keys, is_in_partition); });
}

void TreeClient::finish() {
  stop();
  std::vector<TreeSight> last_sights;
  for (TreeRound& round : rounds_) {
    // `dht::transact` blocks, so it runs only here.
    if (!habits_.may_lack_room && round.order.unknown_outcomes() == 0) send_at_rest(round, round.draws.draw(), true);
    TreeOperation last{.may_evict = habits_.may_evict};
    for (std::size_t key = 0; key < kTreeKeys; ++key)
      last.steps.push_back(round.draws.step_on(key, TreeStep::Kind::read));
    last.steps.push_back(round.draws.step_on(kExpiringTree, TreeStep::Kind::erase));
    std::optional<TreeAnswer> answer = send_at_rest(round, last, false);
    if (!answer) return;
    const auto is_large = [](const TreeSight& sight) { return sight.elements->size() > kMostTinyFlatBytes; };
    if (habits_.is_luggage && std::ranges::any_of(answer->sights, is_large)) ++findings_.trees().joined_trees;
    answer->sights.at(kExpiringTree).version = 0;
    // An operation of unknown outcome may still change the keys.
    if (round.checked_until == Operation::kNever && round.order.unknown_outcomes() == 0)
      last_sights.append_range(answer->sights);
  }
  if (watch_) await_watch(last_sights);
  watch_.reset();
}

/// Returns nullopt after a finding.
std::optional<TreeAnswer> TreeClient::send_at_rest(TreeRound& round, const TreeOperation& operation, bool uses_copies) {
  Cluster& cluster = senders_.cluster();
  for (int attempt = 0; attempt < kAttemptsAtRest && findings_.empty(); ++attempt) {
    cluster.run_for(attempt == 0 ? Duration{1} : std::chrono::seconds(1));
    const std::optional<Sender> node = senders_.draw_node(dice_);
    if (!node) continue;
    const Instant sent_at = senders_.now();
    const auto answer = std::make_shared<std::optional<TreeAnswer>>();
    if (uses_copies) {
      *answer = run_tree_operation_on_copies(*node->table, round.keys, operation, kDeadlineAtRest);
    } else {
      send_tree_operation(*node->table, round.keys, operation, kDeadlineAtRest,
                          [answer](TreeAnswer given) { *answer = std::move(given); });
      if (!cluster.run_until([&] { return answer->has_value(); }, kDeadlineAtRest * 2)) break;
    }
    const bool is_answered = take(round, *node, operation, sent_at, **answer);
    end_batch(round);
    if (is_answered) return *answer;
  }
  findings_.add({Ending::stall, "progress", "at rest, and yet an operation on collections fails", {}});
  return std::nullopt;
}

void TreeClient::await_watch(const std::vector<TreeSight>& last_sights) {
  const auto is_behind = [this](const TreeSight& sight) { return watch_->version_of(sight.key) != sight.version; };
  // WatchClient judges whether a dht::Client may have lost its cluster.
  const auto is_over = [&] { return watch_->is_cut_off() || std::ranges::none_of(last_sights, is_behind); };
  if (is_over() || senders_.cluster().run_until(is_over, kWatchPatience)) return;
  findings_.add("watched collections",
                "at rest a watch lacks the last change of " + std::ranges::find_if(last_sights, is_behind)->key);
}

void TreeClient::judge() const {
  for (const TreeRound& round : rounds_) {
    if (round.finding && round.found_at < round.checked_until) findings_.add(*round.finding);
  }
}

void TreeClient::add_counts(SimulationReport& report) const {
  if (!senders_.has_recorder()) report.operations += operations_;
  report.fingerprint ^= fingerprint_;
}

}  // namespace dht::testing::simulation
