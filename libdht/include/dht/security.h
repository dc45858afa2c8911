// PeerSecurity: which nodes may connect to a node, and whether their connections are encrypted. See
// libdht/doc/reference/security.md.
//
// Implementations of ClusterSecret and TlsContext: dht/gnutls.h, in the library dht-gnutls.
//
// Thread rule: a ClusterSecret and a TlsContext may be used from any thread, a TlsSession from one thread at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace dht {

/// The secret that all nodes of a cluster share. It may change while the node runs.
class ClusterSecret {
 public:
  virtual ~ClusterSecret() = default;
  /// Returns a proof of at most 1024 bytes that this node knows the secret. The proof is valid only for `message`.
  /// While the secret stays the same, the same message has the same proof.
  virtual std::string prove(std::string_view message) const = 0;
  virtual bool verify(std::string_view message, std::string_view proof) const = 0;
};

/// One side of a TLS connection, without the socket.
class TlsSession {
 public:
  enum class State : std::uint8_t {
    handshake,
    open,
    input_ended,  ///< the other side sends nothing more; this side may still send
    failed,
  };

  virtual ~TlsSession() = default;
  /// Takes all of these bytes from the socket, and appends the plaintext of each complete record to `plaintext`.
  virtual void decrypt(std::string_view ciphertext, std::string& plaintext) = 0;
  /// Adds to `output()`. Plaintext that comes during the handshake is sent after the handshake has succeeded.
  virtual void encrypt(std::string_view plaintext) = 0;
  /// Tells the other side that this side sends nothing more.
  virtual void end_output() = 0;
  /// The bytes that wait for the socket. Each method above may add some. The caller removes the bytes that it sends.
  virtual std::string& output() noexcept = 0;

  virtual State state() const noexcept = 0;
  /// In the state `failed`: the reason, such as "certificate has expired".
  virtual std::string failure() const = 0;
  /// After the handshake: bytes that only the two ends of this connection have (RFC 9266).
  virtual std::string channel_binding() const = 0;
};

/// Every TLS connection begins with this byte, and no other protocol of a node does.
inline constexpr char kTlsFirstByte = 0x16;

/// A node's certificate, and the authorities that the node trusts. A session may outlive its context.
class TlsContext {
 public:
  virtual ~TlsContext() = default;
  virtual std::unique_ptr<TlsSession> accept() const = 0;
  /// The handshake fails unless the other side has a valid certificate for one of these names or IP addresses.
  virtual std::unique_ptr<TlsSession> connect(std::vector<std::string> hosts) const = 0;
};

struct PeerSecurity {
  /// If this is set, both ends of each connection must prove the secret. If not, only loopback addresses may connect.
  std::shared_ptr<const ClusterSecret> secret{};
  /// True: a node without a secret lets every address connect, and so read and change all entries.
  bool insecure = false;
  /// If this is set, connections between nodes use TLS.
  std::shared_ptr<const TlsContext> tls{};
  /// True: this node also talks to nodes that have no TLS. For the time in which a cluster changes to TLS.
  bool is_tls_optional = false;
};

}  // namespace dht
