#include "pointers.h"

#include <utility>

#include "forms.h"

namespace sim::server {
namespace {

constexpr std::size_t kCells = 3;
constexpr unsigned kRequestsOfClient = 3;

}  // namespace

Pointers::Pointers(Observations& seen, std::uint64_t seed) : seen_(seen), dice_(seed) {
  seen.coverage["computed_key"] = 0;
}

void Pointers::begin_race(const std::vector<Client*>& clients) {
  ++races_;
  const std::string pointer =
      dice_.percent(50) ? fmt::format("{{pointer{}}}", races_) : fmt::format("pointer{}-", races_);
  send_commands(*clients[0], Form::pipeline, {draw_move(pointer)}, {}, [this, clients, pointer](const Reply& reply) {
    if (clients[0]->fate_of(reply.front()) != Fate::applied) return;
    for (std::size_t i = 0; i < clients.size(); ++i)
      (this->*(i < 2 ? &Pointers::move : &Pointers::follow))(*clients[i], pointer, kRequestsOfClient);
  });
}

Words Pointers::draw_move(const std::string& pointer) {
  const std::size_t live = dice_.below(kCells);
  Words words{"MSET", pointer, pointer + std::to_string(live)};
  for (std::size_t cell = 0; cell < kCells; ++cell)
    words.insert(words.end(), {pointer + std::to_string(cell), cell == live ? "live" : "stale"});
  return words;
}

void Pointers::move(Client& client, const std::string& pointer, unsigned count) {
  const auto on_reply = [this, &client, pointer, count](const Reply& reply) {
    if (client.fate_of(reply.front()) == Fate::applied && count > 1) move(client, pointer, count - 1);
  };
  const Form form = dice_.percent(70) ? Form::pipeline : Form::script;
  send_commands(client, form, {draw_move(pointer)}, {pointer}, on_reply);
}

/// A script that only reads, or that fails, has no writes whose commit would check its reads.
void Pointers::follow(Client& client, const std::string& pointer, unsigned count) {
  const Words ends{"", "assert(cell == 'live', 'stale')", "redis.call('incr', KEYS[1] .. 'visits')"};
  const std::string script =
      fmt::format("local cell = redis.call('get', redis.call('get', KEYS[1])) {} return cell", dice_.pick(ends));
  const Words command{"EVAL", script, "1", pointer};
  Request request{.name = "", .bytes = redis_command(command)};
  if (dice_.percent(20)) request = transaction_of({command});
  request.name = "a script that follows " + pointer;
  request.has_script = true;
  request.on_reply = [this, &client, pointer, count](const Reply& reply) {
    const Item& cell = reply.front();
    if (cell.is_error ? cell.text.contains("stale") : cell.text != "live")
      return seen_.wrong("serializable scripts", fmt::format("a script follows {} to \"{}\"", pointer, cell.text));
    if (client.fate_of(cell) != Fate::applied) return;
    seen_.reach("computed_key");
    if (count > 1) follow(client, pointer, count - 1);
  };
  client.send(std::move(request));
}

}  // namespace sim::server
