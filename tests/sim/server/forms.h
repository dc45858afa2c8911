// The forms in which a Redis client can send a list of commands.
#pragma once

#include <array>
#include <functional>
#include <vector>

#include "client.h"

namespace sim::server {

enum class Form : std::uint8_t { pipeline, multi, script, script_in_multi };
inline constexpr std::array kForms{Form::pipeline, Form::multi, Form::script, Form::script_in_multi};

/// MULTI, the commands and EXEC.
Request transaction_of(const std::vector<Words>& commands);

/// `on_reply` gets one item for each command, so only the last one may reply an array. If the request fails as a whole,
/// each item is that error. A script names only `keys` in KEYS.
void send_commands(Client& client, Form form, const std::vector<Words>& commands, const Words& keys,
                   std::function<void(const Reply&)> on_reply);

/// Like `Client::fate_of`, but a command that replies 0, or misses its key, has changed nothing and counts as refused.
Fate fate_of_change(Client& client, const Item& item);

}  // namespace sim::server
