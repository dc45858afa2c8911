#include "shared_keys.h"

#include <algorithm>

namespace sim::server {

SharedKeys::SharedKeys(Fleet& fleet, Observations& seen, std::uint64_t seed)
    : dice_(seed),
      writers_(add_clients(fleet, seen, 4)),
      watchers_(add_clients(fleet, seen, 2)),
      subscribers_(add_clients(fleet, seen, 2)),
      notifications_(fleet, seen, dice_.roll()),
      watches_(fleet, seen, dice_.roll()),
      pointers_(seen, dice_.roll()),
      planned_(fleet.cluster().timeline()) {}

std::vector<Client*> SharedKeys::add_clients(Fleet& fleet, Observations& seen, std::size_t count) {
  std::vector<Client*> added(count);
  for (Client*& client : added)
    client = &clients_.emplace_back(fleet, seen, Protocol::redis, dice_.roll(), std::nullopt);
  return added;
}

/// A race needs writers that send at the same time, so it takes only those without a request.
void SharedKeys::start() {
  planned_.after(dice_.any_scale(10ms, 400ms), [this] { start(); });
  for (Client* const subscriber : subscribers_)
    notifications_.subscribe(*subscriber);
  std::vector<Client*> free = writers_;
  std::erase_if(free, [](const Client* writer) { return writer->unanswered() > 0; });
  if (free.size() < 2) return;
  const std::size_t drawn = dice_.below(100);
  if (drawn < 35 && watches_.is_idle()) return watches_.begin_race(watchers_, {free.front(), free.back()});
  if (drawn >= 75 && free.size() > 2) return pointers_.begin_race(free);
  notifications_.begin_race(free);
}

bool SharedKeys::is_idle() const {
  const auto is_answered = [](const Client& client) { return client.unanswered() == 0; };
  return watches_.is_idle() && std::ranges::all_of(clients_, is_answered);
}

void SharedKeys::disconnect() { std::ranges::for_each(clients_, &Client::disconnect); }

}  // namespace sim::server
