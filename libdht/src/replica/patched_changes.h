// *Patched changes* are a list of changes in which some puts have a patch (model/patch.h) instead of their value.
// Streams and intents carry them. Nothing else sees them, because an Expansion first restores the whole values.
//
// The value of each put begins with the version of its base, in 8 bytes. After a zero follows the whole value.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <dht/storage.h>

#include "wire/changes.h"

namespace dht::replica {

/// The entry that a change replaces.
struct PatchBase {
  std::string_view key{};
  Version version = 0;
  Value value{};
};

/// Each key is changed once, and may lack a base. Returns an empty list if no patch is small enough.
wire::Changes patch_changes(std::span<const StorageChange> changes, std::span<const PatchBase> bases,
                            std::string_view record);

/// Appends `whole` to patched changes.
wire::Changes with_whole_changes(const wire::Changes& patched, std::span<const StorageChange> whole,
                                 std::string_view record);

/// Restores the values of patched changes. The caller reads their bases, one after the other.
class Expansion {
 public:
  enum class Base : std::uint8_t {
    fits,
    other_version,  ///< also an absent key
    damaged,        ///< the version is right, but the result is not. The patch may be malformed, too
  };

  explicit Expansion(wire::Changes patched);
  Expansion(Expansion&&) noexcept = default;
  Expansion& operator=(Expansion&&) noexcept = default;

  /// The key whose entry is needed next. Nullopt when the changes are complete.
  std::optional<std::string_view> next_key() const noexcept;
  /// Takes that entry. Unless it fits, its change is left out.
  Base take(const std::optional<StoredEntry>& base);
  /// The views refer to this object.
  std::span<const StorageChange> changes() const noexcept { return changes_; }

 private:
  void take_whole_changes();

  wire::Changes patched_;
  wire::Changes::Iterator next_ = patched_.begin();
  std::vector<std::unique_ptr<std::string>> values_;
  std::vector<StorageChange> changes_;
};

}  // namespace dht::replica
