#include "membership/static/list_check.h"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "wire/control.h"
#include "wire/message_type.h"

namespace dht::cluster {
namespace {

/// After this time without news, the peer has stopped, or runs a release that tells no list.
constexpr Duration kListConflictTimeout = std::chrono::seconds(10);
constexpr std::size_t kMostListConflicts = 4096;

/// Of two nodes with different lists, only one with a higher rank may serve.
int list_rank(const wire::StaticList& list) {
  if (list.has_entries) return 2;
  return list.has_served ? 1 : 0;
}

}  // namespace

ListCheck::ListCheck(const Parts& parts) : parts_(parts), map_(parts.membership.map()) {
  for (const NodeRecord& node : map_->nodes) {
    if (node.id != parts_.self) awaited_.insert(node.id);
  }
  update_fence();
}

void ListCheck::set_own_map(const ClusterMap& map) {
  own_.digest = wire::list_digest(map);
  own_.is_raised = map.has_cross_partition_transactions();
}

std::optional<wire::StaticList> ListCheck::own_list() const {
  return parts_.membership.map()->revision == map_->revision ? std::optional(own_) : std::nullopt;
}

void ListCheck::ask_peers() {
  if (std::exchange(has_asked_, true)) awaited_.clear();
  wire::Call call{
      .node = {.id = parts_.self}, .from = map_->cluster, .hello = {.wants_no_map = true, .static_list = own_list()}};
  for (const NodeRecord& node : map_->nodes) {
    if (node.id == parts_.self) continue;
    call.id = node.id.value;
    const std::string payload = wire::encode(call);
    // As a guest, because the node at this address may have another id in its own list.
    const SendResult sent = parts_.transport.send({.address = node.address}, Lane::control,
                                                  {static_cast<std::uint16_t>(wire::MessageType::call), payload});
    if (sent.error) stop_awaiting(node.id);
  }
  std::erase_if(conflicts_, [this](const auto& item) { return has_expired(item.first, item.second); });
  update_fence();
}

void ListCheck::on_call(LinkId link, std::string_view payload) {
  const auto call = wire::decode_call(payload);
  if (!call || call->kind != wire::CallKind::hello || !call->from) return;
  wire::Answer answer{.id = call->id};
  if (call->from == map_->cluster) {
    compare(call->node.id, call->hello.static_list);
    answer.hello.who = parts_.self;
    answer.hello.static_list = own_list();
  }
  // After an error the peer asks again.
  static_cast<void>(
      parts_.transport.reply(link, {static_cast<std::uint16_t>(wire::MessageType::answer), wire::encode(answer)}));
}

void ListCheck::on_answer(std::string_view payload) {
  const auto answer = wire::decode_answer(payload);
  if (!answer) return;
  compare(answer->hello.who, answer->hello.static_list);
  stop_awaiting(NodeId{answer->id});
}

void ListCheck::on_broken(const Peer& peer, std::error_code reason) {
  if (reason == Errc::outcome_unknown) return;  // the peer may still run, and the next call finds that out
  for (const NodeRecord& node : map_->nodes) {
    if (node.address == peer.address) stop_awaiting(node.id);
  }
}

void ListCheck::stop_awaiting(NodeId peer) {
  if (awaited_.erase(peer) != 0) update_fence();
}

bool ListCheck::has_expired(NodeId peer, const Conflict& conflict) const {
  // A listed peer may go on serving behind a broken link, or return with its entries.
  const bool is_listed = peer != parts_.self && map_->find(peer) != nullptr;
  if (is_listed && (conflict.list.has_entries || list_rank(conflict.list) > list_rank(own_))) return false;
  return conflict.renewed < parts_.strand.now() - kListConflictTimeout;
}

void ListCheck::compare(NodeId peer, const std::optional<wire::StaticList>& list) {
  if (!list || !own_list() || (list->digest == own_.digest && peer != parts_.self)) {
    if (conflicts_.erase(peer) != 0) update_fence();
    return;
  }
  const bool is_new = !conflicts_.contains(peer);
  if (is_new && conflicts_.size() >= kMostListConflicts) return;
  conflicts_[peer] = {.list = *list, .renewed = parts_.strand.now()};
  if (!is_new) return;
  update_fence();
  if (parts_.log) parts_.log(LogLevel::error, describe_conflict(peer));
}

void ListCheck::update_fence() {
  std::set<Address> addresses;
  for (const NodeRecord& node : map_->nodes) {
    if (conflicts_.contains(node.id) || awaited_.contains(node.id)) addresses.insert(node.address);
  }
  parts_.data_lanes.set_fenced(std::move(addresses));
}

std::string ListCheck::describe_conflict(NodeId peer) const {
  const NodeRecord* const listed = map_->find(peer);
  const std::string name = listed != nullptr ? listed->name : to_string(peer);
  if (peer == parts_.self) {
    return fmt::format(
        "Two nodes of the static membership have the id or the address of {}, so they refuse each other. All entries "
        "are kept. Give all nodes the same list, and each node its own NodeOptions::id.",
        name);
  }
  // An unlisted peer has another list, whatever its version is.
  if (conflicts_.at(peer).list.is_raised != own_.is_raised && listed != nullptr) {
    return fmt::format(
        "Of this node and node {0}, only {1} has protocol version {2}, so the two nodes refuse each other. All entries "
        "are kept. Give all nodes this release, the same list, and the same version: see "
        "make_static_membership_with_protocol. A node that has served with version {2} keeps it.",
        name, own_.is_raised ? "this node" : name, kTransactionsProtocol);
  }
  return fmt::format(
      "The static membership of node {} has other node ids, partitions or another partitioner, so the "
      "two nodes refuse each other. All entries are kept. Give make_static_membership the same "
      "arguments on all nodes. If that node stays stopped, restart this one.",
      name);
}

std::string ListCheck::outage() const {
  for (const auto& [peer, conflict] : conflicts_) {
    // A new process with a wrong list must not stop a running cluster.
    if (list_rank(conflict.list) >= list_rank(own_)) return describe_conflict(peer);
  }
  return awaited_.empty() ? "" : "The node is comparing its static membership with those of its peers.";
}

}  // namespace dht::cluster
