// bench_growth: what grows with the size of a cluster: the cluster map, the messages between idle nodes, the work of
// the leader and of the planner, and the cost of one more node.
//
//   bench_growth                     all figures: about a minute
//   bench_growth NODES PARTITIONS    one size; with --disk behind it, the whole nodes have simulated disks
//   bench_growth --brief             a few seconds: checks that it runs and that no figure is far too large
//
// It prints these tables:
// - maps and plans alone, with three equal zones and with very unequal ones
// - a real leader with simulated other nodes, for clusters that are too large to run as a whole
// - whole nodes on virtual time (libdht/testing). Virtual time stands still while a node computes, so the duration of a
//   join is that of its messages. The processor time beside it is that of all nodes.
#include <chrono>
#include <cstdio>
#include <exception>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "figures.h"
#include "leader_alone.h"
#include "plans.h"
#include "whole_nodes.h"

namespace dht::growth {

namespace {

struct Size {
  std::size_t nodes;
  std::uint32_t partitions;
};
using Sizes = std::vector<Size>;

constexpr double kAsksPerSecond = 4;  ///< heartbeats of each node, with the default lease

void say(std::string_view line) {
  fmt::print("{}\n", line);
  std::fflush(stdout);
}

/// Throws if the condition does not hold. For conditions that must hold at any size and do not depend on a clock.
void require(bool holds, std::string_view what) {
  if (!holds) throw std::runtime_error("not as it must be: " + std::string(what));
}

/// A join copies about one node's share of the partitions, a little more because shares are rounded. Many partitions
/// move at the same time, so there are few changes of the map.
void check_join(std::uint64_t changes, std::uint64_t copies, std::uint64_t share) {
  constexpr std::uint64_t kAtATime = 64;
  require(copies <= share + share / 4 + 8, "a join copies about one node's share");
  require(changes <= 12 + 4 * (copies / kAtATime + 1), "a join changes the map a few times for many partitions");
}

void measure(const Size& size, const Plans& plans) {
  say(fmt::format("{:>6} {:>10} {:>9} {:>9.0f} {:>9.0f} {:>10.0f} {:>10.0f} {:>12.0f} {:>11} {:>11} {:>7}", size.nodes,
                  size.partitions, plans.map_bytes, plans.encode, plans.decode, plans.join, plans.leave,
                  plans.exchanges, plans.copies_for_join, plans.copies_for_leave, plans.share));
  require(plans.copies_for_join <= plans.share + plans.share / 4 + 8, "a join copies about one node's share");
}

void print_plans(const Sizes& sizes) {
  say("Maps and plans (us of the processor; copies to be made, and one node's share)");
  say(fmt::format("{:>6} {:>10} {:>9} {:>9} {:>9} {:>10} {:>10} {:>12} {:>11} {:>11} {:>7}", "nodes", "partitions",
                  "map bytes", "encode us", "decode us", "join us", "leave us", "exchanges us", "join copies",
                  "leave cop.", "share"));
  for (const Size& size : sizes)
    measure(size, measure_plans(size.nodes, size.partitions));
}

void print_zone_plans(const Size& size) {
  say("\nPlans with one shared zone, and a zone for each other node (us of the processor)");
  say(fmt::format("{:>6} {:>10} {:>10} {:>10} {:>10}", "nodes", "partitions", "shared by", "join us", "loss us"));
  for (const std::size_t shared : {std::size_t{1}, size.nodes / 2, size.nodes * 9 / 10}) {
    const ZonePlans plans = measure_zone_plans(size.nodes, size.partitions, shared);
    say(fmt::format("{:>6} {:>10} {:>10} {:>10.0f} {:>10.0f}", size.nodes, size.partitions, shared, plans.join,
                    plans.loss));
  }
}

std::string describe(const Rest& rest) {
  const double seconds = std::chrono::duration<double>(rest.time).count();
  const Traffic& traffic = rest.traffic;
  const auto rate = [&](std::uint64_t count) { return static_cast<double>(count) / seconds; };
  require(traffic.maps.messages == 0, "no maps are sent at rest");
  return fmt::format("{:>8.0f} {:>8.0f} {:>9.1f} {:>9.1f}", rate(traffic.all.messages), rate(traffic.leader.messages),
                     rate(traffic.all.bytes) / 1e3, rate(traffic.leader.bytes) / 1e3);
}

std::string describe(const Join& join) {
  check_join(join.changes, join.copies, join.ideal);
  require(join.traffic.whole_maps.messages <= 3, "only the joining node gets whole maps");
  return fmt::format("{:>8.0f} {:>7} {:>7} {:>7} {:>9} {:>6} {:>8.1f} {:>7.1f}",
                     std::chrono::duration<double, std::milli>(join.time).count(), join.changes, join.copies,
                     join.ideal, join.traffic.maps.messages, join.traffic.whole_maps.messages,
                     static_cast<double>(join.traffic.maps.bytes) / 1e6, join.processor_seconds);
}

void print_whole_nodes(const Sizes& sizes, Duration time, bool is_durable = false) {
  say("\nWhole nodes on virtual time, a lease of 1 s: control messages at rest, then one more node joins");
  say(fmt::format("{:>6} {:>10} | {:>8} {:>8} {:>9} {:>9} | {:>8} {:>7} {:>7} {:>7} {:>9} {:>6} {:>8} {:>7}", "nodes",
                  "partitions", "msg/s", "leader", "kB/s", "leader", "join ms", "changes", "copies", "ideal",
                  "maps sent", "whole", "map MB", "CPU s"));
  for (const Size& size : sizes) {
    WholeNodes nodes(size.nodes, size.partitions, is_durable);
    const std::string rest = describe(nodes.rest(time));
    say(fmt::format("{:>6} {:>10} | {} | {}", size.nodes, size.partitions, rest, describe(nodes.join_one_more())));
  }
}

void print_leader(const Sizes& sizes) {
  say("\nA leader alone, the other nodes played: heartbeats at 4 a second of each node, then one more node joins");
  say(fmt::format("{:>6} {:>10} | {:>12} {:>12} {:>11} {:>9} | {:>7} {:>6} {:>9} {:>9} {:>10} {:>10}", "nodes",
                  "partitions", "us/heartbeat", "answer bytes", "core", "MB/s", "changes", "copies", "maps sent", "MB",
                  "decide ms", "encode ms"));
  for (const Size& size : sizes) {
    LeaderAlone leader(make_map(size.nodes, size.partitions));
    const LedRest rest = leader.rest();
    const double per_second = kAsksPerSecond * static_cast<double>(size.nodes);
    const LedJoin join = leader.join_one_more();
    const ClusterMap& map = leader.map();
    check_join(join.changes, join.copies, map.partitions.size() * map.settings.replicas / map.nodes.size());
    say(fmt::format(
        "{:>6} {:>10} | {:>12.1f} {:>12} {:>10.1f}% {:>9.2f} | {:>7} {:>6} {:>9} {:>9.1f} {:>10.1f} {:>10.1f}",
        size.nodes, size.partitions, rest.us_per_heartbeat, rest.answer_bytes, rest.us_per_heartbeat * per_second / 1e4,
        static_cast<double>(rest.answer_bytes) * per_second / 1e6, join.changes, join.copies, join.maps_sent,
        static_cast<double>(join.map_bytes) / 1e6, join.decide_seconds * 1e3, join.encode_seconds * 1e3));
  }
}

void run_brief() {
  print_plans({{4, 256}, {30, 1024}});
  print_zone_plans({30, 1024});
  print_leader({{4, 256}, {30, 1024}});
  print_whole_nodes({{4, 256}, {12, 256}}, std::chrono::seconds(1));
}

void run_all() {
  Sizes all;
  for (const std::size_t nodes : {10u, 100u, 1000u}) {
    for (const std::uint32_t partitions : {1024u, 4096u, 16384u})
      all.push_back({nodes, partitions});
  }
  print_plans(all);
  print_zone_plans(all.back());
  print_leader(all);
  print_whole_nodes({{10, 1024}, {10, 4096}, {10, 16384}, {100, 1024}, {100, 4096}, {1000, 1024}},
                    std::chrono::seconds(4));
}

void run_one(const Size& size, bool is_durable) {
  print_plans({size});
  print_zone_plans(size);
  print_leader({size});
  print_whole_nodes({size}, std::chrono::seconds(4), is_durable);
}

void run(const std::vector<std::string>& arguments) {
  if (arguments.empty()) return run_all();
  const bool is_durable = arguments.size() == 3 && arguments[2] == "--disk";
  if (arguments.size() == 2 || is_durable) {
    return run_one({std::stoul(arguments[0]), static_cast<std::uint32_t>(std::stoul(arguments[1]))}, is_durable);
  }
  require(arguments[0] == "--brief", "the arguments");
  run_brief();
}

}  // namespace

}  // namespace dht::growth

int main(int argc, char** argv) {
  try {
    dht::growth::run({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    fmt::print(stderr, "{}\n", error.what());
    return 1;
  }
}
