#include "wire/handshake.h"

#include <algorithm>

#include "base/assert.h"
#include "codec/fixed.h"

namespace dht::wire {

std::string_view to_string(HandshakeResult verdict) noexcept {
  switch (verdict) {
    case HandshakeResult::accepted:
      return "accepted";
    case HandshakeResult::wrong_version:
      return "the two nodes use different versions of the protocol. Upgrade the older node";
    case HandshakeResult::wrong_cluster:
      return "the node at this address is not a member of that cluster";
    case HandshakeResult::wrong_node:
      return "another node is at this address";
    case HandshakeResult::needs_tls:
      return "the accepting node requires TLS, and the connecting node has none";
    case HandshakeResult::needs_secret:
      return "the accepting node has a cluster secret, and the connecting node has none";
    case HandshakeResult::has_no_secret:
      return "the connecting node has a cluster secret, and the accepting node has none";
    case HandshakeResult::only_loopback:
      return "a node without a cluster secret takes only connections over loopback. Give all nodes the same secret "
             "(dhtd: --cluster-secret-file), or let everybody connect (dhtd: --insecure)";
  }
  return "the reason is unknown to this version";
}

std::string encode(const Hello& hello) {
  DHT_ASSERT(hello.opener.address.host.size() <= kMaxHandshakePayload / 2);
  return encode_fixed([&](auto& out) {
    out.put(hello.version);
    out.put(hello.min_version);
    out.put(hello.lane);
    out.put(hello.opener.node.value);
    out.put(hello.opener.cluster.value);
    out.put(hello.wanted_cluster.value);
    out.put(hello.wanted_node.value);
    out.put(hello.opener.address.port);
    out.put_bytes(hello.opener.address.host);
    out.put(hello.nonce);
  });
}

std::optional<Hello> decode_hello(std::string_view payload) {
  FixedReader reader(payload);
  Hello hello;
  hello.version = reader.get<std::uint16_t>();
  hello.min_version = reader.get<std::uint16_t>();
  hello.lane = reader.get_enum(Lane::replication);
  hello.opener.node.value = reader.get<std::uint64_t>();
  hello.opener.cluster.value = reader.get<std::uint64_t>();
  hello.wanted_cluster.value = reader.get<std::uint64_t>();
  hello.wanted_node.value = reader.get<std::uint64_t>();
  hello.opener.address.port = reader.get<std::uint16_t>();
  hello.opener.address.host = reader.get_bytes();
  hello.nonce = reader.get<std::uint64_t>();
  if (!reader.ok() || !hello.opener.node || hello.min_version > hello.version) return std::nullopt;
  return hello;
}

std::string encode(const HelloReply& reply) {
  return encode_fixed([&](auto& out) {
    out.put(reply.version);
    out.put(reply.verdict);
    out.put(reply.node.value);
    out.put(reply.cluster.value);
    out.put(reply.nonce);
  });
}

std::string encode_confirm(std::uint64_t nonce) {
  return encode_fixed([nonce](auto& out) { out.put(nonce); });
}

std::optional<std::uint64_t> decode_confirm(std::string_view payload) {
  FixedReader reader(payload);
  const auto nonce = reader.get<std::uint64_t>();
  if (!reader.ok()) return std::nullopt;
  return nonce;
}

std::optional<HelloReply> decode_hello_reply(std::string_view payload) {
  FixedReader reader(payload);
  HelloReply reply;
  reply.version = reader.get<std::uint16_t>();
  // A later version may send an unknown verdict. Every verdict except `accepted` is a refusal.
  reply.verdict = static_cast<HandshakeResult>(reader.get<std::uint8_t>());
  reply.node.value = reader.get<std::uint64_t>();
  reply.cluster.value = reader.get<std::uint64_t>();
  reply.nonce = reader.get<std::uint64_t>();
  if (!reader.ok()) return std::nullopt;
  return reply;
}

HelloReply answer(const Hello& hello, const LocalIdentity& self, std::uint16_t least_version) {
  HelloReply reply{.node = self.node, .cluster = self.cluster};
  const std::uint16_t newest = std::min(hello.version, kProtocolVersion);
  if (newest < hello.min_version || newest < least_version) {
    reply.verdict = HandshakeResult::wrong_version;
  } else if (hello.wanted_node && hello.wanted_node != self.node) {
    reply.verdict = HandshakeResult::wrong_node;
  } else if (hello.wanted_cluster && hello.wanted_cluster != self.cluster) {
    reply.verdict = HandshakeResult::wrong_cluster;
  } else {
    reply.version = newest;
  }
  return reply;
}

std::string message_to_prove(Side prover, const Transcript& transcript) {
  return encode_fixed([&](auto& out) {
    out.put_bytes(prover == Side::opener ? "dht opener" : "dht acceptor");
    out.put_bytes(transcript.hello);
    out.put_bytes(transcript.hello_reply);
    out.put_bytes(transcript.channel_binding);
  });
}

PrefixMatch compare_prefix(std::string_view bytes, std::string_view expected) noexcept {
  const std::size_t common = std::min(bytes.size(), expected.size());
  if (bytes.substr(0, common) != expected.substr(0, common)) return PrefixMatch::differs;
  return common == expected.size() ? PrefixMatch::matches : PrefixMatch::incomplete;
}

}  // namespace dht::wire
