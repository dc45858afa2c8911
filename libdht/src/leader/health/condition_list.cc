#include "leader/health/condition_list.h"

namespace dht::cluster {

using wire::MemberCondition;

void ConditionList::set(NodeId node, MemberCondition condition) {
  const auto found = changed_at_.find(node);
  const bool is_listed = found != changed_at_.end();
  if (condition == (is_listed ? changes_.at(found->second).condition : MemberCondition::normal)) return;
  if (is_listed) changes_.erase(found->second);
  changed_at_[node] = ++version_;
  changes_[version_] = {node, condition};
}

void ConditionList::keep_only(const ClusterMap& map) {
  if (std::erase_if(changed_at_, [&](const auto& item) { return map.find(item.first) == nullptr; }) == 0) return;
  std::erase_if(changes_, [this](const auto& item) { return !changed_at_.contains(item.second.node); });
  first_ = ++version_;
}

std::optional<wire::ConditionUpdate> ConditionList::changes_since(std::uint64_t version) const {
  if (version == version_) return std::nullopt;
  wire::ConditionUpdate update{.base = version >= first_ && version < version_ ? version : 0, .version = version_};
  for (auto change = changes_.upper_bound(update.base); change != changes_.end(); ++change) {
    const bool is_news = update.base != 0 || change->second.condition != MemberCondition::normal;
    if (is_news) update.changes.push_back(change->second);
  }
  return update;
}

void KnownConditions::apply(const wire::ConditionUpdate& update) {
  if (update.base == 0) {
    members_.clear();
  } else if (version_ < update.base || version_ >= update.version) {
    return;
  }
  version_ = update.version;
  for (const auto& [node, condition] : update.changes) {
    members_.erase(node);
    if (condition != MemberCondition::normal) members_.emplace(node, condition);
  }
}

}  // namespace dht::cluster
