// TreeWatch watches the keys of a TreeClient through a dht::Client: with values, with summaries, or without values.
//
// Thread rule: that of the timeline. The object may end before its cluster.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <system_error>

#include <dht/watch.h>

#include "../findings.h"
#include "../planned_tasks.h"
#include "tree_requests.h"

namespace dht::testing::simulation {

class TreeWatch {
 public:
  enum class Mode : std::uint8_t { values, summaries, versions };

  /// `on_sight` gets what each put shows, unless the mode is `versions`.
  TreeWatch(Table& table, Timeline& timeline, Findings& findings, const std::string& prefix, Mode mode,
            Function<void(const TreeSight&)> on_sight);

  /// By the last event of the key. Zero if the key is absent.
  Version version_of(const std::string& key) const { return versions_.contains(key) ? versions_.at(key) : 0; }
  /// True if the last call has reached no member of the cluster.
  bool is_cut_off() const noexcept { return is_cut_off_; }

 private:
  void read();
  void on_event(std::error_code error, WatchEvent event);
  void take(const WatchEvent& event);

  Findings& findings_;
  const Mode mode_;
  Function<void(const TreeSight&)> on_sight_;
  std::map<std::string, Version> versions_;
  bool is_cut_off_ = false;
  PlannedTasks planned_;
  Watch watch_;
  std::shared_ptr<void> lifetime_ = std::make_shared<bool>();  ///< handlers do nothing once it is destroyed
};

}  // namespace dht::testing::simulation
