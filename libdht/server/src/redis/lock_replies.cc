#include "redis/lock_replies.h"

#include <optional>
#include <vector>

#include <fmt/format.h>

#include "redis/protocol/error_texts.h"
#include "redis/protocol/reply_writer.h"
#include "redis/transactions/key_job.h"

namespace dhtd::redis {
namespace {

std::string locked_key_reply(std::string_view which_key, const dht::base::OldIntent& intent,
                             const dht::ClusterMap& map) {
  return error_reply(fmt::format("TRYAGAIN the command was not carried out: {} is locked. {}", which_key,
                                 describe_intent(intent, map)));
}

std::vector<std::string_view> keys_of_job(const KeyJob& job) {
  std::vector<std::string_view> keys;
  for (const TranslatedCommand& command : job.commands) {
    for (const Step& step : command.translation.steps)
      keys.emplace_back(step.key);
  }
  for (const auto& [key, version] : job.watched)
    keys.emplace_back(key);
  return keys;
}

}  // namespace

std::string lock_reply(std::error_code error, const KeyJob& job, const JobContext& context) {
  if (error != dht::Errc::not_applied || choose_execution(job.work, context.service) != Execution::one_transaction)
    return {};
  return lock_reply(error, keys_of_job(job), context);
}

std::string lock_reply(std::error_code error, Arguments keys, const JobContext& context) {
  const ClusterAdmin& admin = context.service.admin;
  if (error != dht::Errc::not_applied || admin.intents().empty() || !admin.is_ready()) return {};
  const dht::ClusterMapPtr map = admin.map();
  for (const std::string_view key : keys) {
    const auto intent = admin.intents().of_key(context.database.prefix().append(key), *map);
    if (intent) return locked_key_reply("one of its keys", *intent, *map);
  }
  return {};
}

std::string refine_error_reply(std::string_view reply, std::uint32_t slot, const ClusterAdmin& admin) {
  const std::string_view text = reply.substr(1);
  const bool is_late_script = text.starts_with(kLateScript);
  if (!is_late_script && !text.starts_with(kNoPrimaryInTime)) return {};
  if (admin.intents().empty()) return {};
  const dht::ClusterMapPtr map = admin.map();
  const std::optional<dht::base::OldIntent> intent = admin.intents().of_slot(slot, *map);
  if (intent) return locked_key_reply("a key of its hash slot", *intent, *map);
  // No lock explains the error, so it loses its hint at the locks of other slots.
  return is_late_script ? std::string() : error_reply(error_text(dht::Errc::not_applied));
}

}  // namespace dhtd::redis
