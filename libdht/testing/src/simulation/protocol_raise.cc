#include "protocol_raise.h"

#include <chrono>
#include <cstddef>
#include <vector>

namespace dht::testing::simulation {

void ProtocolRaise::ask() {
  World& world = recorder_.world();
  const ClusterMapPtr map = world.newest_map();
  if (map && map->least_protocol >= kNewestProtocol) return;
  start(std::chrono::milliseconds(400));
  std::vector<std::size_t> members = world.active_members();
  std::erase_if(members, [&](std::size_t place) { return world.cluster().is_paused(place); });
  if (members.empty()) return;
  const std::size_t place = dice_.pick(members);
  trace_.line("an operator on {} raises the protocol version", world.name(place));
  const HandlerCalls::Ticket ticket = recorder_.answers().ask("raise of the protocol version at " + world.name(place));
  world.cluster().node(place).raise_protocol([this, ticket](const Status& status) {
    recorder_.findings().add("answered once", recorder_.answers().answer(ticket));
    trace_.line("the protocol version is raised: {}", status ? status.message : "done");
  });
}

}  // namespace dht::testing::simulation
