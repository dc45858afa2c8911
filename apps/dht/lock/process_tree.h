// Functions that find and signal the descendants of this process through Linux's /proc.
//
// All ids are those of /proc. They differ from the ids of `getpid` and `kill` if /proc belongs to an outer PID
// namespace, as under `unshare --pid`.
//
// Thread rule: plain functions.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace dht_tool {

struct Process {
  int id = 0;
  int parent = 0;
  std::uint64_t start_ticks = 0;  ///< tells this process from a later one with the same id
  char state = 0;                 ///< as ps prints it
  std::string name{};

  bool is_stopped() const noexcept { return state == 'T'; }
  bool is_zombie() const noexcept { return state == 'Z' || state == 'X'; }
};

/// Returns the numeric names in a directory of /proc, the highest first. Throws CommandError if /proc is missing.
std::vector<int> list_numbers(const char* directory);

/// Returns parents before their children. Omits each process of `excluded` with its descendants. May miss a process
/// that starts or changes its parent during the call.
std::vector<Process> find_descendants(const std::vector<Process>& excluded = {});
/// Never signals a later process with the same id. Returns false if the signal is not permitted.
bool send_signal(const Process& process, int number);
/// Kills each child as soon as it is found, the newest first. So it also hits a process that forks and exits in a loop,
/// which is gone before `find_descendants` returns.
void kill_children();
/// Such as "412 (ssh), 415 (sudo, which dht may not signal)". Omits zombies, and names only the first few processes.
std::string describe_processes(const std::vector<Process>& processes);

}  // namespace dht_tool
