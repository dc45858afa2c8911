#include "replica/patched_changes.h"

#include <algorithm>
#include <unordered_map>
#include <utility>

#include "codec/fixed.h"
#include "model/patch.h"

namespace dht::replica {
namespace {

std::string with_base_version(Version version, std::string_view bytes) {
  return wire::encode_fixed([&](auto& out) {
    out.put(version);
    out.put_raw(bytes);
  });
}

/// Nullopt if the value is too short.
std::optional<Version> base_version_in(std::string_view value) noexcept {
  wire::FixedReader in(value);
  const auto version = in.get<Version>();
  return in.ok() ? std::optional(version) : std::nullopt;
}

/// `values` has the patched form of each put, or is empty for a put that stays whole.
wire::Changes encode_patched(std::vector<StorageChange> changes, std::span<std::string> values,
                             std::string_view record) {
  for (std::size_t i = 0; i < changes.size(); ++i) {
    if (changes[i].kind != StorageChange::Kind::put) continue;
    if (values[i].empty()) values[i] = with_base_version(0, changes[i].value);
    changes[i].value = values[i];
  }
  return wire::Changes(changes, record);
}

}  // namespace

wire::Changes patch_changes(std::span<const StorageChange> changes, std::span<const PatchBase> bases,
                            std::string_view record) {
  std::vector<std::string> values(changes.size());
  bool has_patch = false;
  std::unordered_map<std::string_view, const PatchBase*> base_of_key;
  for (const PatchBase& base : bases)
    base_of_key.emplace(base.key, &base);
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const auto found = base_of_key.find(changes[i].key);
    if (found == base_of_key.end()) continue;
    const PatchBase& base = *found->second;
    const std::optional<std::string> patch = base::small_diff(base.value.view(), changes[i].value);
    if (!patch) continue;
    values[i] = with_base_version(base.version, *patch);
    has_patch = true;
  }
  if (!has_patch) return {};
  return encode_patched({changes.begin(), changes.end()}, values, record);
}

wire::Changes with_whole_changes(const wire::Changes& patched, std::span<const StorageChange> whole,
                                 std::string_view record) {
  std::vector<StorageChange> changes(patched.begin(), patched.end());
  std::vector<std::string> values;
  values.reserve(changes.size() + whole.size());
  for (const StorageChange& change : changes)
    values.emplace_back(change.value);
  changes.append_range(whole);
  values.resize(changes.size());
  return encode_patched(std::move(changes), values, record);
}

Expansion::Expansion(wire::Changes patched) : patched_(std::move(patched)) { take_whole_changes(); }

std::optional<std::string_view> Expansion::next_key() const noexcept {
  return next_ == patched_.end() ? std::nullopt : std::optional(next_->key);
}

Expansion::Base Expansion::take(const std::optional<StoredEntry>& base) {
  StorageChange change = *next_;
  ++next_;
  Base verdict = Base::other_version;
  if (base && base->version == base_version_in(change.value)) {
    const std::string_view patch = change.value.substr(sizeof(Version));
    std::string& value = *values_.emplace_back(std::make_unique<std::string>());
    verdict = base::append_patched(base->value.view(), {&patch, 1}, value) ? Base::fits : Base::damaged;
    change.value = value;
  }
  if (verdict == Base::fits) changes_.push_back(change);
  take_whole_changes();
  return verdict;
}

void Expansion::take_whole_changes() {
  for (; next_ != patched_.end(); ++next_) {
    StorageChange change = *next_;
    if (change.kind == StorageChange::Kind::put) {
      if (base_version_in(change.value) != Version{0}) return;
      change.value.remove_prefix(sizeof(Version));
    }
    changes_.push_back(change);
  }
}

}  // namespace dht::replica
