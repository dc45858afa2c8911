// KnownScript: a Lua script of a lock or limiter library, and the transaction that does the same. It needs no Lua.
//
// Thread rule: immutable, usable from any thread.
#pragma once

#include <cstddef>
#include <string_view>

#include "redis/command.h"

namespace dhtd::redis {

struct ScriptCall {
  const KeyCall& call;
  Arguments keys;    ///< at least one; all in one hash slot
  Arguments values;  ///< at least `KnownScript::least_values`

  std::string_view key() const noexcept { return keys.front(); }
};

struct KnownScript {
  std::string_view sha1;         ///< of the text as the library sends it
  std::string_view normal_sha1;  ///< of its normal form: see script_text.h
  std::size_t least_values = 0;
  Translation (*translate)(const ScriptCall&) = nullptr;
};

// Each function returns null if no such script is known.
const KnownScript* script_with_sha1(std::string_view sha1) noexcept;
const KnownScript* script_with_normal_form_of(std::string_view text);

}  // namespace dhtd::redis
