// Notes for the error of a script that uses what Redis or Valkey has, and dhtd lacks. Each note continues the error's
// text, and is empty for any other error.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <string_view>

namespace dhtd::lua {

inline constexpr std::string_view kOnlyInRedis = ". Redis has it, but dhtd does not; see its scripts.md.";
inline constexpr std::string_view kOnlyInValkey = ". Valkey has it, but dhtd does not; see its scripts.md.";

inline std::string_view note_on_global(std::string_view name) noexcept {
  constexpr std::string_view kOfRedis[] = {"collectgarbage", "coroutine", "gcinfo", "load", "loadstring"};
  if (name == "server" || name == "os") return kOnlyInValkey;
  return std::ranges::contains(kOfRedis, name) ? kOnlyInRedis : std::string_view();
}

/// A missing function of a library stays nil, because scripts test for it. So only Lua's own error tells its name.
inline std::string_view note_on_failed_call(std::string_view error) noexcept {
  constexpr std::string_view kFunctions[] = {// of redis
                                             "acl_check_cmd", "breakpoint", "debug",
                                             // of cjson
                                             "decode_invalid_numbers", "decode_max_depth", "encode_invalid_numbers",
                                             "encode_keep_buffer", "encode_max_depth", "encode_number_precision",
                                             "encode_sparse_array",
                                             // of string and table
                                             "dump", "foreach", "foreachi", "gfind", "setn"};
  constexpr std::string_view kBefore = "attempt to call field '";
  constexpr std::string_view kAfter = "' (a nil value)";
  const std::size_t at = error.rfind(kBefore);
  if (at == std::string_view::npos) return {};
  std::string_view name = error.substr(at + kBefore.size());
  if (!name.ends_with(kAfter)) return {};
  name.remove_suffix(kAfter.size());
  if (!std::ranges::contains(kFunctions, name)) return {};
  // The field may also be that of the script's own table.
  return ". The libraries of Redis have a function of this name, but those of dhtd do not; see its scripts.md.";
}

}  // namespace dhtd::lua
