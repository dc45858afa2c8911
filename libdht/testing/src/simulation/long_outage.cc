#include "long_outage.h"

#include <chrono>
#include <cstddef>
#include <system_error>
#include <vector>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

constexpr unsigned kOutagePercent = 30;
/// Longer than five leases plus the greatest difference of two wall clocks.
constexpr Duration kShortestOutage = std::chrono::minutes(1);
constexpr Duration kLongestOutage = std::chrono::minutes(3);
constexpr Duration kLongestReturn = std::chrono::minutes(2);
constexpr Duration kPauseBetweenReads = std::chrono::milliseconds(10);
constexpr std::string_view kExpiredInOutage = "{outage}-expired";
constexpr std::string_view kOutlastsOutage = "{outage}-outlasts";

/// With a program's partitioner a listing asks every partition, so its first pages may be empty.
bool is_listed(Table& table, std::string_view key, std::error_code& error) {
  TablePage page = table.list(0, {.prefix = key}, error);
  while (!error && page.entries.empty() && page.next != 0)
    page = table.list(page.next, {.prefix = key}, error);
  return !page.entries.empty();
}

}  // namespace

void LongOutage::run(const Setting& setting) {
  if (!setting.faults.contains(Fault::power_cut) || setting.is_large() || !dice_.percent(kOutagePercent)) return;
  Table& table = world_.cluster().table(dice_.pick(world_.all(Standing::member)));
  std::error_code error;
  table.put(kOutlastsOutage, "stays", {.ttl = (kLongestOutage + kLongestReturn) * 2}, error);
  if (!error) table.put(kExpiredInOutage, "goes", {.ttl = std::chrono::seconds(1)}, error);
  if (error) return;  // a connection may be half-open since a machine rebooted

  lifecycle_.cancel_plans();
  const std::vector<std::size_t> places = world_.running();
  const Duration outage = dice_.between(kShortestOutage, kLongestOutage);
  trace_.line("fault: all nodes lose power, until {}", in_seconds(world_.timeline().now() + outage));
  for (const std::size_t place : places)
    lifecycle_.crash(place, MemoryNetwork::Crash::machine);
  world_.cluster().run_for(outage);
  for (const std::size_t place : places)
    lifecycle_.restart(place);
  check(kExpiredInOutage, /*must_exist=*/false);
  if (setting.faults.contains(Fault::unsynced)) return findings_.excuse(Excuse::loss_without_syncs);
  check(kOutlastsOutage, /*must_exist=*/true);
}

void LongOutage::check(std::string_view key, bool must_exist) {
  const Instant limit = world_.timeline().now() + kLongestReturn;
  for (; findings_.empty() && world_.timeline().now() < limit; world_.cluster().run_for(kPauseBetweenReads)) {
    const std::vector<std::size_t> members = world_.all(Standing::member);
    if (members.empty()) continue;
    const std::size_t place = dice_.pick(members);
    Table& table = world_.cluster().table(place);
    std::error_code error;
    const bool exists = dice_.percent(50) ? table.get(key, error).has_value() : is_listed(table, key, error);
    if (error || !world_.is_running(place) || !world_.is_at_home(place)) continue;
    if (exists != must_exist)
      findings_.add("bounded expiry",
                    fmt::format("after an outage of minutes {} is {}", key, exists ? "shown" : "gone"));
    return;
  }
  findings_.add({Ending::stall, "progress", fmt::format("after an outage of minutes nobody serves {}", key), {}});
}

}  // namespace dht::testing::simulation
