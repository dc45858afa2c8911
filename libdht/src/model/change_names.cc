// The names of causes and events, as the HTTP interface and the tool show them.
#include <array>
#include <cstddef>

#include <dht/changes.h>

namespace dht {

std::string_view to_string(ChangeCause cause) noexcept {
  constexpr std::array<std::string_view, 5> kNames{"client", "expiry", "eviction", "join", "listing"};
  return kNames[static_cast<std::size_t>(cause)];
}

std::string_view to_string(WatchEvent::Kind kind) noexcept {
  constexpr std::array<std::string_view, 5> kNames{"put", "erase", "synced", "progress", "reset"};
  return kNames[static_cast<std::size_t>(kind)];
}

}  // namespace dht
