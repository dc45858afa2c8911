// MemberIdentity: the parts that bind a member to one process, even if its data directory was copied or restored.
// local_member.cc wires them.
//
// Thread rule: the membership's strand.
#pragma once

#include "membership/member/confinement.h"
#include "membership/member/peer_filter.h"
#include "membership/store/restart_record.h"
#include "membership/store/rollback_detector.h"

namespace dht::cluster {

struct MemberIdentity {
  /// `member` is still under construction, so the parts may use only its MemberContext here.
  explicit MemberIdentity(LocalMember& member);
  /// Stores what a start at a new address has changed. Call it before the node makes a claim or takes a map.
  void start(const LocalMember& member);

  RollbackDetector rollbacks;
  RestartRecord restart_record;
  Confinement confinement;
  PeerFilter filter;
};

}  // namespace dht::cluster
