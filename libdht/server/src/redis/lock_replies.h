// The replies to commands that have waited in vain for a locked key. They name the intent and its home.
//
// Thread rule: may be called from any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <system_error>

#include "admin/cluster_admin.h"
#include "redis/protocol/arguments.h"

namespace dhtd::redis {

struct JobContext;
struct KeyJob;

/// The reply to a job that is one transaction, and has failed with `error`. Empty if no lock explains the error.
std::string lock_reply(std::error_code error, const KeyJob& job, const JobContext& context);
/// The same for one transaction on these keys.
std::string lock_reply(std::error_code error, Arguments keys, const JobContext& context);

/// A more exact form of the error `reply`, for a command whose keys are all in `slot`. Empty if there is none.
std::string refine_error_reply(std::string_view reply, std::uint32_t slot, const ClusterAdmin& admin);

}  // namespace dhtd::redis
