// CRC32C (Castagnoli): the checksum of frames. Polynomial 0x1EDC6F41, reflected, as in RFC 3720 (iSCSI), appendix B.4.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <string_view>

namespace dht::base {

/// Continues a checksum: `crc` is the checksum of the earlier bytes, or zero if there are none. Uses the processor's
/// own instruction if it has one.
std::uint32_t extend_crc32c(std::uint32_t crc, std::string_view bytes) noexcept;

inline std::uint32_t crc32c(std::string_view bytes) noexcept { return extend_crc32c(0, bytes); }

/// The checksum of the eight little-endian bytes of `prefix`, followed by `bytes`.
std::uint32_t prefixed_crc32c(std::uint64_t prefix, std::string_view bytes) noexcept;

/// Like `extend_crc32c`, but uses lookup tables and so runs on any processor.
std::uint32_t extend_crc32c_by_table(std::uint32_t crc, std::string_view bytes) noexcept;

}  // namespace dht::base
