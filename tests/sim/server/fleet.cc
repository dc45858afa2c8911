#include "fleet.h"

#include <algorithm>
#include <array>
#include <utility>

#include <dht/storage_decorator.h>

#include "server.h"
#include "simulation/properties/rest.h"
#include "simulation/trees/sound_trees.h"
#include "simulation/trees/tiny_pages.h"

namespace sim::server {
namespace {

using dht::testing::Fault;
using dht::testing::in_seconds;
using Crash = dht::testing::MemoryNetwork::Crash;

constexpr std::array kInjected{Fault::delay,     Fault::lost_connection, Fault::one_way_cut,   Fault::two_way_cut,
                               Fault::long_cut,  Fault::pause,           Fault::process_crash, Fault::machine_crash,
                               Fault::power_cut, Fault::orderly_restart, Fault::join,          Fault::leave};
constexpr std::array kLasting{Fault::disk, Fault::slow_storage, Fault::drift};
/// Longer than the deadlines of requests.
constexpr Duration kLongestFault = 9s;
constexpr std::size_t kMostMembers = 6;

struct PressuredStorage final : dht::StorageDecorator {
  using StorageDecorator::StorageDecorator;
  std::uint32_t write_pressure() const noexcept override { return pressure; }

  std::uint32_t pressure = 0;
};

}  // namespace

dht::testing::FaultSet fleet_faults() {
  dht::testing::FaultSet faults;
  for (const Fault fault : kInjected)
    faults.insert(fault);
  for (const Fault fault : kLasting)
    faults.insert(fault);
  return faults;
}

/// The cluster destroys it after the node.
struct Fleet::Process {
  explicit Process(const dht::testing::NewProcess& process)
      : storage(process.parts.storage.get()), log(process.options.log) {}

  PressuredStorage storage;
  dht::LogSink log;
  std::shared_ptr<dht::RequestMemory> memory = std::make_shared<dht::RequestMemory>(dht::kDefaultRequestMemoryBytes);
  Instant paused_until;
  std::optional<Server> server;
};

Fleet::Fleet(const Setting& setting, bool runs_by_slot, const dht::testing::SimulationOptions& options,
             Observations& seen, std::uint64_t seed)
    : setting_(setting),
      runs_by_slot_(runs_by_slot),
      run_seed_(options.seed),
      seen_(seen),
      dice_(seed),
      log_watch_(options.trace, seen.findings),
      world_(setting, dice_.roll(), std::bind_front(&Fleet::prepare, this), options),
      trace_(options.trace, world_.timeline()),
      network_(world_, setting, trace_, dice_.roll()),
      next_fault_(world_.timeline()),
      planned_(world_.timeline()) {
  log_watch_.expect_faults();
  for (const Fault fault : kLasting)
    counts_[fault] = setting.faults.contains(fault) ? 1 : 0;
  members_ = running();
  for (const std::size_t place : members_)
    serve(place);
  world_.on_unusable([this](std::size_t place) {
    after(0s, place, [this, place] {
      if (!cluster().node(place).may_start_again()) seen_.stall("progress", world_.name(place) + " has failed");
      stop(place);
    });
  });
}

std::shared_ptr<Fleet::Process> Fleet::prepare(const dht::testing::NewProcess& process) {
  log_watch_.watch(process);
  auto made = std::make_shared<Process>(process);
  if (has_lasting_pressure_) made->storage.pressure = dht::kMostWritePressure;
  process.parts.storage = &made->storage;
  storage_watch_.watch(process);
  dht::testing::simulation::use_tiny_pages(process, run_seed_);
  process.parts.server.request_memory = made->memory;
  process.options.forward_after_last_leave = true;
  for (const std::size_t member : members_) {
    process.options.join += (process.options.join.empty() ? "" : ",") + to_string(cluster().address(member));
    process.options.expect = static_cast<std::uint32_t>(members_.size());
  }
  processes_[process.node] = made.get();
  return made;
}

void Fleet::serve(std::size_t place) {
  Process& process = *processes_.at(place);
  const auto on_stopped = [this, place](const dht::Status& status) {
    if (status) seen_.stall("progress", world_.name(place) + " cannot stop: " + status.message);
    after(0s, place, [this, place] { stop(place); });
  };
  process.server.emplace(Server::Parts{cluster().node(place), cluster().scheduler(place), *process.memory, seen_,
                                       process.log, setting_.durable, runs_by_slot_, on_stopped},
                         dice_.roll());
}

Server& Fleet::server(std::size_t place) { return *processes_.at(place)->server; }

Duration Fleet::deadline(Protocol protocol) const {
  return std::max<Duration>(protocol == Protocol::http ? 5s : 4s, 2 * *setting_.node.lease + 1s);
}

Duration Fleet::time_since_pause(std::size_t place) {
  return world_.timeline().now() - processes_.at(place)->paused_until;
}

bool Fleet::has_crashed_since(std::size_t place, Instant time) const {
  return last_crashes_.contains(place) && last_crashes_.at(place) >= time;
}

void Fleet::after(Duration delay, std::size_t place, dht::Function<void()> task) {
  planned_.after(delay, [this, place, incarnation = world_.incarnation(place), task = std::move(task)]() mutable {
    if (world_.incarnation(place) == incarnation) task();
  });
}

Duration Fleet::draw_length() {
  return has_long_faults_ ? dice_.between(kLongestFault / 4, kLongestFault) : dice_.any_scale(10ms, kLongestFault);
}

void Fleet::inject_faults() {
  next_fault_.after(dice_.between(Duration{0}, 2 * setting_.pace), [this] {
    inject_faults();
    if (running().empty()) return;
    const std::size_t place = dice_.pick(running());
    if (dice_.percent(7)) return add_load(place);
    const Fault fault = kInjected[dice_.below(kInjected.size())];
    if (!setting_.faults.contains(fault) || cluster().is_paused(place) || !inject(fault, place)) return;
    ++counts_[fault];
  });
}

bool Fleet::inject(Fault fault, std::size_t place) {
  switch (fault) {
    case Fault::delay:
      return network_.delay();
    case Fault::lost_connection:
      return network_.lose_connections();
    case Fault::one_way_cut:
    case Fault::two_way_cut:
      return network_.cut(fault == Fault::one_way_cut);
    case Fault::long_cut:
      return has_long_faults_ ? isolate(place) : network_.cut_for_long();
    case Fault::pause:
      return pause(place);
    case Fault::process_crash:
      return crash(place, Crash::process);
    case Fault::machine_crash:
      return crash(place, Crash::machine);
    case Fault::power_cut:
      return dice_.percent(25) && cut_power();
    case Fault::orderly_restart:
      if (place == leaver_ || !server(place).is_serving()) return false;
      server(place).begin_stop();
      return true;
    case Fault::join:
      return join();
    case Fault::leave:
      return leave(place);
    default:
      return false;
  }
}

/// Write pressure makes even small requests wait in the Admission.
void Fleet::add_load(std::size_t place) {
  const Duration length = draw_length();
  const bool is_for_scripts = has_lasting_pressure_ || dice_.percent(50);
  trace_.line("fault: {} has {} for {} s", world_.name(place),
              is_for_scripts ? "busy script threads" : "write pressure", in_seconds(Instant{length}));
  if (is_for_scripts) return server(place).scripts().occupy(length);
  PressuredStorage& storage = processes_.at(place)->storage;
  storage.pressure = dht::kMostWritePressure;
  after(length, place, [&storage] { storage.pressure = 0; });
}

bool Fleet::isolate(std::size_t place) {
  const Duration length = draw_length();
  trace_.line("fault: {} is cut off for {} s", world_.name(place), in_seconds(Instant{length}));
  for (const std::size_t other : members_) {
    if (other == place) continue;
    const std::pair link(cluster().address(place), cluster().address(other));
    cluster().network().cut(link.first, link.second);
    planned_.after(length, [this, link] { cluster().network().heal(link.first, link.second); });
  }
  return true;
}

bool Fleet::pause(std::size_t place) {
  const Duration length = draw_length();
  trace_.line("fault: {} pauses for {} s", world_.name(place), in_seconds(Instant{length}));
  processes_.at(place)->paused_until = world_.timeline().now() + length;
  cluster().pause(place);
  after(length, place, [this, place] { cluster().resume(place); });
  return true;
}

/// In memory, each partition must keep a copy, and the voters their majority.
bool Fleet::crash(std::size_t place, Crash kind, std::optional<Duration> downtime) {
  if (place == leaver_) return false;
  if (!setting_.durable && (unrest() || world_.newest_map()->voters.size() < 3)) return false;
  trace_.line("fault: the {} of {} crashes", kind == Crash::machine ? "machine" : "process", world_.name(place));
  world_.crash(place, kind);
  server(place).detach();  // the node is destroyed in a later task
  ++crashes_;
  last_crashes_[place] = world_.timeline().now();
  restart_later(place, downtime);
  return true;
}

bool Fleet::crash_for(std::size_t place, Duration downtime) {
  const Fault fault = dice_.percent(50) ? Fault::process_crash : Fault::machine_crash;
  if (!setting_.faults.contains(fault)) return false;
  if (!crash(place, fault == Fault::machine_crash ? Crash::machine : Crash::process, downtime)) return false;
  ++counts_[fault];
  return true;
}

bool Fleet::cut_power() {
  for (const std::size_t place : running())
    crash(place, Crash::machine);
  return true;
}

bool Fleet::join() {
  if (leaver_ || members_.size() >= kMostMembers) return false;
  const std::size_t place = world_.add();
  trace_.line("fault: {} joins", world_.name(place));
  members_.push_back(place);
  serve(place);
  return true;
}

/// False while a node may join, because it could follow a leaving member into another cluster.
bool Fleet::are_members_settled() {
  const dht::ClusterMapPtr map = world_.newest_map();
  return map && !leaver_ && std::ranges::all_of(members_, [&](std::size_t place) {
           if (!world_.is_running(place) || !server(place).is_serving() || !world_.is_at_home(place)) return false;
           const dht::NodeRecord* const record = map->find(world_.id(place));
           return record != nullptr && record->state == dht::NodeState::active;
         });
}

/// Its clients stay. A node in memory also leaves when it stops.
bool Fleet::leave(std::size_t place) {
  if (members_.size() < 2 || !are_members_settled()) return false;
  trace_.line("fault: {} leaves", world_.name(place));
  leaver_ = place;
  std::erase(members_, place);
  setting_.durable || dice_.percent(30) ? ask_to_leave(place) : server(place).begin_stop();
  return true;
}

void Fleet::ask_to_leave(std::size_t place) {
  if (cluster().is_paused(place)) return after(100ms, place, [this, place] { ask_to_leave(place); });
  if (!world_.is_at_home(place)) return stop(place);
  cluster().node(place).leave([this, place](const dht::Status&) {
    if (place == leaver_) after(dice_.any_scale(10ms, 2s), place, [this, place] { ask_to_leave(place); });
  });
}

void Fleet::stop(std::size_t place) {
  trace_.line("{} ends", world_.name(place));
  place == leaver_ ? leaver_.reset() : restart_later(place);
  server(place).detach();
  world_.stop(place);
}

void Fleet::restart_later(std::size_t place, std::optional<Duration> downtime) {
  planned_.after(downtime ? *downtime : draw_length(), [this, place] {
    trace_.line("{} restarts", world_.name(place));
    world_.restart(place);
    serve(place);
  });
}

void Fleet::heal() {
  trace_.line("healing begins");
  next_fault_.clear();
  network_.heal();
}

std::optional<std::string> Fleet::unrest() {
  if (!are_members_settled()) return "a member is down, joins, leaves or stops";
  std::vector<dht::NodeStatus> statuses;
  for (const std::size_t place : members_) {
    if (cluster().is_paused(place) || server(place).scripts().time_since_busy() < 0s) return "a member is busy";
    statuses.push_back(cluster().node(place).status());
  }
  return dht::testing::simulation::unrest(statuses);
}

void Fleet::check_trees() {
  dht::testing::simulation::check_trees_at_rest(cluster(), storage_watch_, seen_.findings,
                                                [this] { return running(); });
}

void Fleet::end_all() {
  cluster().run_for(0s);  // destroys the crashed processes
  for (const std::size_t place : running())
    stop(place);
}

}  // namespace sim::server
