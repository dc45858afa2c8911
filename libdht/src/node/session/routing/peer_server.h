// PeerServer: runs, parks or refuses the requests that other nodes forward to this one.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "node/session/routing/primary.h"

namespace dht::node {

class PeerServer {
 public:
  PeerServer(const Primary::Parts& primaries, Transport& transport, Membership& membership,
             RequestMemory& request_memory)
      : parts_(primaries), transport_(transport), membership_(membership), request_memory_(request_memory) {}

  /// Returns false, and does nothing, if the request is malformed. The last two are set if it was parked before.
  bool on_request(const LinkInfo& from, Frame frame, RequestMemory::Reservation memory = {},
                  std::optional<Parked::Wait> parked = {});
  /// Refuses a request of a member of a cluster that this node has left.
  void refuse(const LinkInfo& from, Frame frame);
  /// Refuses the parked requests whose deadline is near. Called regularly.
  void expire_parked_requests(Instant now);
  bool has_parked_requests() const noexcept { return has_parked_requests_; }

 private:
  template <typename Kind>
  bool serve(const LinkInfo& from, Frame frame, RequestMemory::Reservation& memory, std::optional<Parked::Wait> parked);
  void park(PartitionSlot& slot, const LinkInfo& from, Frame frame, std::uint32_t deadline_ms,
            RequestMemory::Reservation memory, Parked::Wait wait);
  void send_refusal(LinkId link, std::uint16_t type, const wire::ReplyHeader& header);
  /// True if the join of the sender has ended: the map does not list it as joining.
  bool has_join_ended(const LinkInfo& from, Revision asker) const;

  const Primary::Parts& parts_;
  PartitionTable& table_ = parts_.table;
  Transport& transport_;
  Membership& membership_;
  RequestMemory& request_memory_;
  std::atomic<bool> has_parked_requests_ = false;
};

}  // namespace dht::node
