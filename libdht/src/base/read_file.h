// read_file: reads a small file. Unlike std::ifstream, it leaves no descriptor to a child process that starts
// meanwhile.
//
// Thread rule: any thread.
#pragma once

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <system_error>

namespace dht::base {

/// Stops reading once it has more than `most_bytes`.
inline std::string read_file(const std::string& path, std::error_code& error, std::size_t most_bytes = SIZE_MAX) {
  const std::unique_ptr<std::FILE, int (*)(std::FILE*)> file(std::fopen(path.c_str(), "re"), &std::fclose);
  std::string bytes;
  std::array<char, 4096> block{};
  while (file && bytes.size() <= most_bytes && std::feof(file.get()) == 0 && std::ferror(file.get()) == 0)
    bytes.append(block.data(), std::fread(block.data(), 1, block.size(), file.get()));
  error = file && std::ferror(file.get()) == 0 ? std::error_code() : std::error_code(errno, std::generic_category());
  return bytes;
}

/// A file that cannot be read counts as empty.
inline std::string read_file(const std::string& path) {
  std::error_code ignored;
  return read_file(path, ignored);
}

}  // namespace dht::base
