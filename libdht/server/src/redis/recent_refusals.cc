#include "redis/recent_refusals.h"

#include <utility>

namespace dhtd::redis {

void RecentRefusals::note_script() {
  const dht::base::Lock lock(mutex_);
  has_new_script_ = true;
}

void RecentRefusals::note_command(const std::string& name) {
  const dht::base::Lock lock(mutex_);
  new_commands_.insert(name);
}

void RecentRefusals::note_other_command() {
  const dht::base::Lock lock(mutex_);
  ++others_;
}

RefusedCalls RecentRefusals::collect(dht::Instant now) {
  const dht::Instant until = now + RefusedCalls::kPeriod;
  const dht::base::Lock lock(mutex_);
  if (std::exchange(has_new_script_, false)) scripts_until_ = until;
  for (const std::string& name : std::exchange(new_commands_, {}))
    commands_until_[name] = until;
  if (others_ > 0 && !others_counted_until_) others_counted_until_ = until;
  if (others_ >= kLeastOthers) others_until_ = until;
  if (others_ >= kLeastOthers || now >= others_counted_until_.value_or(until)) {
    others_ = 0;
    others_counted_until_.reset();
  }

  RefusedCalls calls{.has_scripts = now < scripts_until_, .has_other_commands = now < others_until_};
  for (const auto& [name, end] : commands_until_) {
    if (now >= end) continue;
    if (calls.commands.size() < RefusedCalls::kMostNames) {
      calls.commands.insert(name);
    } else {
      calls.has_other_commands = true;
    }
  }
  return calls;
}

}  // namespace dhtd::redis
