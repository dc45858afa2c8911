#include "snapshot_observer.h"

#include <chrono>
#include <string>
#include <vector>

#include <dht/detail/node_hooks.h>

namespace dht::testing::simulation {

void SnapshotObserver::start() {
  const Duration pause = dice_.between(std::chrono::milliseconds(100), std::chrono::milliseconds(600));
  timer_ = scheduler_.call_later(pause, [this] { begin(); });
}

bool SnapshotObserver::is_usable() const {
  return world_.is_running(place_) && !world_.cluster().is_paused(place_) && world_.is_at_home(place_);
}

void SnapshotObserver::begin() {
  place_ = dice_.below(world_.size());
  if (!is_usable()) return start();
  view_ = {};
  reader_ = std::make_shared<client::SnapshotReader>(
      world_.cluster().table(place_), WatchOptions{.prefix = std::string(kWatchedPrefix)}, [this](CutHandler handler) {
        is_usable() ? detail::NodeHooks::find_cut(world_.cluster().node(place_), std::move(handler))
                    : handler(Errc::stopped, {});
      });
  read();
}

void SnapshotObserver::read() {
  reader_->next([weak = weak_from_this(), kept = reader_](const Status& status, const client::SnapshotPage& page) {
    if (const auto self = weak.lock(); self && !self->is_stopped_) self->on_page(status, page);
  });
}

void SnapshotObserver::on_page(const Status& status, const client::SnapshotPage& page) {
  if (status || !is_usable()) return start();
  for (const WatchEvent& event : page.events)
    view_.apply(event);
  if (page.is_last) {
    on_snapshot_(view_);
    return start();
  }
  timer_ = scheduler_.call_later(dice_.any_scale(std::chrono::microseconds(100), std::chrono::milliseconds(20)),
                                 [this] { read(); });
}

}  // namespace dht::testing::simulation
