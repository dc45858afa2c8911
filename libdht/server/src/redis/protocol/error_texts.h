// Converts errors of libdht into Redis' error replies. The first word tells a client library what to do. TRYAGAIN: the
// command may be sent again. OUTCOMEUNKNOWN: no library knows this word, so no library repeats the write.
//
// Thread rule: may be called from any thread.
#pragma once

#include <string>
#include <string_view>
#include <system_error>

#include <dht/redis_database.h>

#include "admin/cluster_admin.h"

namespace dhtd::redis {

std::string error_text(std::error_code error);
/// Like `error_text`, for an error of the table. If this node is not ready and knows the cause, the text names it.
/// While keys are locked, the text for not_applied hints at them; see also lock_replies.h.
std::string error_text(std::error_code error, const ClusterAdmin& admin);
/// Like `error_text`, for a command that may have changed some hash slots before the error.
std::string error_text_after_changes(std::error_code error);
/// The error of an EXEC of which one part has written, and another has failed with this error reply.
std::string stop_text_after_changes(std::string_view stop_reply);
/// Like `error_text`, for pub/sub.
std::string message_error_text(std::error_code error);

// What to do about CROSSSLOT, for the error and for the log.
inline constexpr std::string_view kHashTagAdvice =
    "Give the keys the same {tag}: in a library, put one into its key prefix, such as \"{app}:\". All keys of a tag "
    "live in one partition, so one node serves them all.";
inline constexpr std::string_view kDatabaseAdvice =
    "Outside of database 0, the keys k and {k}x are in different slots, so use Redisson only in database 0.";

/// The error of an atomic command whose keys cannot share a transaction.
std::string cross_slot_text(const ClusterAdmin& admin);
/// The error of a script whose keys are in several hash slots.
std::string cross_slot_script_text(dht::RedisDatabase database);
/// The text for not_applied begins with this, unless this node knows the cause.
inline constexpr std::string_view kNoPrimaryInTime =
    "TRYAGAIN the command was not carried out: no primary took it in time.";
inline constexpr std::string_view kLateScript =
    "TRYAGAIN the script was not run to its end, and nothing was changed: slow scripts or a failover have used up "
    "its time. If it loops over large collections, give its keys one {tag}, or shorten the loop.";

// The limits that a command can hit, for `limit_text`.
inline constexpr std::string_view kStepsLimit =
    "a transaction has at most 8192 steps and watched keys in one hash slot (1024 before protocol version 7)";
inline constexpr std::string_view kTransactionBytesLimit =
    "a transaction writes at most 8 MiB, reads at most 64 MiB, and works on at most 64 MiB of hashes, sets and "
    "strings, in one hash slot";
inline constexpr std::string_view kPartitionLimits =
    "in one partition a transaction has at most 8192 steps and watched keys (1024 before protocol version 7), changes "
    "and returns at most 8 MiB of whole values, and works on at most 64 MiB of hashes, sets and strings; in all "
    "partitions it has at most 65536 steps and 64 MiB, and reads and writes at most 128 MiB together. Send it in "
    "smaller parts, or as a pipeline without MULTI. Of one collection a command reads at most 32 MiB, and stores at "
    "most 8 MiB, so take a larger one by HSCAN, SSCAN or ZSCAN";
inline constexpr std::string_view kSnapshotLimits =
    "a read is one snapshot, so it has at most 64 MiB of values and 65536 keys, and in one partition at most 8192 "
    "steps and 8 MiB of keys. Each key is a step. Ask for fewer keys at a time. Of one collection a command reads at "
    "most 32 MiB, so take a larger one by HSCAN, SSCAN or ZSCAN";
inline constexpr std::string_view kReplyLimit = "the reply would be larger than --max-batch-bytes";
/// `what` is "key" or "value".
std::string size_limit(std::string_view what, std::size_t limit_bytes);
/// The error of a command that has hit `limit`, before or after it has changed entries.
std::string limit_text(std::string_view limit, bool has_written = false);
/// The error of commands that have written, and were all applied, but whose reply is over kReplyLimit.
std::string dropped_reply_text(std::error_code error);

}  // namespace dhtd::redis
