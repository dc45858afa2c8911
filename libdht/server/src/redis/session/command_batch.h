// CommandBatch: collects commands that follow each other, and sends them as one transaction (pipeline::GroupSender).
// Otherwise each of them would wait for the backups and the disk before the next one begins. Each command has one hash
// slot. The session decides whether a command of another slot may join.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "pipeline/group_sender.h"
#include "pipeline/group_size.h"
#include "redis/command.h"

namespace dhtd::redis {

class CommandBatch {
 public:
  struct Member {
    SlotUse slots{};
    bool writes = false;
    std::optional<dht::Instant> ttl_counts_from{};  ///< set if an absolute time has become a TTL
    ReplyFunction reply;
    Replier replier;
  };

  bool empty() const noexcept { return members_.empty(); }
  std::size_t size() const noexcept { return members_.size(); }
  /// The batch must not be empty. No write joins a batch that begins with a read.
  bool only_reads() const noexcept { return reads_ == size(); }
  bool is_full() const noexcept { return size_.is_full(keeps_large_results_); }
  /// True if the values of all reads, and of one more, would be few enough bytes for a group.
  bool has_room_for_read(std::size_t value_bytes) const noexcept {
    return (reads_ + 1) * value_bytes <= pipeline::kMostGroupBytes;
  }
  /// The number of reads after the last write.
  std::size_t last_reads() const noexcept { return last_reads_; }
  /// True if `slots` is one slot, and a command of the batch has it.
  bool has_slot(SlotUse slots) const noexcept;
  /// True if all keys are in one slot and one partition.
  bool is_in_one_slot() const noexcept;
  /// Returns the command's translation if the command may be added. The translation refers to the command's
  /// arguments, so call `send` or `copy_arguments` before they end.
  std::optional<Translation> translate(const CommandCall& call, SlotUse slots) const;
  void add(const CommandCall& call, SlotUse slots, Translation translation, Replier replier);
  void copy_arguments();
  /// Sends the commands, of which there must be at least one. The batch is empty afterwards. `policy` is the
  /// connection's.
  void send(pipeline::GroupPolicy& policy);

 private:
  dht::Table* table_ = nullptr;
  const RedisService* service_ = nullptr;
  std::vector<Step> steps_;
  std::size_t bytes_ = 0;
  pipeline::GroupSize size_;
  bool keeps_large_results_ = false;
  std::size_t reads_ = 0;
  std::size_t last_reads_ = 0;
  std::vector<std::unique_ptr<const std::string>> edits_;  ///< `steps_` refer to them
  std::vector<dht::OwnedSteps> copies_;                    ///< the same for the first `copied_steps_`
  std::size_t copied_steps_ = 0;
  std::vector<Member> members_;
  std::vector<pipeline::GroupSender::Member> shapes_;  ///< one for each of `members_`
};

}  // namespace dhtd::redis
