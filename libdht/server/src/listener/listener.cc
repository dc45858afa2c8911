#include "listener/listener.h"

#include <utility>

#include <asio/post.hpp>

#include "base/assert.h"

namespace dhtd::listener {
namespace {

/// How long `write_last_answers` runs one event loop before it runs the next one.
constexpr std::chrono::milliseconds kTurn{10};

}  // namespace

Listener::Listener(const std::vector<asio::io_context*>& loops, std::vector<ListenerPort> ports,
                   ListenerOptions options, access::AccessControl& access, activity::Activity& activity,
                   UpgradeHandler upgrade)
    : service_(std::move(options), access, activity, std::move(upgrade)) {
  for (std::size_t i = 0; i < loops.size(); ++i) {
    Worker& worker = workers_.emplace_back(*loops[i], service_);
    for (ListenerPort& port : ports) {
      DHT_ASSERT(port.sockets.acceptors.size() == loops.size() && !port.protocols.empty());
      Worker::Protocols protocols;
      for (const auto& make_protocol : port.protocols)
        protocols.push_back(make_protocol());
      worker.add(std::move(port.sockets.acceptors[i]), std::move(protocols));
    }
    service_.workers.push_back(&worker);
  }
}

void Listener::start() {
  for (Worker& worker : workers_)
    asio::post(worker.loop(), [&worker] { worker.start(); });
}

void Listener::finish() {
  for (Worker& worker : workers_)
    asio::post(worker.loop(), [&worker] { worker.finish(); });
}

void Listener::stop_taking_requests() {
  for (Worker& worker : workers_)
    worker.stop_taking_requests();
}

void Listener::write_last_answers(std::chrono::milliseconds limit) {
  const auto give_up = std::chrono::steady_clock::now() + limit;
  while (connections() != 0 && std::chrono::steady_clock::now() < give_up) {
    for (Worker& worker : workers_) {
      if (!worker.has_connections()) continue;
      worker.loop().restart();
      worker.loop().run_for(kTurn);
    }
  }
}

}  // namespace dhtd::listener
