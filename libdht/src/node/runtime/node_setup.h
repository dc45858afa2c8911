// Functions that check a node's options, and turn them into the options of its membership.
//
// Thread rule: plain functions. They throw std::invalid_argument for an impossible option.
#pragma once

#include <optional>

#include <dht/node.h>

#include "membership/member/local_member.h"
#include "membership/store/membership_store.h"

namespace dht::node {

/// Returns the checked options, with the node's name.
NodeOptions completed(NodeOptions options, const Address& address, const Partitioner& partitioner,
                      const Storage& storage);

/// Returns what this node stored before its restart, or nullopt if the node is new. Throws if `options` conflict with
/// the stored settings.
std::optional<cluster::StoredMembership> recall(Storage& storage, const NodeOptions& options,
                                                const Partitioner& partitioner);

cluster::MemberOptions member_options(const NodeOptions& options, NodeId id, const Address& address, Storage& storage,
                                      const Partitioner& partitioner,
                                      const std::optional<cluster::StoredMembership>& past);

}  // namespace dht::node
