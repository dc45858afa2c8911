#include "watched_groups.h"

#include <optional>
#include <string>
#include <utility>

#include "../watched_keys.h"

namespace dht::testing::simulation {

WatchedGroups::WatchedGroups(Cluster& cluster, const KeyPartitions& partitions, Table& watched, std::uint64_t seed)
    : cluster_(cluster),
      events_(std::make_shared<OwnEvents>(partitions, /*has_names=*/true, seed)),
      planned_(cluster.timeline()),
      watch_(watched, {.prefix = std::string(kWatchedPrefix)}) {
  read();
}

void WatchedGroups::burst(Table& node, std::chrono::milliseconds deadline) {
  for (const OwnEvents::Write& write : events_->draw_burst(/*is_raised=*/true)) {
    node.transact(write.steps, {deadline},
                  [weak = std::weak_ptr(events_), write](std::error_code error, const TransactionResult& result) {
                    if (const auto events = weak.lock(); events && !error) events->note_success(write, result);
                  });
  }
}

void WatchedGroups::read() {
  // Only the destructor cancels, while `events_` still exists.
  watch_.next([this, weak = std::weak_ptr(events_)](std::error_code error, WatchEvent event) {
    if (error != Errc::cancelled && !weak.expired()) on_event(error, std::move(event));
  });
}

void WatchedGroups::on_event(std::error_code error, WatchEvent event) {
  for (std::optional<WatchEvent> next = std::move(event); !error && next; next = watch_.try_next())
    events_->note_event(*next);
  planned_.after(std::chrono::milliseconds(error ? 50 : 1), [this] { read(); });
}

void WatchedGroups::judge(Findings& findings) {
  const auto has_caught_up = [this] { return !events_->is_behind(); };
  if (!has_caught_up() && !cluster_.run_until(has_caught_up, kWatchPatience))
    findings.add("own events", "at rest a watch lacks an acknowledged change");
  findings.add("own events", events_->first_fault());
}

}  // namespace dht::testing::simulation
