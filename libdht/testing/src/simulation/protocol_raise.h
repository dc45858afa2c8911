// ProtocolRaise: an operator raises the protocol version of an upgraded cluster at a random moment, and repeats the
// request until the newest map has kNewestProtocol.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstdint>

#include "dice.h"
#include "operation_recorder.h"
#include "planned_tasks.h"
#include "trace.h"

namespace dht::testing::simulation {

class ProtocolRaise {
 public:
  ProtocolRaise(OperationRecorder& recorder, const Trace& trace, std::uint64_t seed)
      : recorder_(recorder), trace_(trace), dice_(seed), planned_(recorder.world().timeline()) {}

  /// The first request comes within `time`.
  void start(Duration time) {
    planned_.after(dice_.between(Duration{1}, time), [this] { ask(); });
  }
  void stop() { planned_.clear(); }

 private:
  void ask();

  OperationRecorder& recorder_;
  const Trace& trace_;
  Dice dice_;
  PlannedTasks planned_;
};

}  // namespace dht::testing::simulation
