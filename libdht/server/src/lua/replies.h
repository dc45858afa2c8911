// Converts between Redis' replies and Lua's values. Source: Redis' reference of its Lua API.
//
// Thread rule: as for the lua_State.
#pragma once

#include <cstddef>
#include <string_view>

#include "lua/api.h"
#include "redis/protocol/reply_writer.h"

namespace dhtd::lua {

/// Pushes the first reply in `bytes`, and removes it there. It must come from a ReplyWriter.
void push_reply(lua_State* lua, std::string_view& bytes);
/// Pushes a table such as {ok = "OK"}.
void push_tagged_text(lua_State* lua, const char* tag, std::string_view text);

struct ReplyRules {
  bool has_booleans = false;  ///< true if the script has chosen RESP3
  std::size_t max_bytes = 0;
};
/// Writes the value on top of the stack, and pops it. Stops the script if the reply is too large or too deep.
void write_reply(lua_State* lua, redis::ReplyWriter& out, const ReplyRules& rules);

/// Redis cuts a text at a zero byte, and removes the line breaks around it.
std::string_view as_error_text(std::string_view text) noexcept;

}  // namespace dhtd::lua
