// make_interpreter: Lua 5.1 in a sandbox, as a redis::Interpreter.
//
// Thread rule: use an interpreter from one thread at a time, whose stack must have kInterpreterStackBytes.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include <dht/scheduler.h>

#include "redis/scripts/interpreter.h"

namespace dhtd::lua {

/// Lua nests up to 200 calls of C functions, and each may have a buffer on the stack.
inline constexpr std::size_t kInterpreterStackBytes = std::size_t{16} << 20U;

struct ScriptClocks {
  std::function<dht::Instant()> now;
  std::function<dht::Duration()> cpu_time;  ///< of the calling thread
};

/// Throws std::runtime_error if Lua is not built in, or cannot be loaded.
std::unique_ptr<redis::Interpreter> make_interpreter(ScriptClocks clocks);

}  // namespace dhtd::lua
