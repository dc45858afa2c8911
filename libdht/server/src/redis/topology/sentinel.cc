#include "redis/topology/sentinel.h"

#include <utility>

#include <fmt/format.h>

#include "access/account_broker.h"
#include "pubsub/broker.h"
#include "redis/topology/slot_map.h"

namespace dhtd::redis {
namespace {

// Limits for a client that invents names.
constexpr std::size_t kMostAnnouncedNames = 64;
constexpr std::size_t kLongestAnnouncedName = 256;

bool is_in_state(const dht::NodeRecord* node, dht::NodeState state) noexcept {
  return node != nullptr && node->state == state;
}

}  // namespace

void add_announced_name(AnnouncedNames& names, std::string_view name, std::size_t listed) {
  // Blanks separate the parts of an announcement.
  if (name.size() > kLongestAnnouncedName || name.contains(' ')) return;
  if (names.size() < listed + kMostAnnouncedNames) names.emplace(name);
}

std::string switch_announcement(std::string_view name, const dht::Address& from, const dht::Address& to) {
  return fmt::format("{} {} {} {} {}", name, from.host, from.port, to.host, to.port);
}

Sentinel::Sentinel(const ClusterAdmin& admin, dht::Table& table, std::vector<std::string> names)
    : admin_(admin),
      table_(table),
      listed_names_(names.empty() ? std::vector<std::string>{"mymaster"} : std::move(names)),
      announced_names_(listed_names_.begin(), listed_names_.end()) {}

std::optional<dht::NodeRecord> Sentinel::master() const {
  const dht::ClusterMapPtr map = admin_.map();
  const dht::NodeRecord* const self = map->find(admin_.id());
  if (self == nullptr || admin_.has_left()) return std::nullopt;
  if (!is_stopping_ && admin_.is_ready()) return *self;
  if (!is_stopping_ && self->state != dht::NodeState::leaving) return std::nullopt;
  // Without a lease of its own this node sees none of another member.
  std::vector<const dht::NodeRecord*> ready;
  for (const auto status = admin_.recent_status(); const dht::MemberStatus& member : status->members) {
    const dht::NodeRecord* const node = map->find(member.id);
    if (member.lease && node != self && is_in_state(node, dht::NodeState::active)) ready.push_back(node);
  }
  return ready.empty() ? std::nullopt : std::optional(*ready[self->id.value % ready.size()]);
}

std::vector<dht::NodeRecord> Sentinel::other_members() const {
  std::vector<dht::NodeRecord> members;
  for (const dht::ClusterMapPtr map = admin_.map(); const dht::NodeRecord& node : map->nodes) {
    if (node.id != admin_.id() && node.state == dht::NodeState::active) members.push_back(node);
  }
  return members;
}

void Sentinel::note_name(std::string_view name) {
  const std::lock_guard lock(mutex_);
  add_announced_name(announced_names_, name, listed_names_.size());
}

void Sentinel::announce_stop() {
  is_stopping_ = true;
  announce_own_end();
}

void Sentinel::announce_own_end() {
  const dht::ClusterMapPtr map = admin_.map();
  const dht::NodeRecord* const self = map->find(admin_.id());
  const std::optional<dht::NodeRecord> successor = has_announced_own_end_ ? std::nullopt : master();
  if (self != nullptr && successor && !has_announced_own_end_.exchange(true)) announce(*self, *successor);
}

void Sentinel::watch_members() {
  const dht::ClusterMapPtr map = admin_.map();
  const dht::ClusterMapPtr before = std::exchange(watched_map_, map);
  const dht::NodeRecord* const self = map->find(admin_.id());
  if (self == nullptr) return;
  if (is_stopping_ || self->state == dht::NodeState::leaving) return announce_own_end();
  has_announced_own_end_ = false;
  if (!before || before == map || before->cluster != map->cluster || map->leader != self->id) return;
  for (const dht::NodeRecord& was : before->nodes) {
    const dht::NodeRecord* const node = map->find(was.id);
    if (was.state == dht::NodeState::active && (node == nullptr || node->state == dht::NodeState::down))
      announce(was, *self);
  }
}

/// Publishes only if a client has subscribed to the channel by its name, because the message would surprise a program
/// that has only a pattern.
void Sentinel::announce(const dht::NodeRecord& from, const dht::NodeRecord& to) {
  const dht::Address before = redis_address_of(from);
  const dht::Address after = redis_address_of(to);
  std::vector<std::string> texts;
  for (const std::lock_guard lock(mutex_); const std::string& name : announced_names_)
    texts.push_back(switch_announcement(name, before, after));
  const std::string channel(access::kSentinelChannel);
  const auto broker = dht::pubsub::broker_of(table_);
  const std::chrono::milliseconds deadline = admin_.deadline();
  broker->count({.names = {channel}}, deadline,
                [broker, channel, deadline, texts = std::move(texts)](std::error_code error,
                                                                      const dht::pubsub::SubscriberCounts& counts) {
                  if (error || counts.empty()) return;
                  for (const std::string& text : texts)
                    broker->publish({.channel = channel, .payload = text}, deadline,
                                    [](std::error_code, std::uint64_t) {});
                });
}

}  // namespace dhtd::redis
