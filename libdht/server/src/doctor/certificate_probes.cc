#include "doctor/certificate_probes.h"

#include <vector>

#include "doctor/member_facts.h"

namespace dhtd::doctor {
namespace {

constexpr std::chrono::seconds kProbeRoundInterval{10};
constexpr int kMostProbesInTick = 16;

bool is_ip_literal(std::string_view host) noexcept {
  return host.find(':') != std::string_view::npos || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace

std::unique_ptr<dht::TlsSession> PeerTls::connect(const std::string& host) const {
  std::vector<std::string> hosts{host};
  // The transport also accepts the name of a seed that resolves to the member's address.
  for (const dht::NamedAddress& seed : dht::parse_peer_list(seeds).value_or(std::vector<dht::NamedAddress>())) {
    if (is_ip_literal(host) && !is_ip_literal(seed.address.host)) hosts.push_back(seed.address.host);
  }
  return context->connect(std::move(hosts));
}

std::string PeerTls::accept(std::string_view records) const {
  if (!context) return {};
  const auto server = context->accept();
  std::string plaintext;
  server->decrypt(records, plaintext);
  return server->output();
}

std::string certificate_refusal(dht::TlsSession& client, std::string_view reply) {
  std::string plaintext;
  client.decrypt(reply, plaintext);
  return client.state() == dht::TlsSession::State::failed ? client.failure() : "";
}

void CertificateProbes::tick(const dht::ClusterMapPtr& map, bool probes_all) {
  auto earlier = std::exchange(refusals_, {});
  if (!tls_.context || map->nodes.size() < 2) return;
  const bool is_round = scheduler_.now() >= next_round_;
  if (is_round) {
    next_round_ = scheduler_.now() + kProbeRoundInterval;
    due_.insert(map->nodes[rounds_++ % map->nodes.size()].id);
  }
  int probes = 0;
  for (const dht::NodeRecord& member : map->nodes) {
    if (member.state == dht::NodeState::down) continue;
    const bool is_refused = refusals_.insert(earlier.extract(member.name)).inserted;
    if (probes_all || (is_round && is_refused)) due_.insert(member.id);
    if (due_.contains(member.id) && ++probes <= kMostProbesInTick) probe(map, member);
  }
}

void CertificateProbes::probe(const dht::ClusterMapPtr& map, const dht::NodeRecord& member) {
  due_.erase(member.id);
  const std::shared_ptr<dht::TlsSession> client = tls_.connect(member.address.host);
  const auto on_answers = [this, client](const std::vector<dht::base::MemberAnswer>& answers) {
    if (answers.size() != 1 || !answers.front().failure.empty()) return;
    scheduler_.post([this, client, answer = answers.front()] {
      const std::string reason =
          certificate_refusal(*client, decode_message(answer.body).value_or(Message()).tls_records);
      refusals_.erase(answer.member);
      if (!reason.empty()) refusals_.emplace(answer.member, reason);
    });
  };
  members_.ask(map, encode_message({.kind = Message::Kind::handshake, .tls_records = client->output()}), member.name,
               on_answers);
}

}  // namespace dhtd::doctor
