// MirroredEntries: the entries of a Mirror. Pure logic: the events of a watch go in, and the changes for the mirror's
// handler come out.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include <dht/mirror.h>

namespace dht::client {

class MirroredEntries {
 public:
  explicit MirroredEntries(std::size_t max_bytes) noexcept : max_bytes_(max_bytes) {}

  const Mirror::Entries& entries() const noexcept { return shown_.entries; }
  /// True until the next `synced`: `entries` are the old ones.
  bool is_listing() const noexcept { return listed_.has_value(); }
  /// Applies the events of one page, and returns the changes of `entries`. If these exceed the limit, returns
  /// nullopt and keeps `entries`. A new listing must follow then.
  std::optional<std::vector<WatchEvent>> apply(std::vector<WatchEvent> events);

 private:
  struct SizedEntries {
    Mirror::Entries entries;
    std::size_t bytes;

    /// Returns the entry that the event has replaced.
    std::optional<Entry> apply(const WatchEvent& event);
  };

  std::vector<WatchEvent> show_listed();

  const std::size_t max_bytes_;
  SizedEntries shown_{};
  std::optional<SizedEntries> listed_ = SizedEntries{};
};

}  // namespace dht::client
