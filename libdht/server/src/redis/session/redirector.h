// Redirector: decides when a cluster client gets MOVED. Every node can pass every command on, so MOVED is only a hint
// that the client's table of slots is old. A connection gets one hint a second at most.
//
// The cluster map still names a crashed primary for one or two leases, and most clients stop retrying earlier. So a
// *probe* comes before each hint and each table of slots: a read of one key at each primary concerned. During a
// failover the probe waits for the new primary, like any read.
//
// The client sends a redirected command again, later. Its next commands on the same slot must not run first.
// So the hint goes only to the last command that has arrived. Commands on this slot that arrive just after the hint are
// redirected, too: the client may have sent them before it saw the hint.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <system_error>

#include "redis/command.h"

namespace dhtd::redis {

class Redirector {
 public:
  /// Returns false if the command must wait for a probe. The host then resumes the session, which must call this
  /// function again for the same command. Throws a CommandError, usually MOVED, if the command must not run. `is_last`:
  /// no input follows this command.
  bool admit(const CommandCall& call, SlotUse slots, bool is_last);

 private:
  struct Probe {
    dht::Instant begun{};
    std::optional<std::error_code> outcome{};
  };
  struct Hint {
    dht::Instant given{};
    std::uint32_t slot = 0;
  };

  bool admit_on_foreign_slot(const CommandCall& call, std::uint32_t slot, bool is_last,
                             const std::optional<Probe>& probe);
  void begin_probe(const CommandCall& call, std::span<const SlotOwner> owners);
  CommandError moved(std::uint32_t slot) const;

  std::shared_ptr<const SlotMap> slot_map_;
  std::optional<Probe> probe_;
  std::optional<Hint> last_hint_;
  bool is_hint_under_way_ = false;  ///< the client may have sent the present command before it saw the last hint
  bool was_last_ = true;            ///< no input followed the previous command
};

}  // namespace dhtd::redis
