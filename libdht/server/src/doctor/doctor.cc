#include "doctor/doctor.h"

#include <algorithm>
#include <vector>

#include "doctor/fault_tolerance.h"
#include "doctor/heavy_collections.h"

namespace dhtd::doctor {
namespace {

bool is_degraded(const dht::NodeStatus& status) {
  const auto is_missing = [](const dht::MemberStatus& member) { return !member.lease && !member.is_dispensable; };
  return !status.ready || std::ranges::any_of(status.members, is_missing) || !status.symptoms.empty() ||
         !status.copy_faults.empty() || status.unserved + status.under_replicated > 0 ||
         (status.map && status.members.size() < status.map->replicas() && asks_for_tolerance(*status.map));
}

std::string reported_loss(const dht::ClusterMap& map, const MemberFacts& facts) {
  return facts.possible_loss.empty() ? "" : '"' + map.find(facts.id)->name + "\" reports: " + facts.possible_loss;
}

}  // namespace

void Doctor::make_report(dht::Function<void(Report)> handler) {
  ++in_flight_;
  auto on_answers = [this, handler = std::move(handler)](std::vector<dht::base::MemberAnswer> answers) mutable {
    parts_.scheduler.post([this, handler = std::move(handler), answers = std::move(answers)]() mutable {
      Report report = examine(parts_.admin.status(), answers, parts_.wall_clock());
      auto finish = [this, handler = std::move(handler)](Report whole) mutable {
        --in_flight_;
        handler(std::move(whole));
      };
      if (parts_.table == nullptr) return finish(std::move(report));
      add_heavy_collections(parts_.admin, *parts_.table, parts_.scheduler, std::move(report), std::move(finish));
    });
  };
  parts_.members.ask(parts_.admin.map(), encode_message({}), std::nullopt, std::move(on_answers));
}

void Doctor::answer(const std::string& question, dht::Function<void(std::string)> reply) {
  const std::optional<Message> message = decode_message(question);
  if (!message) return reply({});
  const dht::Instant unwanted_at = parts_.scheduler.now() + dht::base::kMemberPatience;
  parts_.scheduler.post([this, unwanted_at, taken = *message, reply = std::move(reply)]() mutable {
    if (parts_.scheduler.now() < unwanted_at) take_message(taken, std::move(reply));
  });
}

void Doctor::take_message(const Message& message, dht::Function<void(std::string)> reply) {
  if (message.kind == Message::Kind::handshake)
    return reply(encode_message({.kind = message.kind, .tls_records = parts_.tls.accept(message.tls_records)}));
  if (message.kind != Message::Kind::notice) {
    MemberFacts facts = parts_.own_facts();
    facts.refusals = probes_.refusals();
    return reply(encode_message({Message::Kind::answer, std::move(facts)}));
  }
  reply({});
  const dht::NodeId sender = message.facts.id;
  const dht::ClusterMapPtr map = parts_.admin.map();
  if (sender == parts_.admin.id() || map->find(sender) == nullptr) return;
  note_intents(message.facts);
  Notice notice{message.facts, parts_.scheduler.now() + kNoticeLifetime};
  notice.facts.old_intents = {};
  notices_.insert_or_assign(sender, std::move(notice));
  if (message.facts.has_new_certificate) probes_.probe_soon(sender);
  const dht::base::Lock lock(mutex_);
  if (observations_.possible_loss.empty()) observations_.possible_loss = reported_loss(*map, message.facts);
}

void Doctor::tick(const dht::NodeStatus& status, MemberFacts facts) {
  const std::chrono::sys_seconds wall_time = parts_.wall_clock();
  const dht::ClusterMapPtr map = parts_.admin.map();
  probes_.tick(map, status.id, facts.has_new_certificate);
  std::erase_if(notices_, [&map, now = parts_.scheduler.now()](const auto& entry) {
    return now >= entry.second.valid_until || map->find(entry.first) == nullptr;
  });
  facts.id = status.id;
  note_intents(facts);
  facts.refusals = probes_.refusals();
  facts.possible_loss = status.possible_loss;
  std::vector<Member> members{{status.name, facts}};
  std::string possible_loss;
  for (const auto& [id, notice] : notices_) {
    members.push_back({map->find(id)->name, notice.facts});
    if (notice.facts.possible_loss.empty()) continue;
    possible_loss = reported_loss(*map, notice.facts);
    if (id < status.id) facts.possible_loss.clear();  // one sender is enough
  }
  note_members(*map);
  announce(facts, check_certificates({members.front()}, wall_time));

  Observations seen{check_certificates(members, wall_time), std::move(possible_loss)};
  seen.refused_calls = check_refused_calls(members);
  for (const Member& member : members) {
    if (member.facts.has_refused_file) seen.with_refused_file.push_back(member.name);
  }
  std::ranges::sort(seen.with_refused_file);
  seen.may_advise_removal = parts_.scheduler.now() >= no_removal_until_;
  const dht::base::Lock lock(mutex_);
  const bool has_bad_certificate = !seen.certificates.empty() && seen.certificates.front().kind != kCertificateExpiring;
  if (has_bad_certificate || is_degraded(status))
    seen.degraded_since = observations_.degraded_since.value_or(wall_time);
  observations_ = std::move(seen);
}

Observations Doctor::observations() const {
  const dht::base::Lock lock(mutex_);
  return observations_;
}

/// A new member may not have the cluster's map yet, and so gets the notice of a possible loss with each of the next
/// ticks.
void Doctor::note_members(const dht::ClusterMap& map) {
  std::vector<dht::NodeId> active;
  std::vector<dht::NodeId> down;
  for (const dht::NodeRecord& node : map.nodes) {
    if (node.state == dht::NodeState::active) active.push_back(node.id);
    if (node.state == dht::NodeState::down) down.push_back(node.id);
  }
  if (!std::ranges::includes(members_, active)) has_new_members_until_ = parts_.scheduler.now() + kNewMemberTime;
  if (down.empty() || down != down_) no_removal_until_ = parts_.scheduler.now() + kTimeToReturn;
  members_ = std::move(active);
  down_ = std::move(down);
}

void Doctor::note_intents(const MemberFacts& facts) const {
  if (parts_.intents == nullptr) return;
  const dht::Instant now = parts_.scheduler.now();
  parts_.intents->erase_expired(now);
  parts_.intents->set(facts.id, facts.old_intents, now + kIntentLifetime);
}

/// A change, such as a renewal, is announced at once.
void Doctor::announce(const MemberFacts& own, const Findings& warnings) {
  std::string messages = own.possible_loss;
  if (own.has_refused_file) messages += "a refused file";
  for (const Finding& warning : warnings)
    messages += warning.message;
  const bool has_changed = std::exchange(announced_, messages) != messages || own.has_new_certificate;
  const bool have_calls_changed = std::exchange(announced_calls_, own.refused_calls) != own.refused_calls;
  const bool has_intents = !own.old_intents.empty();
  const bool had_intents = std::exchange(has_announced_intents_, has_intents);
  const bool is_urgent = has_changed || have_calls_changed || has_intents || had_intents;
  if (!is_urgent && messages.empty() && own.refused_calls == RefusedCalls()) return;
  const dht::Instant now = parts_.scheduler.now();
  if (has_changed || now >= next_log_) {
    next_log_ = now + kLogInterval;
    for (const Finding& warning : warnings)
      parts_.log(warning.kind != kCertificateExpiring ? dht::LogLevel::error : dht::LogLevel::warning, warning.message);
  }
  const bool is_news = is_urgent || (!own.possible_loss.empty() && now < has_new_members_until_);
  if (parts_.admin.has_cluster() && (is_news || now >= next_notice_)) {
    next_notice_ = now + kNoticeInterval;
    parts_.members.ask(parts_.admin.map(), encode_message({Message::Kind::notice, own}), std::nullopt,
                       [](const auto&) {});
  }
}

}  // namespace dhtd::doctor
