// The protocol between a dht::Client and a server: its frames, and the messages that nodes do not send each other. The
// format is in libdht/doc/internals/wire_format.md.
//
// Clients have a protocol of their own. As a member without data, a program would need the cluster secret, and a round
// of the voters at each start. The protocol between nodes bypasses tokens, prefixes and limits, and the map reveals the
// scan seed. Neither HTTP nor Redis' protocol expresses all of Table, and both answer in order, so a waiting read would
// block its connection.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/transport.h>

#include "wire/data.h"

namespace dht::wire {

inline constexpr std::string_view kClientPath = "/dht/client";
inline constexpr std::string_view kClientUpgrade = "dht-client/1";
inline constexpr std::string_view kClientUpgradeResponse =
    "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: dht-client/1\r\n\r\n";

/// A server ends a waiting read after this time, and the client sends it again. A primary keeps a cancelled read until
/// its time is over, so the time must not be the client's choice.
inline constexpr std::chrono::milliseconds kLongestClientWait{10'000};

inline constexpr std::size_t kClientFrameHeaderBytes = 6;
inline constexpr std::size_t kRequestHeaderBytes = 24;

struct ClientFrameHeader {
  std::uint16_t type = 0;
  std::size_t frame_bytes = 0;  ///< of the header and the payload
};

void append_client_frame(std::string& out, Frame frame);
inline void append_client_frame(std::string& out, MessageType type, std::string_view payload) {
  append_client_frame(out, {static_cast<std::uint16_t>(type), payload});
}
/// Returns nullopt if `bytes` is shorter than a header. The payload need not be there.
std::optional<ClientFrameHeader> peek_client_frame(std::string_view bytes) noexcept;
/// Removes the first frame from `bytes`, if it is complete.
std::optional<Frame> take_client_frame(std::string_view& bytes) noexcept;

/// What a server says about itself. It serves a client only in the first two states.
enum class ServerState : std::uint8_t { ready, not_ready, no_cluster, has_left, stopping };

/// Which member is the primary of each partition.
struct Routes {
  struct Member {
    NodeId id{};
    Address address{};

    bool operator==(const Member&) const = default;
  };
  static constexpr std::uint32_t kNoPrimary = UINT32_MAX;

  std::string partitioner{};
  std::vector<Member> members{};           ///< only those that serve, in ascending order of id
  std::vector<std::uint32_t> primaries{};  ///< by partition: an index into `members`, or kNoPrimary
  /// By partition: the primary term, or zero without a backup.
  std::vector<Epoch> terms{};

  bool operator==(const Routes&) const = default;
};

Routes routes_in(const ClusterMap& map);
/// The revision that clients see. Unlike that of the map, it also grows across a forced recovery.
inline Revision routes_revision(const ClusterMap& map) noexcept {
  return std::uint64_t{map.former.size()} << 48 | map.revision;
}

/// The first request of each connection. It binds the connection to a cluster.
struct RoutesRequest {
  RequestHeader header{};  ///< `revision`: of the client's routes
  ClusterId table{};       ///< see ClusterMap::table; zero if the client accepts any cluster
};

struct RoutesReply {
  ReplyHeader header{};
  ServerState state = ServerState::ready;
  NodeId node{};
  ClusterId table{};
  std::optional<Routes> routes{};  ///< only if they are newer than the client's

  bool operator==(const RoutesReply&) const = default;
};

std::string encode(const RoutesRequest& message);
std::string encode(const RoutesReply& message);

// Both ignore further bytes, so that a later release can add fields.
std::optional<RoutesRequest> decode_routes_request(std::string_view bytes);
std::optional<RoutesReply> decode_routes_reply(std::string_view bytes);

}  // namespace dht::wire
