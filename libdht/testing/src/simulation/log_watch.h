// LogWatch reads the nodes' logs. It copies each line into the trace, and makes findings of the lines that correct
// nodes never cause.
//
// Thread rule: that of the timeline.
#pragma once

#include <functional>
#include <string_view>
#include <utility>

#include <dht/testing/cluster.h>

#include "findings.h"

namespace dht::testing::simulation {

class LogWatch {
 public:
  LogWatch(std::function<void(std::string_view)> trace, Findings& findings)
      : trace_(std::move(trace)), findings_(findings) {}

  /// Sets the log of a new process. This object must outlive the process.
  void watch(const NewProcess& process);
  /// From now on copies may stall.
  void expect_faults() noexcept { expects_faults_ = true; }
  void expect_damage() noexcept { expects_damage_ = true; }

 private:
  void judge(std::string_view line);

  std::function<void(std::string_view)> trace_;
  Findings& findings_;
  bool expects_damage_ = false;
  bool expects_faults_ = false;
};

}  // namespace dht::testing::simulation
