#include "remote_clients.h"

#include <fmt/format.h>

namespace dht::testing::simulation {

RemoteClients::RemoteClients(World& world, const Setting& setting, std::uint64_t seed)
    : world_(world), setting_(setting), dice_(seed), scheduler_(world.timeline(), seed) {
  for (const bool is_direct : {true, false}) {
    Table& table = world.cluster().add_client({.use_advertised_addresses = is_direct});
    // A client stays with the cluster of its first contact, and later another cluster may have a seed's address.
    std::error_code error;
    table.get("first contact", {.deadline = std::chrono::minutes(1)}, error);
    if (!error) tables_.push_back(&table);
  }
}

void RemoteClients::start() {
  if (!setting_.faults.empty() && !setting_.is_liveness) next_fault();
}

void RemoteClients::stop() {
  next_.reset();
  heal();
}

void RemoteClients::next_fault() {
  next_ = scheduler_.call_later(dice_.between(Duration{1}, setting_.pace * 4), [this] {
    heal();
    MemoryNetwork& network = world_.cluster().network();
    const Address client{fmt::format("client{}", dice_.below(2)), kDefaultPort};
    const Address node = world_.cluster().address(dice_.below(world_.size()));
    faulty_path_ = {client, node};
    const std::size_t drawn = dice_.below(4);
    if (drawn == 0) network.cut(client, node);
    if (drawn == 1) network.cut_one_way(node, client);
    if (drawn >= 2) network.break_connections(client, node);
    next_fault();
  });
}

void RemoteClients::heal() {
  if (const auto path = std::exchange(faulty_path_, std::nullopt))
    world_.cluster().network().heal(path->first, path->second);
}

}  // namespace dht::testing::simulation
