// RoomMembers: crashes, restarts, joins and leaves of a room run. None of them may cost an entry or the majority.
//
// Thread rule: that of the timeline. Call no method inside a task.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "../operation_recorder.h"
#include "../trace.h"
#include "room_plan.h"

namespace dht::testing::simulation {

class RoomMembers {
 public:
  RoomMembers(OperationRecorder& recorder, const RoomPlan& plan, const Trace& trace, std::uint64_t seed)
      : recorder_(recorder), world_(recorder.world()), plan_(plan), trace_(trace), dice_(seed) {}

  // These return false, and do nothing, if the cluster cannot spare the member.
  bool crash(std::size_t place);
  bool leave(std::size_t place);

  void restart(std::size_t place);
  /// Starts and repeats the joins and leaves, and ends the nodes that have left. Call it regularly.
  void advance();
  /// Names a node with this standing, in a sentence.
  std::optional<std::string> unfinished(Standing standing) const;

 private:
  bool can_spare(std::size_t place);
  void retire(std::size_t place, std::string_view cause);
  void advance_join(std::size_t place);
  void advance_leave(std::size_t place);

  OperationRecorder& recorder_;
  World& world_;
  const RoomPlan& plan_;
  const Trace& trace_;
  Dice dice_;
  std::map<std::size_t, PendingStatus> requests_;  ///< by place
};

}  // namespace dht::testing::simulation
