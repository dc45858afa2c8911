// CertificateProbes: finds the members to which this node could not open a TLS connection any more.
//
// Open connections outlive a change of the certificates, and would hide a wrong one until the next restart. So a probe
// sends the first flight of a new handshake as a query, and the answer has the member's present certificate.
//
// Thread rule: the scheduler.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include <dht/scheduler.h>
#include <dht/security.h>

#include "base/member_answer.h"

namespace dhtd::doctor {

struct PeerTls {
  std::shared_ptr<const dht::TlsContext> context{};  ///< null without TLS
  std::string seeds{};                               ///< the list of --join
  std::uint32_t expect = 0;

  /// Begins a handshake as with the member at `host`.
  std::unique_ptr<dht::TlsSession> connect(const std::string& host) const;
  /// Returns this node's reply to the first flight of a handshake.
  std::string accept(std::string_view records) const;
  /// Why a member with this node's authorities would refuse it at `host`, or an empty text.
  std::string own_refusal(const std::string& host) const;
};

class CertificateProbes {
 public:
  CertificateProbes(const PeerTls& tls, dht::base::MemberCalls& members, dht::Scheduler& scheduler)
      : tls_(tls), members_(members), scheduler_(scheduler) {}

  void probe_soon(dht::NodeId member) { due_.insert(member); }
  /// Also probes one member after the other, slowly, because the notice of a change can be lost.
  void tick(const dht::ClusterMapPtr& map, dht::NodeId self, bool probes_all);
  /// The reasons, by name of the member.
  const std::map<std::string, std::string>& refusals() const noexcept { return refusals_; }

 private:
  void probe(const dht::ClusterMapPtr& map, const dht::NodeRecord& member);
  void note(const std::string& member, const std::string& refusal);

  const PeerTls& tls_;
  dht::base::MemberCalls& members_;
  dht::Scheduler& scheduler_;
  std::set<dht::NodeId> due_;
  std::map<std::string, std::string> refusals_;
  std::size_t rounds_ = 0;
  dht::Instant next_round_{};
};

}  // namespace dhtd::doctor
