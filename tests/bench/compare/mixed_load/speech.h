// The HTTP requests of mixed_load, and their responses.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace mixed_load {

enum class Kind { get, put, remove };

constexpr std::size_t kValueBytes = 100;

/// "key:" and twelve digits, as load.lua and load.py name them.
std::string key_name(std::uint64_t number);

std::string request_bytes(Kind kind, std::uint64_t key);

/// `bytes` is everything received since the request was sent. Throws if the server refuses the request.
bool is_whole(std::string_view bytes);

}  // namespace mixed_load
