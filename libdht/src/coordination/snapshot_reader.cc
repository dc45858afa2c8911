#include "coordination/snapshot_reader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <fmt/format.h>

namespace dht::client {
namespace {

/// Clients are served for this time between two holds.
constexpr std::chrono::milliseconds kPauseBetweenCuts{500};
/// Together with the pauses, enough for a failover.
constexpr unsigned kMostCutAttempts = 40;

}  // namespace

SnapshotReader::SnapshotReader(Table& table, WatchOptions options, FindCut find_cut, bool with_pages)
    : table_(table),
      find_cut_(std::move(find_cut)),
      watch_(std::move(options), table.time_source()),
      with_pages_(with_pages) {}

void SnapshotReader::next(PageHandler handler) {
  cut_.empty() && pause_ && pause_->is_spent() ? try_cut(std::move(handler)) : read(std::move(handler));
}

/// No page is read meanwhile, so no event that was delivered is after the cut.
void SnapshotReader::try_cut(PageHandler handler) {
  find_cut_([this, handler = std::move(handler)](std::error_code error, std::vector<ChangeStamp> cut) mutable {
    if (error && error != Errc::not_applied) return handler({error, {}}, {});
    if (error && ++attempts_ >= kMostCutAttempts && attempts_ * kPauseBetweenCuts >= watch_.options().deadline) {
      return handler(
          {error, fmt::format("The members could not be stopped at one instant, in {} attempts. All partitions "
                              "must be served, and all members must answer within half a second. Try again later.",
                              attempts_)},
          {});
    }
    cut_ = std::move(cut);
    pause_.emplace(table_.time_source(), kPauseBetweenCuts);
    if (!error) watch_.catch_up();
    read(std::move(handler));
  });
}

void SnapshotReader::read(PageHandler handler) {
  ChangeQuery query = watch_.query();
  query.with_pages = with_pages_;
  if (pause_) query.wait = pause_->left();
  table_.read_changes(query, [this, handler = std::move(handler)](std::error_code error, ChangePage page) mutable {
    on_page(error, std::move(page), std::move(handler));
  });
}

void SnapshotReader::on_page(std::error_code error, ChangePage page, PageHandler handler) {
  if (page.is_gone) {
    return handler(
        {Errc::not_applied,
         "Changes were lost while the entries were read, because a node has restarted, or because the reader "
         "was too slow. Try again. If it fails again, give the nodes a larger --watch-history."},
        {});
  }
  SnapshotPage result;
  if (Status status = watch_.take(error, std::move(page), result.events)) return handler(std::move(status), {});
  if (std::ranges::contains(result.events, WatchEvent::Kind::synced, &WatchEvent::kind)) {
    result.is_last = !cut_.empty();
    pause_.emplace(table_.time_source(), std::chrono::milliseconds(0));
  }
  std::erase_if(result.events, [this](const WatchEvent& event) {
    const auto [partition, stamp] = event.position;
    return event.kind > WatchEvent::Kind::erase || (partition < cut_.size() && stamp > cut_[partition]);
  });
  handler({}, std::move(result));
}

}  // namespace dht::client
