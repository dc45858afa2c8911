// Writes small files so that they survive a power cut. A failure is thrown, and names the path.
//
// Thread rule: plain functions.
#pragma once

#include <string>
#include <string_view>

#include <sys/types.h>

namespace dhtd {

inline constexpr mode_t kOnlyForOwner = 0600;
inline constexpr mode_t kReadableForAll = 0644;

/// Appends all of `text` or nothing. `mode` is for a new file.
void append_to_file(const std::string& path, std::string_view text, mode_t mode);
/// For a file that is about to be edited, so it must not be UTF-16.
std::string text_if_exists(const std::string& path);

}  // namespace dhtd
