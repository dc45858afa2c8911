// Interpreter: runs the code of a script. ScriptExecutor: the threads on which that happens.
//
// Implementations: those in the folder `lua`, and an executor on virtual time in the tests.
//
// Thread rule: use an Interpreter only in the task that got it. `post` may be called from any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <dht/function.h>
#include <dht/scheduler.h>

#include "base/fair_queue.h"
#include "redis/protocol/arguments.h"
#include "redis/protocol/reply_writer.h"
#include "redis/scripts/script.h"

namespace dhtd::redis {

struct ScriptLimits {
  dht::Duration cpu_time{};
  dht::Duration time_left{};
  std::size_t memory_bytes = 0;
  std::size_t reply_bytes = 0;
};

struct ScriptInput {
  const Script& script;
  Arguments keys{};
  Arguments values{};
  RespVersion version = RespVersion::two;  ///< of the reply
  ScriptLimits limits{};
  std::uint64_t seed = 0;  ///< of math.random
  bool only_compiles = false;
};

enum class ScriptEnd : std::uint8_t {
  replied,    ///< perhaps with an error of the script
  malformed,  ///< the reply is the compiler's error
  // After the other ends the reply is incomplete.
  stopped_by_host,
  out_of_time,
  past_deadline,
  out_of_memory,
  too_deep,
  reply_too_large,
};

/// All that a script can reach.
class ScriptHost {
 public:
  /// Writes the reply to a command. Returns false if the script must stop.
  virtual bool call(Arguments words, ReplyWriter& out) = 0;

 protected:
  ~ScriptHost() = default;
};

class Interpreter {
 public:
  virtual ~Interpreter() = default;
  /// Nothing of one run is visible in the next.
  virtual ScriptEnd run(const ScriptInput& input, ScriptHost& host, std::string& reply) = 0;
};

class ScriptExecutor {
 public:
  /// The interpreter is null if the server has stopped. Only then may the task run inside `post`.
  using Task = dht::Function<void(Interpreter*)>;

  virtual ~ScriptExecutor() = default;
  /// The time of the task counts for the share of `tenant`.
  virtual void post(ScriptPace pace, dht::base::Tenant tenant, Task task) = 0;
};

}  // namespace dhtd::redis
