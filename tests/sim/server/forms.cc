#include "forms.h"

#include <memory>
#include <stdexcept>
#include <utility>

#include <fmt/ranges.h>

namespace sim::server {
namespace {

/// ARGV has each command after the number of its words.
constexpr const char* kRunsCommands =
    "local replies, at = {}, 1 while at <= #ARGV do local last = at + ARGV[at] "
    "replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, last)) at = last + 1 end return replies";

Words eval_of(const std::vector<Words>& commands, const Words& keys) {
  Words words{"EVAL", kRunsCommands, std::to_string(keys.size())};
  words.append_range(keys);
  for (const Words& command : commands) {
    words.push_back(std::to_string(command.size()));
    words.append_range(command);
  }
  return words;
}

void send_pipeline(Client& client, const std::vector<Words>& commands,
                   const std::function<void(const Reply&)>& on_reply) {
  const auto take = [items = std::make_shared<Reply>(), count = commands.size(), on_reply](const Reply& reply) {
    items->append_range(reply);
    if (items->size() >= count) on_reply(*items);
  };
  for (const Words& command : commands)
    client.send({.name = fmt::to_string(fmt::join(command, " ")), .bytes = redis_command(command), .on_reply = take});
}

}  // namespace

Request transaction_of(const std::vector<Words>& commands) {
  Request request{.name = "", .bytes = redis_command({"MULTI"}), .preamble = {"OK"}};
  for (const Words& command : commands) {
    request.bytes += redis_command(command);
    request.preamble.emplace_back("QUEUED");
  }
  request.bytes += redis_command({"EXEC"});
  return request;
}

void send_commands(Client& client, Form form, const std::vector<Words>& commands, const Words& keys,
                   std::function<void(const Reply&)> on_reply) {
  if (form == Form::pipeline) return send_pipeline(client, commands, on_reply);
  Request request;
  if (form == Form::script) {
    request.bytes = redis_command(eval_of(commands, keys));
  } else {
    request = transaction_of(form == Form::multi ? commands : std::vector<Words>{eval_of(commands, keys)});
  }
  request.name = form == Form::multi ? "MULTI" : form == Form::script ? "script" : "script in MULTI";
  for (const Words& command : commands)
    request.name += fmt::format(" ({})", fmt::join(command, " "));
  request.has_script = form != Form::multi;
  request.on_reply = [count = commands.size(), on_reply = std::move(on_reply)](const Reply& reply) {
    if (reply.size() >= count) return on_reply(reply);
    if (reply.size() != 1 || !reply.front().is_error) throw std::invalid_argument(describe(reply));
    on_reply(Reply(count, reply.front()));
  };
  client.send(std::move(request));
}

Fate fate_of_change(Client& client, const Item& item) {
  return item.text == "0" || item.text == "ERR no such key" ? Fate::refused : client.fate_of(item);
}

}  // namespace sim::server
