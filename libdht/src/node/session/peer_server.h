// PeerServer: runs, parks or refuses the requests that other nodes forward to this one.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include "node/session/copy_origins.h"
#include "node/session/primary.h"

namespace dht::node {

class PeerServer {
 public:
  PeerServer(PartitionTable& table, CopyOrigins& origins) : table_(table), parts_(table.parts()), origins_(origins) {}

  void on_request(const LinkInfo& from, Frame frame);
  /// Refuses a request of a member of a cluster that this node has left.
  void refuse(const LinkInfo& from, Frame frame);
  void rerun(Parked::Request request);
  /// Refuses the parked requests whose deadline is near. Called regularly.
  void expire_parked_requests(Instant now);
  bool has_parked_requests() const noexcept { return has_parked_requests_; }

 private:
  /// `memory` is not empty if the request was parked before.
  void serve(const LinkInfo& from, std::uint16_t type, std::string_view payload, const wire::RequestHeader& header,
             RequestMemory::Reservation memory = {});
  /// If the message is malformed, does nothing and returns false.
  bool run(Primary& primary, LinkId link, std::uint16_t type, std::string_view payload);
  /// Returns false if there is no memory for the request.
  bool park(PartitionSlot& slot, const LinkInfo& from, std::uint16_t type, std::string_view payload,
            std::uint32_t deadline_ms, RequestMemory::Reservation memory);
  /// True if the request is a batch of a join that has ended: the map does not list the sender as joining.
  bool is_late_merge(const LinkInfo& from, std::uint16_t type, Revision asker) const;

  PartitionTable& table_;
  const SessionParts& parts_;
  CopyOrigins& origins_;
  std::atomic<bool> has_parked_requests_ = false;
};

}  // namespace dht::node
