#include "model/member_changes.h"

#include <utility>

namespace dht::base {

bool MemberChanges::must_keep(std::size_t key, std::uint16_t member) const noexcept {
  if (last_of_key_[key] == kNone) return false;
  const Change& last = changes_[last_of_key_[key]];
  return last.member != member && !last.has_own_entry;
}

void MemberChanges::keep(std::size_t key, std::optional<StoredEntry> entry) noexcept {
  Change& last = changes_[last_of_key_[key]];
  last.has_own_entry = true;
  last.entry = std::move(entry);
}

void MemberChanges::add(std::size_t key, std::uint16_t member, std::string_view events) {
  std::size_t& last = last_of_key_[key];
  if (last == kNone || changes_[last].has_own_entry) {
    repeats_a_key_ |= last != kNone;
    last = changes_.size();
    changes_.push_back({.key = key, .member = member});
  }
  changes_[last].events += events;
}

}  // namespace dht::base
