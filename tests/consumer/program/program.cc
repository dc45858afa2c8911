// Example of a user's program: a node on the program's event loop, and operations with co_await.
#include <exception>
#include <optional>

#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/use_awaitable.hpp>

#include <dht/asio.h>
#include <dht/node.h>

namespace {

asio::awaitable<bool> put_and_get(dht::Table& table) {
  co_await dht::async_put(table, "key", "value", asio::use_awaitable);
  const std::optional<dht::Entry> entry = co_await dht::async_get(table, "key", asio::use_awaitable);
  co_return entry.has_value() && entry->value.view() == "value";
}

}  // namespace

int main() {
  asio::io_context loop;
  dht::AsioScheduler scheduler{loop};
  const auto transport = dht::make_tcp_transport({&loop}, {.listen = dht::Address{"localhost", 0}});
  dht::Node node{{.advertise = to_string(*transport->listening())},
                 {.scheduler = &scheduler, .transport = transport.get()}};

  int exit_code = 1;
  asio::co_spawn(loop, put_and_get(node), [&](std::exception_ptr error, bool is_found) {
    if (!error && is_found) exit_code = 0;
    loop.stop();
  });
  loop.run();
  return exit_code;
}
