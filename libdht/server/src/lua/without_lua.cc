// Replaces the interpreter in a build without Lua.

#include <stdexcept>

#include "lua/interpreter.h"

namespace dhtd::lua {

std::unique_ptr<redis::Interpreter> make_interpreter(ScriptClocks /*clocks*/) {
  throw std::runtime_error(
      "--lua needs Lua 5.1, but this program was built without it. Install Debian's package liblua5.1-0-dev and build "
      "again, or start without --lua");
}

}  // namespace dhtd::lua
