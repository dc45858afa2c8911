// Runs the service of coroutine_service.h, with its client, on one thread. SIGTERM or Ctrl+C stops it cleanly.
//
// Usage: example_coroutine_service [SERVERS]
#include "coroutine_service.h"

#include <csignal>
#include <exception>
#include <iostream>

#include <asio/bind_cancellation_slot.hpp>
#include <asio/cancellation_signal.hpp>
#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>

#include <dht/client.h>

namespace {

asio::awaitable<void> serve(dht::Client& client) {
  co_await dht::async_wait_until_ready(client, asio::use_awaitable);
  std::cout << "ready" << std::endl;
  co_await run_billing(client);
}

}  // namespace

int main(int argc, char** argv) try {
  const dht::ClientOptions options{.servers = argc > 1 ? argv[1] : "localhost:9876"};
  asio::cancellation_signal stop;
  asio::io_context loop;
  dht::AsioScheduler scheduler{loop};
  const auto transport = dht::make_client_transport(loop, options);
  dht::Client client{options, {.scheduler = &scheduler, .transport = transport.get()}};

  asio::signal_set signals{loop, SIGTERM, SIGINT};
  signals.async_wait([&](std::error_code error, int /*number*/) {
    if (!error) stop.emit(asio::cancellation_type::terminal);
  });
  std::exception_ptr failure;
  asio::co_spawn(loop, serve(client), asio::bind_cancellation_slot(stop.slot(), [&](std::exception_ptr error) {
                   failure = std::move(error);
                   loop.stop();  // the client keeps its connections, so `run` would never return
                 }));
  loop.run();
  if (failure) std::rethrow_exception(failure);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
