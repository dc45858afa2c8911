#include "tree_watch.h"

#include <chrono>
#include <optional>
#include <utility>

#include "model/reserved_keys.h"

namespace dht::testing::simulation {

TreeWatch::TreeWatch(Table& table, Timeline& timeline, Findings& findings, const std::string& prefix, Mode mode,
                     Function<void(const TreeSight&)> on_sight)
    : findings_(findings),
      mode_(mode),
      on_sight_(std::move(on_sight)),
      planned_(timeline),
      watch_(table, {.prefix = prefix, .with_values = mode != Mode::versions, .summarizes = mode == Mode::summaries}) {
  read();
}

void TreeWatch::read() {
  watch_.next([this, alive = std::weak_ptr(lifetime_)](std::error_code error, WatchEvent event) {
    if (!alive.expired()) on_event(error, std::move(event));
  });
}

void TreeWatch::on_event(std::error_code error, WatchEvent event) {
  is_cut_off_ = error == Errc::unreachable || error == Errc::no_cluster || error == Errc::conflict;
  if (error == Errc::too_large || error == Errc::corrupt || error == Errc::incomplete)
    findings_.add("lawful answers", "a watch of collections fails with: " + error.message());
  for (std::optional<WatchEvent> next = std::move(event); !error && next; next = watch_.try_next())
    take(*next);
  planned_.after(std::chrono::milliseconds(error ? 200 : 1), [this] { read(); });
}

void TreeWatch::take(const WatchEvent& event) {
  if (event.kind == WatchEvent::Kind::reset) versions_.clear();
  if (event.kind != WatchEvent::Kind::put && event.kind != WatchEvent::Kind::erase) return;
  if (base::is_reserved_key(event.key)) return findings_.add("hidden pages", "a watch shows a reserved key");
  versions_[event.key] = event.kind == WatchEvent::Kind::put ? event.entry.version : 0;
  if (event.kind == WatchEvent::Kind::erase || mode_ == Mode::versions) return;
  const TreeSight sight = sight_of_tree(event.key, event.entry);
  if (!sight.elements && mode_ == Mode::values)
    findings_.add("watched collections", "a watch with values gets a summary of " + event.key);
  if (!sight.elements) ++findings_.trees().watched_summaries;
  on_sight_(sight);
}

}  // namespace dht::testing::simulation
