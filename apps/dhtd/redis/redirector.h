// Redirector: decides when a cluster client gets MOVED. Every node can pass every command on, so MOVED is only a hint
// that the client's table of slots is old. A connection gets one hint a second at most.
//
// The client sends a redirected command again, later. Its next commands on the same slot must not take effect before.
// So the hint goes only to the last command that has arrived. Commands on this slot that arrive just after the hint are
// redirected, too: the client may have sent them before it saw the hint.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "redis/command.h"

namespace dhtd::redis {

class Redirector {
 public:
  /// Throws a CommandError with MOVED if the client shall ask another node. `is_last`: no input follows this command.
  void check(const CommandCall& call, SlotUse slots, bool is_last);

 private:
  bool is_hint_due(std::uint32_t slot, bool is_last, dht::Instant now) noexcept;

  std::shared_ptr<const SlotTable> table_;
  std::optional<dht::Instant> last_hint_;
  std::uint32_t hinted_slot_ = 0;
};

}  // namespace dhtd::redis
