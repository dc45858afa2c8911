#include "redis/topology/sentinel_gossip.h"

#include <utility>

#include "codec/tagged.h"

namespace dhtd::redis {
namespace {

/// An operator's question begins with the tag 1, and a question about scripts with 16.
namespace gossip_tag {
enum : std::uint8_t { cluster = 64, sender, revision, term, member, has_ended, is_candidate, is_in_sync, name };
}  // namespace gossip_tag

constexpr std::size_t kMostGossipedNames = 1024;

}  // namespace

bool is_sentinel_gossip(std::string_view bytes) noexcept { return bytes.starts_with(char{gossip_tag::cluster}); }

std::string encode_gossip(const SentinelGossip& gossip) {
  dht::wire::TaggedWriter out;
  out.put_id(gossip_tag::cluster, gossip.cluster);
  out.put_id(gossip_tag::sender, gossip.sender);
  out.put_u64(gossip_tag::revision, gossip.choice.revision);
  out.put_u64(gossip_tag::term, gossip.choice.term);
  out.put_id(gossip_tag::member, gossip.choice.member);
  out.put_bool(gossip_tag::has_ended, gossip.choice.has_ended);
  out.put_bool(gossip_tag::is_candidate, gossip.is_candidate);
  out.put_bool(gossip_tag::is_in_sync, gossip.is_in_sync);
  for (const std::string& name : gossip.names)
    out.put_bytes(gossip_tag::name, name);
  return std::move(out).take();
}

std::optional<SentinelGossip> decode_gossip(std::string_view bytes) {
  if (!is_sentinel_gossip(bytes)) return std::nullopt;
  SentinelGossip gossip;
  dht::wire::TaggedReader in(bytes);
  while (in.next()) {
    if (in.tag() == gossip_tag::cluster) gossip.cluster = in.id<dht::ClusterId>();
    if (in.tag() == gossip_tag::sender) gossip.sender = in.id<dht::NodeId>();
    if (in.tag() == gossip_tag::revision) gossip.choice.revision = in.u64();
    if (in.tag() == gossip_tag::term) gossip.choice.term = in.u64();
    if (in.tag() == gossip_tag::member) gossip.choice.member = in.id<dht::NodeId>();
    if (in.tag() == gossip_tag::has_ended) gossip.choice.has_ended = in.boolean();
    if (in.tag() == gossip_tag::is_candidate) gossip.is_candidate = in.boolean();
    if (in.tag() == gossip_tag::is_in_sync) gossip.is_in_sync = in.boolean();
    if (in.tag() == gossip_tag::name && gossip.names.size() < kMostGossipedNames) gossip.names.push_back(in.string());
  }
  return in.ok() ? std::optional(std::move(gossip)) : std::nullopt;
}

}  // namespace dhtd::redis
