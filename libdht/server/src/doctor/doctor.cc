#include "doctor/doctor.h"

#include <vector>

namespace dhtd::doctor {

void Doctor::make_report(dht::Function<void(Report)> handler) {
  ++in_flight_;
  auto on_answers = [this, handler = std::move(handler)](std::vector<dht::base::MemberAnswer> answers) mutable {
    parts_.scheduler.post([this, handler = std::move(handler), answers = std::move(answers)]() mutable {
      --in_flight_;
      handler(examine(parts_.admin.status(), answers, parts_.wall_clock()));
    });
  };
  parts_.members.ask(parts_.admin.map(), encode_message({}), std::nullopt, std::move(on_answers));
}

void Doctor::answer(const std::string& question, dht::Function<void(std::string)> reply) {
  const std::optional<Message> message = decode_message(question);
  if (!message) return reply({});
  const dht::Instant now = parts_.scheduler.now();
  if (message->kind == Message::Kind::notice) {
    parts_.scheduler.post(
        [this, id = message->facts.id, notice = Notice{message->facts.expiries, now + kNoticeLifetime}] {
          if (id != parts_.admin.id() && parts_.admin.map()->find(id) != nullptr) notices_.insert_or_assign(id, notice);
        });
    return reply({});
  }
  parts_.scheduler.post([this, unwanted_at = now + dht::base::kMemberPatience, reply = std::move(reply)]() mutable {
    if (parts_.scheduler.now() < unwanted_at) reply(encode_message({Message::Kind::answer, parts_.own_facts()}));
  });
}

void Doctor::tick(const std::string& own_name, const Expiries& own) {
  const std::chrono::sys_seconds wall_time = parts_.wall_clock();
  std::vector<Member> members{{own_name, {.expiries = own}}};
  announce(own, check_certificates(members, wall_time));

  const dht::ClusterMapPtr map = parts_.admin.map();
  std::erase_if(notices_, [&map, now = parts_.scheduler.now()](const auto& entry) {
    return now >= entry.second.valid_until || map->find(entry.first) == nullptr;
  });
  for (const auto& [id, notice] : notices_)
    members.push_back({map->find(id)->name, {.expiries = notice.expiries}});
  Findings warnings = check_certificates(members, wall_time);
  const dht::base::Lock lock(mutex_);
  certificate_warnings_ = std::move(warnings);
}

Findings Doctor::certificate_warnings() const {
  const dht::base::Lock lock(mutex_);
  return certificate_warnings_;
}

/// A change, such as a renewal, is announced at once.
void Doctor::announce(const Expiries& own, const Findings& warnings) {
  std::string messages;
  for (const Finding& warning : warnings)
    messages += warning.message;
  const bool has_changed = std::exchange(announced_, messages) != messages;
  if (!has_changed && warnings.empty()) return;
  const dht::Instant now = parts_.scheduler.now();
  if (has_changed || now >= next_log_) {
    next_log_ = now + kLogInterval;
    for (const Finding& warning : warnings)
      parts_.log(warning.kind == kCertificateExpired ? dht::LogLevel::error : dht::LogLevel::warning, warning.message);
  }
  if (parts_.admin.has_cluster() && (has_changed || now >= next_notice_)) {
    next_notice_ = now + kNoticeInterval;
    const Message notice{Message::Kind::notice, {.id = parts_.admin.id(), .expiries = own}};
    parts_.members.ask(parts_.admin.map(), encode_message(notice), std::nullopt, [](const auto&) {});
  }
}

}  // namespace dhtd::doctor
