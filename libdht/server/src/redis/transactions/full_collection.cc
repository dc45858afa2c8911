#include "redis/transactions/full_collection.h"

#include <string_view>
#include <utility>

#include <dht/error.h>

namespace dhtd::redis {

std::string full_collection_text(bool is_oom) {
  constexpr std::string_view kText = kCollectionTooLarge;
  return std::string(is_oom ? "OOM" : "ERR").append(kText.substr(kText.find(' ')));
}

void report_full_collection_as_oom(Translation& translation) {
  if (translation.decide) {
    translation.decide = [decide = std::move(translation.decide)](StepResults reads) {
      try {
        return decide(reads);
      } catch (const CommandError& error) {
        if (std::string_view(error.what()) != kCollectionTooLarge) throw;
        throw CommandError(full_collection_text(true));
      }
    };
    return;
  }
  if (translation.steps.empty() || translation.steps[0].action != Step::Action::edit ||
      !translation.steps[0].may_write())
    return;
  translation.reply = [reply = std::move(translation.reply)](ReplyWriter& out, StepResults results) mutable {
    if (results[0].error != dht::Errc::too_large) return reply(out, results);
    // An edit of a string fails with the same code, but keeps the error that Redis has for it.
    std::string usual;
    ReplyWriter writer(usual, RespVersion::two);
    reply(writer, results);
    usual == error_reply(kCollectionTooLarge) ? out.error(full_collection_text(true)) : out.raw(usual);
  };
}

}  // namespace dhtd::redis
