// The handshake of a peer connection. The opener tells its identity, and the node that it wants to reach (Hello). The
// acceptor accepts or refuses (HelloReply). The opener repeats the acceptor's random number (Confirm). Each message is
// one frame, after the fixed bytes of dht/peer_protocol.h. The format is in libdht/doc/internals/wire_format.md.
//
// With a cluster secret the opener then sends a Proof. The acceptor sends its own Proof only if the opener's is valid.
// So an attacker who connects gets no data for guessing the secret.
//
// Thread rule: pure functions and plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/cluster_map.h>
#include <dht/transport.h>
#include <dht/types.h>

#include "wire/frame.h"

namespace dht::wire {

/// The newest version of the wire format, and the oldest that a node speaks: that of release 0.8.0.
inline constexpr std::uint16_t kProtocolVersion = kNewestProtocol;
inline constexpr std::uint16_t kMinProtocolVersion = kTransactionsProtocol;

inline constexpr std::uint16_t kHelloType = kFirstTransportType + 1;
inline constexpr std::uint16_t kHelloReplyType = kFirstTransportType + 2;
inline constexpr std::uint16_t kConfirmType = 0xFF03;
/// The payload comes from ClusterSecret::prove. An empty payload from the acceptor is a refusal.
inline constexpr std::uint16_t kProofType = 0xFF04;

/// The largest payload of a handshake message. It has room for fields of later versions.
inline constexpr std::size_t kMaxHandshakePayload = 4096;

struct Hello {
  std::uint16_t version = kProtocolVersion;
  std::uint16_t min_version = kMinProtocolVersion;
  LocalIdentity opener{};
  ClusterId wanted_cluster{};  ///< zero for any cluster: the opener is then a guest
  NodeId wanted_node{};        ///< zero for any node
  Lane lane = Lane::control;
  std::uint64_t nonce = 0;  ///< a random number for this connection; zero if the opener has no cluster secret
};

enum class HandshakeResult : std::uint8_t {
  accepted,
  wrong_version,
  wrong_cluster,
  wrong_node,
  needs_tls,
  needs_secret,
  has_no_secret,
  only_loopback
};

/// True if the acceptor refuses because of its PeerSecurity.
constexpr bool denies_access(HandshakeResult verdict) noexcept {
  return verdict >= HandshakeResult::needs_tls && verdict <= HandshakeResult::only_loopback;
}
/// Returns the reason for a refusal, as a clause that can follow "refused: ".
std::string_view to_string(HandshakeResult verdict) noexcept;

struct HelloReply {
  /// If accepted: the version that both sides use from now on. If refused: the newest version that the acceptor knows.
  std::uint16_t version = kProtocolVersion;
  HandshakeResult verdict = HandshakeResult::accepted;
  NodeId node{};
  ClusterId cluster{};
  /// A random number for this connection. The opener must repeat it before its first frame. So a replay of the bytes of
  /// another connection delivers no frame and replaces no living connection.
  std::uint64_t nonce = 0;
};

std::string encode(const Hello& hello);
std::string encode(const HelloReply& reply);
std::string encode_confirm(std::uint64_t nonce);
/// Returns nullopt if the message is incomplete or invalid. Skips bytes after the last known field.
std::optional<Hello> decode_hello(std::string_view payload);
std::optional<HelloReply> decode_hello_reply(std::string_view payload);
std::optional<std::uint64_t> decode_confirm(std::string_view payload);

/// Returns the answer of the acceptor `self` to `hello`. The answer names the newest version that both sides know,
/// which must be at least `least_version`.
HelloReply answer(const Hello& hello, const LocalIdentity& self, std::uint16_t least_version = kMinProtocolVersion);

enum class Side : std::uint8_t { opener, acceptor };

/// What both sides know of their connection.
struct Transcript {
  std::string_view hello;  ///< the payload as it was sent
  std::string_view hello_reply;
  std::string_view channel_binding;  ///< empty without TLS
};

/// Returns the message for which `prover` sends a Proof.
std::string message_to_prove(Side prover, const Transcript& transcript);

/// Tells whether the received bytes begin with the expected bytes.
enum class PrefixMatch : std::uint8_t { matches, incomplete, differs };
PrefixMatch compare_prefix(std::string_view bytes, std::string_view expected) noexcept;

}  // namespace dht::wire
