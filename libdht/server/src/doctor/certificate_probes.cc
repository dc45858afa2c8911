#include "doctor/certificate_probes.h"

#include <vector>

#include "base/numeric_host.h"
#include "doctor/member_facts.h"

namespace dhtd::doctor {
namespace {

using dht::base::is_numeric_host;

constexpr std::chrono::seconds kProbeRoundInterval{10};
constexpr int kMostProbesInTick = 16;

/// Gives `client` the reply. Returns why it refuses the certificate, or an empty text.
std::string certificate_refusal(dht::TlsSession& client, std::string_view reply) {
  std::string plaintext;
  client.decrypt(reply, plaintext);
  return client.state() == dht::TlsSession::State::failed ? client.failure() : "";
}

}  // namespace

std::unique_ptr<dht::TlsSession> PeerTls::connect(const std::string& host) const {
  std::vector<std::string> hosts{host};
  // The transport also accepts the name of a seed that resolves to the member's address.
  for (const dht::NamedAddress& seed : dht::parse_peer_list(seeds).value_or(std::vector<dht::NamedAddress>())) {
    if (is_numeric_host(host) && !is_numeric_host(seed.address.host)) hosts.push_back(seed.address.host);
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

std::string PeerTls::own_refusal(const std::string& host) const {
  const auto refusal_at = [this](const std::string& name) {
    const auto client = connect(name);
    return certificate_refusal(*client, accept(client->output()));
  };
  // A single seed name for several nodes leads to each of them.
  const auto seed = dht::parse_address(seeds);
  const bool needs_seed_name = seed && expect > 1 && !is_numeric_host(seed->host) && !is_numeric_host(host);
  const std::string reason = refusal_at(host);
  return reason.empty() && needs_seed_name ? refusal_at(seed->host) : reason;
}

void CertificateProbes::tick(const dht::ClusterMapPtr& map, dht::NodeId self, bool probes_all) {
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
    if (probes == kMostProbesInTick || due_.erase(member.id) == 0) continue;
    ++probes;
    member.id == self ? note(member.name, tls_.own_refusal(member.address.host)) : probe(map, member);
  }
}

void CertificateProbes::probe(const dht::ClusterMapPtr& map, const dht::NodeRecord& member) {
  const std::shared_ptr<dht::TlsSession> client = tls_.connect(member.address.host);
  const auto on_answers = [this, client](const std::vector<dht::base::MemberAnswer>& answers) {
    if (answers.size() != 1 || !answers.front().failure.empty()) return;
    scheduler_.post([this, client, answer = answers.front()] {
      note(answer.member, certificate_refusal(*client, decode_message(answer.body).value_or(Message()).tls_records));
    });
  };
  members_.ask(map, encode_message({.kind = Message::Kind::handshake, .tls_records = client->output()}), member.name,
               on_answers);
}

void CertificateProbes::note(const std::string& member, const std::string& refusal) {
  refusals_.erase(member);
  if (!refusal.empty()) refusals_.emplace(member, refusal);
}

}  // namespace dhtd::doctor
