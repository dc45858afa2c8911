#include "watch_client.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "client.h"

namespace dht::testing::simulation {
namespace {

constexpr std::size_t kWatchedCounterKeys = 6;
constexpr std::size_t kFleetingKeys = 4;
constexpr unsigned kWatchedBurstPercent = 5;

/// Leaves out the entries that may expire at any moment.
template <typename Entries>
std::map<std::string, Version> lasting_versions(Entries&& entries) {
  std::map<std::string, Version> versions;
  for (const auto& [key, entry] : entries) {
    if (!entry.ttl) versions[key] = entry.version;
  }
  return versions;
}

}  // namespace

WatchClient::WatchClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting, Table& remote,
                         std::uint64_t seed)
    : MemberClient(recorder, losses, setting, seed),
      remote_(remote),
      is_durable_(setting.durable),
      own_events_(recorder.world().partitions(), /*has_names=*/false, ~seed),
      steady_(std::make_shared<WatchObserver>(recorder, &remote, setting.rest * 16, dice_.roll())),
      roaming_(std::make_shared<WatchObserver>(recorder, nullptr, setting.rest * 16, dice_.roll())),
      snapshots_(std::make_shared<SnapshotObserver>(recorder.world(), dice_.roll(),
                                                    [this](const WatchedView& view) { check_snapshot(view); })) {
  for (std::size_t place = 0; place < recorder.world().size(); ++place)
    seeds_.push_back(recorder.world().cluster().address(place));
  set_rest(setting.rest / 2);
  mirror_.emplace(remote, std::string(kWatchedPrefix), MirrorOptions{.waits_for_entries = false});
  steady_->set_listener([this](const WatchEvent& event) { own_events_.note_event(event); });
  steady_->start();
  roaming_->start();
  snapshots_->start();
}

void WatchClient::act(std::size_t place) {
  if (dice_.percent(kWatchedBurstPercent)) return send_burst(place);
  Table& table = recorder_.world().cluster().table(place);
  const Call call = begin(place, "write of a watched key");
  const auto done = [this, call](std::error_code error, const auto& /*result*/) { end(call, error); };
  const std::string fleeting = fmt::format("{}fleeting-{}", kWatchedPrefix, dice_.below(kFleetingKeys));
  if (dice_.percent(4)) {
    // Other prefixes join and leave the polls of the watched one.
    const std::string other = fleeting.substr(0, dice_.between(1, fleeting.size()));
    table.read_changes({.prefix = other}, [](std::error_code, const ChangePage&) {});
  }
  const std::size_t drawn = dice_.below(20);
  if (drawn == 0) {
    table.erase(fleeting, {.deadline = deadline_}, done);
  } else if (drawn <= 2) {
    table.put(fleeting, "here", {.deadline = deadline_, .ttl = drawn == 1 ? Ttl() : Ttl(kLongestTtl / 4)}, done);
  } else if (drawn <= 6) {
    const std::string right = recorder_.world().partitions().key_beside(kWatchedLeft, kWatchedRight);
    const std::array steps{TransactionStep::add(kWatchedLeft, 1), TransactionStep::add(right, 1)};
    table.transact(steps, {.deadline = deadline_}, done);
  } else {
    const std::string key = fmt::format("{}-{}", kWatchedCounters, dice_.below(kWatchedCounterKeys));
    table.increment(key, 1, {.deadline = deadline_}, [this, call, key](std::error_code error, std::int64_t count) {
      if (end(call, error)) acknowledged_.push_back({key, count});
    });
  }
}

void WatchClient::send_burst(std::size_t place) {
  World& world = recorder_.world();
  const bool is_raised = std::ranges::all_of(world.running(), [&world](std::size_t other) {
    return !world.is_at_home(other) || world.cluster().node(other).map()->least_protocol >= kSharedKeysProtocol;
  });
  if (!is_raised) {
    steady_->expect_merged_flags();
    roaming_->expect_merged_flags();
  }
  for (const OwnEvents::Write& write : own_events_.draw_burst(is_raised)) {
    const Call call = begin(place, "transaction on watched keys");
    world.cluster().table(place).transact(write.steps, {.deadline = deadline_},
                                          [this, call, write](std::error_code error, const TransactionResult& result) {
                                            if (end(call, error)) own_events_.note_success(write, result);
                                          });
  }
}

void WatchClient::check_snapshot(const WatchedView& snapshot) {
  if (!snapshot.has_whole_pair()) suspect("consistent exports", {}, "an export has a part of a transaction");
  const auto is_included = [&](const Increment& write) { return snapshot.count_of(write.key) >= write.count; };
  const auto missing = std::ranges::find_if_not(acknowledged_, is_included);
  const auto later = std::find_if(missing, acknowledged_.end(), is_included);
  if (later == acknowledged_.end()) return;
  suspect("consistent exports", {},
          fmt::format("an export has {} = {}, but not the earlier write {} = {} of the same client", later->key,
                      later->count, missing->key, missing->count));
}

bool WatchClient::has_member_at_a_seed() {
  World& world = recorder_.world();
  return std::ranges::any_of(world.all(Standing::member), [&](std::size_t place) {
    return std::ranges::contains(seeds_, world.cluster().address(place));
  });
}

void WatchClient::check_at_rest(Table& table) {
  snapshots_->stop();
  const auto expected = lasting_versions(table.entries(kWatchedPrefix));
  const auto outdated = [&]() -> std::optional<std::string> {
    if (lasting_versions(roaming_->view().entries()) != expected) return "a resumed watch";
    if (mirror_->status() || lasting_versions(mirror_->entries()) != expected)
      return "the mirror (" + mirror_->status().message + ")";
    if (lasting_versions(steady_->view().entries()) != expected) return "the watch of a dht::Client";
    return std::nullopt;
  };
  Cluster& cluster = recorder_.world().cluster();
  const auto await_watches = [&, limit = cluster.timeline().now() + kWatchPatience] {
    while (outdated() && cluster.timeline().now() < limit)
      cluster.run_for(std::chrono::milliseconds(20));
  };
  await_watches();
  std::error_code remote_error;
  remote_.get(kWatchedLeft, {}, remote_error);
  await_watches();  // a watch that was equal by chance may have been reset during the get
  const bool is_client_lost = remote_error && !has_member_at_a_seed();
  if (is_client_lost && lasting_versions(roaming_->view().entries()) == expected) {
    recorder_.findings().record(Cause::lost_addresses);
    recorder_.findings().excuse(Excuse::unreached_cluster);
  } else if (const auto who = outdated()) {
    recorder_.findings().add("equal mirrors", "at rest " + *who + " differs from the table");
  }
  if (const auto fault = own_events_.first_fault()) suspect("own events", {}, *fault);
  // A restarted node has its entries, but not its journal.
  const bool may_reset = (is_durable_ && recorder_.world().has_ended_a_process()) || losses_.has_declared_any();
  if (!may_reset && steady_->resets() != 0)
    suspect("no needless reset", {}, "a watch was reset, although no node was restarted and no entry was lost");
  mirror_.reset();
  steady_.reset();
  roaming_.reset();
}

}  // namespace dht::testing::simulation
