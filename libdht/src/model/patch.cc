#include "model/patch.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <vector>

#include "base/crc32c.h"
#include "base/varint.h"

namespace dht::base {
namespace {

constexpr std::size_t kPatchChecksumBytes = 4;
/// Two values are taken to be alike again where they have so many equal bytes.
constexpr std::size_t kAnchorBytes = 32;
constexpr std::size_t kLargestSmallPatch = std::size_t{16} << 10U;

/// A part of the old value, and the part of the new value that replaces it.
struct Difference {
  std::size_t erased = 0;
  std::size_t inserted = 0;
};

std::size_t common_prefix(std::string_view one, std::string_view other) noexcept {
  const std::size_t most = std::min(one.size(), other.size());
  std::size_t equal = 0;
  for (const std::size_t step : {4096U, 64U, 1U}) {
    while (equal + step <= most && std::memcmp(&one[equal], &other[equal], step) == 0)
      equal += step;
  }
  return equal;
}

bool has_anchor_at(std::string_view before, std::string_view after, Difference skipped) noexcept {
  return skipped.erased + kAnchorBytes <= before.size() && skipped.inserted + kAnchorBytes <= after.size() &&
         before.substr(skipped.erased, kAnchorBytes) == after.substr(skipped.inserted, kAnchorBytes);
}

/// Takes anchors from the old value at growing distances, and looks for them in the new value. A wrong match only makes
/// the patch longer.
Difference skip_to_anchor(std::string_view before, std::string_view after, std::size_t farthest) noexcept {
  const std::size_t shrunk = before.size() - std::min(before.size(), after.size());
  for (std::size_t reach = kAnchorBytes; reach <= farthest && reach + kAnchorBytes <= before.size(); reach *= 2) {
    if (has_anchor_at(before, after, {reach, reach})) return {reach, reach};
    const std::string_view near = after.substr(0, 3 * reach);
    // Unlike `find`, this takes linear time for any bytes.
    const void* const found = ::memmem(near.data(), near.size(), &before[reach], kAnchorBytes);
    if (found != nullptr) return {reach, static_cast<std::size_t>(static_cast<const char*>(found) - near.data())};
  }
  // One erased range may be much longer than the search.
  const Difference long_erase{shrunk + kAnchorBytes, kAnchorBytes};
  return has_anchor_at(before, after, long_erase) ? long_erase : Difference{before.size(), after.size()};
}

Difference first_difference(std::string_view before, std::string_view after, std::size_t farthest) noexcept {
  if (after.empty()) return {before.size(), 0};
  Difference found = skip_to_anchor(before, after, farthest);
  while (found.erased > 0 && found.inserted > 0 && before[found.erased - 1] == after[found.inserted - 1]) {
    --found.erased;
    --found.inserted;
  }
  return found;
}

std::string encoded_checksum(std::string_view value) {
  std::string bytes;
  for (std::uint32_t crc = crc32c(value); bytes.size() < kPatchChecksumBytes; crc >>= 8U)
    bytes += static_cast<char>(crc);
  return bytes;
}

/// A value as views of its base and of patches.
using Fragments = std::vector<std::string_view>;

/// Removes `bytes` from the front of `rest`, and appends them to `kept` unless that is null. Returns false if `rest` is
/// shorter.
bool take_fragments(std::span<std::string_view>& rest, std::uint64_t bytes, Fragments* kept) {
  std::size_t whole = 0;
  for (; whole < rest.size() && rest[whole].size() <= bytes; ++whole)
    bytes -= rest[whole].size();
  if (kept != nullptr) kept->insert(kept->end(), rest.begin(), rest.first(whole).end());
  rest = rest.subspan(whole);
  if (bytes == 0 || rest.empty()) return bytes == 0;
  if (kept != nullptr) kept->push_back(rest.front().substr(0, bytes));
  rest.front().remove_prefix(bytes);
  return true;
}

/// Consumes `before`. Returns false if the splices are malformed, or reach beyond the value.
bool apply_splices(std::span<std::string_view> before, std::string_view splices, Fragments& after) {
  while (!splices.empty()) {
    std::uint64_t kept = 0;
    std::uint64_t erased = 0;
    std::uint64_t inserted = 0;
    if (!wire::take_varint(splices, kept) || !wire::take_varint(splices, erased) ||
        !wire::take_varint(splices, inserted) || inserted > splices.size())
      return false;
    if (!take_fragments(before, kept, &after) || !take_fragments(before, erased, nullptr)) return false;
    if (inserted != 0) after.push_back(splices.substr(0, inserted));
    splices.remove_prefix(inserted);
  }
  after.append_range(before);
  return true;
}

}  // namespace

std::optional<std::string> diff(std::string_view before, std::string_view after, std::size_t most_bytes) {
  const std::string_view result = after;
  std::string patch(kPatchChecksumBytes, '\0');
  while (patch.size() <= most_bytes) {
    const std::size_t kept = common_prefix(before, after);
    before.remove_prefix(kept);
    after.remove_prefix(kept);
    if (before.empty() && after.empty()) return patch.replace(0, kPatchChecksumBytes, encoded_checksum(result));
    const auto [erased, inserted] = first_difference(before, after, most_bytes);
    if (inserted > most_bytes) break;
    for (const std::size_t number : {kept, erased, inserted})
      wire::append_varint(patch, number);
    patch += after.substr(0, inserted);
    before.remove_prefix(erased);
    after.remove_prefix(inserted);
  }
  return std::nullopt;
}

std::optional<std::string> small_diff(std::string_view before, std::string_view after) {
  return diff(before, after, std::min(after.size() / 8, kLargestSmallPatch));
}

bool append_patched(std::string_view base, std::span<const std::string_view> patches, std::string& out) {
  Fragments fragments{base};
  Fragments next;
  for (const std::string_view patch : patches) {
    next.clear();
    if (patch.size() < kPatchChecksumBytes || !apply_splices(fragments, patch.substr(kPatchChecksumBytes), next))
      return false;
    fragments.swap(next);
  }
  const std::size_t begin = out.size();
  std::size_t end = begin;
  for (const std::string_view fragment : fragments)
    end += fragment.size();
  out.reserve(end);
  for (const std::string_view fragment : fragments)
    out += fragment;
  return patches.back().starts_with(encoded_checksum(std::string_view(out).substr(begin)));
}

}  // namespace dht::base
