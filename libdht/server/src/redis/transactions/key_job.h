// run_key_job: carries out commands whose keys may be in any hash slots. They are one transaction, or the part of
// each slot is, and the parts run side by side. The job goes on if the client disconnects, so that no command is left
// half done.
//
// Thread rule: called on the connection's thread. The handler is called there, too, in a later task.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <system_error>
#include <vector>

#include <dht/function.h>

#include "listener/protocol.h"
#include "redis/service.h"
#include "redis/transactions/command_transaction.h"
#include "redis/transactions/execution.h"

namespace dhtd::redis {

/// What a command needs after its CommandCall has ended.
struct JobContext {
  RedisService& service;
  listener::SessionHost& host;
  dht::Table& table;            ///< with the rights that the client had when the command began
  access::Database database{};  ///< of `table`
};

struct KeyJob {
  std::vector<TranslatedCommand> commands{};  ///< their arguments must be valid until the handler is called
  RespVersion version = RespVersion::two;
  KeyWork work = kWorkBySlot;
  WatchedVersions watched{};  ///< if not empty, `work` must be indivisible
  /// True: a slot gets several transactions if it has too many steps, or spans partitions. False: the job fails.
  bool may_split_slots = false;
  /// If all replies together are larger, the job fails with kReplyLimit after its transactions, and builds no reply.
  std::optional<std::size_t> max_reply_bytes{};
  std::string earlier_replies{};  ///< the job's replies follow them, and they count for the limit

  /// See CommandTransaction::exceeded_limit.
  std::string_view exceeded_limit(const JobContext& context);
};

/// The result of commands that need several operations of the table.
struct JobResult {
  std::error_code error{};
  std::string_view limit{};  ///< if the error is too_large: the limit that was hit, where it is known
  std::string stop_reply{};  ///< if the server has stopped a script or refused a write: its reply
  bool has_written = false;  ///< true if a transaction with a writing step has succeeded, even if another one failed
  bool is_only_reply_dropped = false;  ///< true if all commands were applied, and the error is about their replies
  bool has_watched_key_changed = false;
  std::string replies{};  ///< without an error: one reply for each command
  Rerun rerun = Rerun::none;

  /// Returns the replies, or the reply that describes the error.
  std::string to_reply(const ClusterAdmin& admin) &&;
};
using JobHandler = dht::Function<void(JobResult)>;

void run_key_job(const JobContext& context, KeyJob job, JobHandler handler);
/// The same for one command.
void run_key_job(const JobContext& context, Translation command, RespVersion version, JobHandler handler,
                 const KeyWork& work = kWorkBySlot);

}  // namespace dhtd::redis
