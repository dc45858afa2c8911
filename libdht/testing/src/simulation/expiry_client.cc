#include "expiry_client.h"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <system_error>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "client.h"
#include "properties/grace.h"

namespace dht::testing::simulation {
namespace {

/// All keys are in one partition, so that a listing needs one request.
constexpr std::string_view kExpiringPrefix = "{expiring}-";
/// Reads ask for one of this many newest keys.
constexpr std::size_t kRecentExpiringKeys = 4;

std::string expiring_key(std::size_t number) { return fmt::format("{}{}", kExpiringPrefix, number); }

}  // namespace

ExpiryClient::ExpiryClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting,
                           std::uint64_t seed)
    : MemberClient(recorder, losses, setting, seed), lease_(setting.node.lease.value()) {
  set_rest(setting.rest * 4);
}

void ExpiryClient::act(std::size_t place) {
  if (puts_ == 0 || dice_.percent(30)) return put(place);
  if (dice_.percent(50)) return list(place);
  const std::string key = expiring_key(puts_ - 1 - dice_.below(std::min(puts_, kRecentExpiringKeys)));
  dice_.percent(50) ? get(place, key) : transact(place, key);
}

void ExpiryClient::put(std::size_t place) {
  const std::string key = expiring_key(puts_++);
  const auto ttl = std::chrono::ceil<std::chrono::milliseconds>(dice_.any_scale(kLongestTtl / 100, kLongestTtl));
  const Call call = begin(place, "put of " + key);
  recorder_.world().cluster().table(place).put(
      key, "expires", {.deadline = deadline_, .ttl = ttl},
      [this, call, key, ttl, before = with_present_times({})](std::error_code error, WriteResult) {
        // The primary adds the uncertainty of its clock to the expiry: at most one lease.
        if (end(call, error))
          gone_from_[key] = std::max(before.greatest, greatest_present_time()) + ttl + lease_ * (kOverdueLeases + 1);
      });
}

void ExpiryClient::get(std::size_t place, const std::string& key) {
  const Call call = begin(place, "get of " + key);
  recorder_.world().cluster().table(place).get(
      key, {.deadline = deadline_},
      [this, call, key, before = with_present_times({})](std::error_code error, const std::optional<Entry>& entry) {
        if (end(call, error) && entry) note_shown(key, before);
      });
}

void ExpiryClient::transact(std::size_t place, const std::string& key) {
  const Call call = begin(place, "transaction on " + key);
  const std::array steps{TransactionStep::read(key)};
  recorder_.world().cluster().table(place).transact(
      steps, {.deadline = deadline_},
      [this, call, key, before = with_present_times({})](std::error_code error, const TransactionResult& result) {
        if (end(call, error) && result.steps.front().existed) note_shown(key, before);
      });
}

void ExpiryClient::list(std::size_t place) {
  const Call call = begin(place, "listing of expiring entries");
  recorder_.world().cluster().table(place).list(
      0, {.prefix = kExpiringPrefix, .deadline = deadline_},
      [this, call, before = with_present_times({})](std::error_code error, const TablePage& page) {
        if (!end(call, error)) return;
        for (const ListedEntry& found : page.entries)
          note_shown(found.key, before);
      });
}

void ExpiryClient::check_at_rest(Table& table) {
  const TimeRange before = with_present_times({});
  for (const ListedEntry& found : table.list(0, {.prefix = kExpiringPrefix}).entries)
    note_shown(found.key, before);
}

ExpiryClient::TimeRange ExpiryClient::with_present_times(TimeRange range) {
  World& world = recorder_.world();
  for (const std::size_t place : world.running()) {
    if (!world.is_at_home(place)) continue;
    const NodeStatus status = world.cluster().node(place).status();
    if (!status.holds_lease) continue;
    const std::chrono::milliseconds time = cluster_time_of(status, world.cluster().scheduler(place));
    range = {.least = std::min(range.least, time), .greatest = std::max(range.greatest, time)};
  }
  return range;
}

std::chrono::milliseconds ExpiryClient::greatest_present_time() {
  World& world = recorder_.world();
  auto greatest = std::chrono::milliseconds::min();
  for (const std::size_t place : world.running()) {
    if (!world.is_at_home(place)) continue;
    const NodeStatus status = world.cluster().node(place).status();
    greatest = std::max(greatest, cluster_time_of(status, world.cluster().scheduler(place)));
  }
  return greatest;
}

void ExpiryClient::note_shown(const std::string& key, const TimeRange& before) {
  const auto found = gone_from_.find(key);
  if (found == gone_from_.end() || before.least < found->second) return;
  const TimeRange during = with_present_times(before);  // a new leader may have set the time back
  if (during.least < found->second || during.least > during.greatest) return;
  suspect("bounded expiry", key,
          fmt::format("{} is shown {} after it had to be gone", key, during.least - found->second));
}

}  // namespace dht::testing::simulation
