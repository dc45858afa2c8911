// SecretProof: the proofs of the cluster secret on one connection, in both directions.
//
// Both proofs cover Hello and HelloReply, which contain both random numbers, both nodes and the cluster. The proofs
// also cover the direction and the TLS session. So a proof is of no use on another connection, or to the other side.
//
// A node sends a new proof when its secret changes. So a connection outlives a change of the secret only if both nodes
// know the new secret.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <dht/security.h>

#include "wire/handshake.h"

namespace dht::net {

class SecretProof {
 public:
  /// `secret` must outlive this object.
  SecretProof(const ClusterSecret& secret, wire::Side self, const wire::Transcript& transcript)
      : secret_(secret),
        own_message_(wire::message_to_prove(self, transcript)),
        peer_message_(wire::message_to_prove(self == wire::Side::opener ? wire::Side::acceptor : wire::Side::opener,
                                             transcript)) {}

  /// Returns this node's proof, or nullopt if the proof has not changed since the last call.
  std::optional<std::string> own_proof_if_changed() {
    std::string proof = secret_.prove(own_message_);
    if (proof == own_proof_) return std::nullopt;
    return own_proof_ = std::move(proof);
  }
  void set_peer_proof(std::string_view proof) { peer_proof_ = proof.substr(0, wire::kMaxHandshakePayload); }
  bool is_peer_proven() const { return secret_.verify(peer_message_, peer_proof_); }

 private:
  const ClusterSecret& secret_;
  const std::string own_message_;
  const std::string peer_message_;
  std::optional<std::string> own_proof_;
  std::string peer_proof_;
};

}  // namespace dht::net
