// MemberChanges: the changes that a transaction makes to watched keys. A transaction may have the steps of several
// callers, its *members*. Each member that changes a watched key gives a change of its own, with the entry that the
// member has left, because its caller is told that version.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <dht/storage.h>

namespace dht::base {

class MemberChanges {
 public:
  struct Change {
    std::size_t key = 0;  ///< the key's index in the transaction
    std::uint16_t member = 0;
    std::string events{};        ///< see model/key_events.h
    bool has_own_entry = false;  ///< false: the key's present entry is still that of this change
    std::optional<StoredEntry> entry{};
  };

  explicit MemberChanges(std::size_t keys) : last_of_key_(keys, kNone) {}

  /// True if the key's entry belongs to the change of another member. Call `keep` then, before `member` writes.
  bool must_keep(std::size_t key, std::uint16_t member) const noexcept;
  void keep(std::size_t key, std::optional<StoredEntry> entry) noexcept;
  /// Notes that a step of `member` has changed the key.
  void add(std::size_t key, std::uint16_t member, std::string_view events);

  /// In the order of the members.
  std::span<const Change> all() const noexcept { return changes_; }
  bool repeats_a_key() const noexcept { return repeats_a_key_; }

 private:
  static constexpr std::size_t kNone = SIZE_MAX;

  std::vector<Change> changes_;
  std::vector<std::size_t> last_of_key_;  ///< an index into `changes_`, or kNone
  bool repeats_a_key_ = false;
};

}  // namespace dht::base
