#include "membership/probes/symptom_monitor.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include "map/node_roles.h"

namespace dht::cluster {

namespace {

std::uint64_t whole_ms(Duration duration) {
  return static_cast<std::uint64_t>(duration / std::chrono::milliseconds(1));
}

/// Ignores the durations, which change all the time.
bool has_symptom(const std::vector<Symptom>& symptoms, const Symptom& wanted) {
  return std::ranges::any_of(symptoms, [&wanted](const Symptom& symptom) {
    return symptom.kind == wanted.kind && symptom.node == wanted.node && symptom.peer == wanted.peer;
  });
}

}  // namespace

SymptomMonitor::SymptomMonitor(LocalMember& member, Function<void()> report_soon)
    : member_(member),
      report_soon_(std::move(report_soon)),
      probes_(member, [this] { report_soon_(); }),
      last_tick_(member.scheduler().now()) {}

void SymptomMonitor::on_tick() {
  const Instant now = member_.scheduler().now();
  const Duration lease = member_.lease();
  // A longer gap between ticks means that this process did not run. That is neither the disk's fault nor a link's.
  const Duration elapsed = std::min(now - std::exchange(last_tick_, now), lease / 4);

  const bool was_pending = disk_.pending() >= lease;
  disk_.sample(member_.identity().rollbacks.writing_since(), elapsed, now, lease);
  if (disk_.pending() >= lease && !was_pending) report_soon_();

  // A node that does not reach the leader either is cut off itself, and must not blame its peers after its return.
  if (has_heard_leader_within(lease * 3 / 4) || is_excluded()) {
    ask_for_unresponsive_peers();
    probes_.on_tick(elapsed, unresponsive_, excluded_, is_accused_);
  } else {
    probes_.clear();
    unresponsive_.clear();
    has_begun_check_ = false;
  }
  publish();
}

void SymptomMonitor::ask_for_unresponsive_peers() {
  if (std::exchange(is_asking_, true)) return;
  member_.data().ask([](MembershipCallbacks& node) { return node.unresponsive_peers(); },
                     [this](std::vector<NodeId> peers) {
                       is_asking_ = false;
                       const bool is_news = peers != unresponsive_;
                       unresponsive_ = std::move(peers);
                       // The tick that asked is over, and the first probe should not wait for the next one.
                       if (is_news && member_.data().is_separate())
                         probes_.on_tick(Duration{0}, unresponsive_, excluded_, is_accused_);
                     });
}

void SymptomMonitor::on_answer(const wire::HeartbeatAnswer& answer) {
  answered_at_ = member_.scheduler().now();
  if (!may_ask_for_lease() && !std::exchange(has_begun_check_, true)) {
    probes_.set_returning(true);
    probes_.on_tick(Duration{0}, {}, excluded_, false);
    if (may_ask_for_lease()) report_soon_();
  }
  const auto names_own_link = [this](const Symptom& symptom) {
    return symptom.peer && (symptom.node == member_.id() || symptom.peer == member_.id());
  };
  const auto own_link = std::ranges::find_if(answer.symptoms, names_own_link);
  const bool was_accused = std::exchange(is_accused_, own_link != answer.symptoms.end());
  if (is_accused_ && !was_accused) probes_.survey(own_link->node == member_.id() ? own_link->peer : own_link->node);
  told_ = answer.symptoms;
  excluded_.clear();
  for (const Symptom& symptom : told_) {
    if (symptom.kind == Symptom::Kind::excluded) excluded_.insert(symptom.node);
  }
  const Duration allowance = lease::disk_allowance(std::chrono::milliseconds(answer.sync_median_ms), member_.lease());
  {
    const std::lock_guard lock(mutex_);
    allowance_ = allowance;
  }
  publish();
}

bool SymptomMonitor::may_ask_for_lease() {
  const ClusterMapPtr map = member_.map();
  if (is_returning_ && (!is_down(*map, member_.id()) || map->leader == member_.id())) {
    is_returning_ = false;
    probes_.set_returning(false);
  }
  return !is_returning_ || (has_begun_check_ && !probes_.has_link_in_doubt());
}

void SymptomMonitor::add_disk_symptom(std::vector<Symptom>& symptoms) const {
  const Symptom own{Symptom::Kind::slow_disk, member_.id(), {}, whole_ms(disk_.recent())};
  if (disk_.recent() >= member_.lease() && !has_symptom(symptoms, own)) symptoms.push_back(own);
}

void SymptomMonitor::add_to(NodeReport& report) const {
  add_disk_symptom(report.symptoms);
  probes_.add_symptoms(report.symptoms);
  report.sync_pending_ms = whole_ms(disk_.pending());
  report.sync_recent_ms = whole_ms(disk_.recent());
  report.sync_usual_ms =
      whole_ms(std::chrono::ceil<std::chrono::milliseconds>(member_.identity().rollbacks.usual_write_time()));
}

void SymptomMonitor::add_to(MembershipView& view) const {
  const std::lock_guard lock(mutex_);
  view.symptoms = shown_;
  view.disk_allowance = allowance_;
}

void SymptomMonitor::publish() {
  if (told_.empty() && shown_.empty() && disk_.recent() < member_.lease()) return;
  const ClusterMapPtr map = member_.map();
  // The list outlasts an election, but not a lost majority. A wrong MTU stays listed, because it causes that loss
  // with a transport that does not use small segments.
  const bool is_current = has_heard_leader_within(3 * member_.lease());
  std::vector<Symptom> symptoms = told_;
  std::erase_if(symptoms, [&](const Symptom& symptom) {
    const bool has_left = map->find(symptom.node) == nullptr || (symptom.peer && map->find(symptom.peer) == nullptr);
    return has_left || (!is_current && symptom.kind != Symptom::Kind::small_frames_only);
  });
  add_disk_symptom(symptoms);
  for (const Symptom& symptom : symptoms) {
    if (!has_symptom(shown_, symptom)) member_.log(LogLevel::warning, describe(symptom, *map));
  }
  for (const Symptom& symptom : shown_) {
    if (!has_symptom(symptoms, symptom)) member_.log(LogLevel::info, "no longer reported: " + describe(symptom, *map));
  }
  const std::lock_guard lock(mutex_);
  shown_ = std::move(symptoms);
}

}  // namespace dht::cluster
