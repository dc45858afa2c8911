// KeyState: the entry of one key in a TransactionRun.
//
// Thread rule: that of the run.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <dht/storage.h>

namespace dht::base {

class OpenTree;

struct KeyState {
  std::string_view key{};
  std::optional<StoredEntry> entry{};  ///< see `TransactionRun::set_entry`; the run changes it
  Version version_before = 0;          ///< the version of the entry that the caller has read
  bool needs_value = false;            ///< false: `entry` may lack its value, unless it may be a head that is changed
  // What the steps on the key are like.
  bool may_write = false;
  bool may_store = false;      ///< a step may give the entry a new value or expiry
  bool has_large_put = false;  ///< of kLeastPatchedBytes or more
  bool has_version_condition = false;

  bool is_changed = false;
  bool has_new_ttl = false;         ///< a put or an expire step has set it
  bool is_watched = false;          ///< see `TransactionRun::watch`
  bool has_value_watch = false;     ///< a collection is stored flat up to the limit of a value
  std::uint32_t waiting_reads = 0;  ///< for `EditContext`
  std::string* events = nullptr;    ///< if set, each change appends its events (model/key_events.h)
  /// While this is set, it has the entry's collection, and the entry's value may be outdated.
  OpenTree* tree = nullptr;
};

}  // namespace dht::base
