#include <algorithm>

#include <dht/testing/faults.h>

namespace dht::testing {
namespace {

constexpr std::array<FaultDescription, kFaults> kDescriptions{{
    {Fault::delay, "delay", "messages take up to a hundred times longer for a while"},
    {Fault::lost_connection, "lost_connection", "connections break with all that is on its way"},
    {Fault::one_way_cut, "one_way_cut", "what one node sends does not arrive, what it is sent does"},
    {Fault::two_way_cut, "two_way_cut", "nothing gets through between some nodes"},
    {Fault::slow_storage, "slow_storage", "storage answers late and not in order, all through the run"},
    {Fault::drift, "drift", "clocks gain or lose up to 4.5 %"},
    {Fault::wall_clock, "wall_clock", "a node's wall clock is set"},
    {Fault::pause, "pause", "a process stands still for a while, as after SIGSTOP"},
    {Fault::process_crash, "process_crash", "a process ends in mid-sentence, its connections are reset"},
    {Fault::machine_crash, "machine_crash", "a machine falls silent"},
    {Fault::restart, "restart", "a process that ended starts again, under its name and address"},
    {Fault::join, "join", "a node joins, with entries of its own"},
    {Fault::leave, "leave", "a node leaves; later it joins again or ends"},
    {Fault::forget, "forget", "an operator gives up a node that is down, dead or not"},
    {Fault::late_grant, "late_grant", "a node hears late what its leader grants it, and then falls silent"},
    {Fault::duel, "duel", "a leader comes back just as another one is being elected, which does not hear it"},
    {Fault::disk, "disk",
     "nodes keep what they have on disk, and a crash takes what is not synced: all through the run"},
    {Fault::power_cut, "power_cut", "some nodes, or all, lose power at once, and come back (needs disk)"},
    {Fault::orderly_restart, "orderly_restart", "members hand over, end, and start again (needs disk)"},
    {Fault::lost_disk, "lost_disk", "a member's disk is exchanged for an empty one (needs disk)"},
    {Fault::old_directory, "old_directory", "a member's directory is put back from a snapshot (needs disk)"},
    {Fault::doubled_directory, "doubled_directory",
     "a second process starts with a copy of a member's directory (needs disk)"},
    {Fault::new_address, "new_address", "a member stops and starts at another address (needs disk)"},
    {Fault::forced_recovery, "forced_recovery",
     "at the end most members are missing, an operator recovers the cluster, and they come back (needs disk)"},
    {Fault::zone_outage, "zone_outage", "a whole zone is cut off for a while, or loses power and comes back"},
    {Fault::lost_zone, "lost_zone", "at the end one of three or more zones is lost for good, and no operator helps"},
    {Fault::slow_disk, "slow_disk", "one disk, or all, take up to three leases for a sync for a while (needs disk)"},
    {Fault::hanging_disk, "hanging_disk", "a disk completes no sync for a while (needs disk)"},
    {Fault::small_frames, "small_frames", "only small frames pass between some nodes, as with a wrong MTU"},
    {Fault::long_cut, "long_cut", "a single link is cut for up to twenty leases, one way or both"},
    {Fault::set_copies, "set_copies", "an operator changes the number of copies and their minimum"},
    {Fault::unsynced, "unsynced",
     "no write is synced, so a power cut loses acknowledged writes (needs disk, power_cut)"},
    {Fault::transaction_crash, "transaction_crash",
     "the primary of a home or a participant crashes at one step of a transaction"},
}};

constexpr std::array<FrozenFaultDescription, kFrozenFaults> kFrozenDescriptions{{
    {FrozenFault::none, "none", "nothing fails"},
    {FrozenFault::link_cut, "link_cut", "nothing passes between two members"},
    {FrozenFault::one_way_link_cut, "one_way_link_cut", "nothing passes from one member to another"},
    {FrozenFault::member_cut, "member_cut", "a member is cut off from several peers, but not from the leader"},
    {FrozenFault::small_frames_link, "small_frames_link", "only small frames pass between two members"},
    {FrozenFault::small_frames_member, "small_frames_member", "only small frames pass on all links of a member"},
    {FrozenFault::silent_machine, "silent_machine", "a machine crashes and resets no connection"},
    {FrozenFault::hanging_name, "hanging_name", "a process crashes, and look-ups of its name hang"},
    {FrozenFault::paused_leader, "paused_leader", "the leader is paused, as after SIGSTOP"},
    {FrozenFault::hanging_disk, "hanging_disk", "one disk completes no sync, or no call at all"},
    {FrozenFault::slow_disk, "slow_disk", "one disk takes more than a lease for a sync"},
    {FrozenFault::busy_disk, "busy_disk", "one disk takes most of a lease for a sync"},
    {FrozenFault::all_disks_slow, "all_disks_slow", "all disks take up to three leases for a sync"},
    {FrozenFault::dead_loop, "dead_loop", "a member's event loop stands still, while its membership runs"},
}};

}  // namespace

std::span<const FaultDescription, kFaults> fault_descriptions() noexcept { return kDescriptions; }

std::string_view to_string(Fault fault) noexcept { return kDescriptions[static_cast<std::size_t>(fault)].name; }

std::optional<Fault> find_fault(std::string_view name) noexcept {
  const auto found = std::find_if(kDescriptions.begin(), kDescriptions.end(),
                                  [&](const FaultDescription& description) { return description.name == name; });
  if (found == kDescriptions.end()) return std::nullopt;
  return found->fault;
}

std::span<const FrozenFaultDescription, kFrozenFaults> frozen_fault_descriptions() noexcept {
  return kFrozenDescriptions;
}

std::string_view to_string(FrozenFault fault) noexcept {
  return kFrozenDescriptions[static_cast<std::size_t>(fault)].name;
}

std::optional<FrozenFault> find_frozen_fault(std::string_view name) noexcept {
  const auto found = std::ranges::find(kFrozenDescriptions, name, &FrozenFaultDescription::name);
  if (found == kFrozenDescriptions.end()) return std::nullopt;
  return found->fault;
}

}  // namespace dht::testing
