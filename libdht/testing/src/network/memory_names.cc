// How a MemorySwitch looks up names.
#include <cstdint>
#include <map>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/error.h>

#include "memory_switch.h"
#include "memory_transport.h"

namespace dht::testing {
namespace {

void answer_look_up(Transport::ResolveHandler& handler, std::vector<Address> addresses) {
  const std::error_code error = addresses.empty() ? make_error_code(Errc::unreachable) : std::error_code{};
  handler(error, std::move(addresses));
}

}  // namespace

std::vector<Address> MemorySwitch::resolve(const Address& machine, const Address& name) {
  const auto found = names_.find(name);
  if (found == names_.end()) return {name};
  CachedName& cached = cached_names_[{machine, name}];
  if (scheduler_.now() >= cached.until) cached = {found->second, scheduler_.now() + name_cache_time_};
  return cached.addresses;
}

Duration MemorySwitch::look_up_time(const Address& name) const {
  const auto found = slow_names_.find(name);
  return found == slow_names_.end() ? Duration::zero() : found->second;
}

void MemorySwitch::look_up(MemoryTransport& from, const Address& name, Transport::ResolveHandler handler) {
  const Duration time = look_up_time(name);
  if (time == Duration::zero()) return answer_look_up(handler, resolve(from.address(), name));
  const std::uint64_t id = ++last_look_up_;
  LookUp& pending = look_ups_[id];
  pending = {.transport = &from, .name = name, .handler = std::move(handler), .hangs = time == kForever};
  if (!pending.hangs) pending.timer = scheduler_.call_later(time, [this, id] { finish_look_up(id); });
}

void MemorySwitch::finish_look_up(std::uint64_t id) {
  LookUp& pending = look_ups_.at(id);
  pending.timer.reset();
  if (pending.transport->is_paused()) return;
  const auto finished = look_ups_.extract(id);
  LookUp& done = finished.mapped();
  answer_look_up(done.handler, resolve(done.transport->address(), done.name));
}

void MemorySwitch::retry_look_ups() {
  for (auto& [id, pending] : look_ups_) {
    if (pending.hangs || pending.timer) continue;
    pending.timer = scheduler_.call_later(Duration::zero(), [this, number = id] { finish_look_up(number); });
  }
}

void MemorySwitch::drop_look_ups(const MemoryTransport& transport) {
  std::erase_if(look_ups_, [&transport](const auto& item) { return item.second.transport == &transport; });
}

void MemorySwitch::heal_names() {
  slow_names_.clear();
  for (auto& [id, pending] : look_ups_)
    pending.hangs = false;
  retry_look_ups();
}

}  // namespace dht::testing
