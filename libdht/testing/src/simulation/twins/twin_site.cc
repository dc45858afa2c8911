#include "twin_site.h"

#include <algorithm>
#include <array>
#include <memory>
#include <numeric>
#include <utility>

#include "../tcp_backoff.h"

namespace dht::testing::simulation {

TwinSite::TwinSite(const SimulationOptions& options, Dice& dice, TreeCoverage& coverage)
    : dice_(dice),
      storage_watch_(coverage),
      cluster_(draw_options(options)),
      trace_(options.trace, cluster_.timeline()) {
  if (dice_.percent(30)) return;
  for (const std::size_t place : originals_)
    set_seeds(place, originals_);
}

ClusterOptions TwinSite::draw_options(const SimulationOptions& options) {
  auto hook = [this, sink = options.trace, of_user = options.on_new_process,
               backs_off = draws_tcp_backoff(options.seed)](const NewProcess& process) {
    const Machine& machine = machines_[process.node];
    if (!machine.name.empty()) process.options.name = machine.name;
    process.options.join = machine.seeds;
    process.scheduler.set_wall_offset(machine.wall_ahead);
    process.options.on_failure = [this, place = process.node](std::string_view) { failed_.insert(place); };
    process.options.log = [place = process.node, trace = Trace(sink, process.scheduler.timeline())](
                              LogLevel, std::string_view line) { trace.line("log of node{}: {}", place, line); };
    const std::shared_ptr<void> backoff =
        backs_off ? use_tcp_backoff(process, MemoryNetworkOptions{}.backoff) : nullptr;
    const std::shared_ptr<void> kept = of_user ? of_user(process) : nullptr;
    storage_watch_.watch(process);
    // The last is destroyed first, and may use the other.
    return std::make_shared<std::array<std::shared_ptr<void>, 2>>(std::array{backoff, kept});
  };
  const std::size_t drawn_nodes = dice_.percent(70) ? 3 : dice_.between(4, 5);
  return {.nodes = options.nodes == 0 ? drawn_nodes : std::max<std::size_t>(options.nodes, 3),
          .seed = dice_.roll(),
          .node = {.partitions = 8, .lease = kLease},
          .durable = true,
          .sync_delay = std::chrono::milliseconds(1),
          .sync_delay_max = std::chrono::milliseconds(10),
          .clock_offset_max = std::chrono::hours(1),
          .on_new_process = std::move(hook),
          .group_commit = dice_.percent(50),
          .partitioner = options.partitioner,
          .disk_storage = options.disk_storage};
}

TwinSite::Places TwinSite::all() const {
  Places places(cluster_.size());
  std::iota(places.begin(), places.end(), std::size_t{0});
  return places;
}

bool TwinSite::is_original(const Address& address) const {
  return std::ranges::any_of(originals_, [&](std::size_t place) { return cluster_.address(place) == address; });
}

bool TwinSite::is_ready(std::size_t place) {
  return cluster_.is_running(place) && !cluster_.is_paused(place) && cluster_.node(place).is_ready();
}

std::size_t TwinSite::add() {
  const std::size_t place = cluster_.add_node();
  cluster_.crash(place);
  cluster_.disk(place).wipe();
  return place;
}

void TwinSite::copy(std::size_t from, std::size_t to) {
  trace_.line("fault: node{} gets a copy of the directory of node{}", to, from);
  cluster_.disk(to).copy_from(cluster_.disk(from));
  machines_[to].name = fmt::format("node{}", from);
}

void TwinSite::set_seeds(std::size_t place, const Places& seeds, bool as_one_name) {
  std::vector<Address> addresses;
  std::string list;
  for (const std::size_t seed : seeds) {
    addresses.push_back(cluster_.address(seed));
    list += (list.empty() ? "" : ",") + to_string(addresses.back());
  }
  trace_.line("the seeds of node{} are {}{}", place, list, as_one_name ? ", behind one name" : "");
  const Address name{fmt::format("seeds{}", place), 1};
  cluster_.network().set_name(name, std::move(addresses));
  machines_[place].seeds = as_one_name ? to_string(name) : list;
}

void TwinSite::set_wall_clock(std::size_t place, std::chrono::milliseconds ahead) {
  trace_.line("fault: the wall clock of node{} is set {} ms ahead", place, ahead.count());
  machines_[place].wall_ahead = ahead;
  if (cluster_.is_running(place)) cluster_.scheduler(place).set_wall_offset(ahead);
}

void TwinSite::start(std::size_t place) {
  if (cluster_.is_running(place) && !cluster_.is_paused(place)) return;
  trace_.line("node{} {}", place, cluster_.is_paused(place) ? "resumes" : "starts");
  cluster_.is_paused(place) ? cluster_.resume(place) : cluster_.restart(place);
}

void TwinSite::crash(std::size_t place) {
  if (!cluster_.is_running(place)) return;
  trace_.line("fault: node{} crashes", place);
  cluster_.crash(place);
}

void TwinSite::silence(std::size_t place) {
  if (!cluster_.is_running(place) || cluster_.is_paused(place) || dice_.percent(33)) return crash(place);
  if (dice_.percent(50)) {
    trace_.line("fault: node{} is paused", place);
    return cluster_.pause(place);
  }
  for (const std::size_t other : all())
    cut(place, other);
}

void TwinSite::cut(std::size_t a, std::size_t b) {
  if (a == b) return;
  trace_.line("fault: cut between node{} and node{}", a, b);
  cluster_.network().cut(cluster_.address(a), cluster_.address(b));
}

void TwinSite::heal() {
  trace_.line("the network heals");
  cluster_.network().heal();
}

void TwinSite::supervise() {
  for (const std::size_t place : std::exchange(failed_, {})) {
    refused_.insert(place);
    const bool starts_again = cluster_.node(place).may_start_again();
    cluster_.stop(place);
    if (starts_again) start(place);
  }
}

}  // namespace dht::testing::simulation
