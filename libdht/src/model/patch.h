// A *patch* turns one value into the next. It knows nothing of hashes or sets.
//
// Its bytes are the CRC32C of the new value (little-endian), and a list of *splices*. A splice is three varints, the
// numbers of bytes that are kept, erased and inserted, and then the inserted bytes. The rest of the old value is kept.
// Disk format 7 and protocol 6 have these bytes.
//
// The checksum finds damage, but not each wrong base, because all collections of one size have the same CRC32C. So
// compare the version of the base, too.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace dht::base {

/// A smaller value is sent whole, because a backup would have to read it first.
inline constexpr std::size_t kLeastPatchedBytes = 4096;

/// Returns nullopt if the patch would be longer than `most_bytes`. The time spent on unrelated values grows only with
/// that limit.
std::optional<std::string> diff(std::string_view before, std::string_view after, std::size_t most_bytes);
/// Like `diff`, but gives up if a patch would save too little.
std::optional<std::string> small_diff(std::string_view before, std::string_view after);

/// Appends to `out` the result of all patches, of which there must be at least one. Copies the value only once. Returns
/// false if a patch is malformed or the checksum is wrong, and `out` is then of no use.
[[nodiscard]] bool append_patched(std::string_view base, std::span<const std::string_view> patches, std::string& out);

}  // namespace dht::base
