// SlotBatch: sends commands that follow each other in one hash slot as one transaction. Otherwise each of them would
// wait for the backups and the disk before the next one begins.
//
// After a definite failure nothing was applied, so the commands are sent singly, and each gets its own result. After an
// unknown outcome nothing is repeated.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "redis/command.h"

namespace dhtd::redis {

class SlotBatch {
 public:
  struct Member {
    std::size_t steps = 0;
    bool writes = false;
    ReplyFunction reply;
    Replier replier;
  };

  bool empty() const noexcept { return members_.empty(); }
  std::size_t size() const noexcept { return members_.size(); }
  /// Returns the command's translation if the command may be added. The first command must write. The translation
  /// refers to the command's arguments, so call `send` before they end.
  std::optional<Translation> translate(const CommandCall& call, SlotUse slots) const;
  void add(const CommandCall& call, SlotUse slots, Translation translation, Replier replier);
  /// Sends the commands, of which there must be at least one. The batch is empty afterwards.
  void send();

 private:
  dht::Table* table_ = nullptr;
  std::chrono::milliseconds deadline_{};
  SlotUse slots_;
  std::vector<Step> steps_;
  std::size_t bytes_ = 0;
  std::vector<std::unique_ptr<const std::string>> edits_;  ///< `steps_` refer to them
  std::vector<Member> members_;
};

}  // namespace dhtd::redis
