#include "redis/transactions/full_collection.h"

#include <string_view>
#include <utility>

#include <dht/error.h>

#include "model/edit.h"

namespace dhtd::redis {
namespace {

bool edits_string(const Step& edit) noexcept {
  using Kind = dht::Edit::Kind;
  const Kind kind = dht::base::kind_of_edit(edit.value);
  return kind == Kind::append || kind == Kind::overwrite || kind == dht::base::kSetBit;
}

}  // namespace

std::string full_collection_text(bool is_oom) {
  constexpr std::string_view kText = kCollectionTooLarge;
  return std::string(is_oom ? "OOM" : "ERR").append(kText.substr(kText.find(' ')));
}

std::string full_value_text(const Step& edit, bool is_oom) {
  return edits_string(edit) ? kStringTooLong : full_collection_text(is_oom);
}

void report_full_collection_as_oom(Translation& translation) {
  if (translation.decide) {
    translation.decide = [decide = std::move(translation.decide)](StepResults reads) {
      try {
        return decide(reads);
      } catch (const CommandError& error) {
        if (std::string_view(error.what()) != kCollectionTooLarge) throw;
        throw RefusedEntry(full_collection_text(true));
      }
    };
    return;
  }
  if (translation.steps.empty() || translation.steps[0].action != Step::Action::edit ||
      !translation.steps[0].may_write())
    return;
  // An edit of a string fails with the same code, but keeps the error that Redis has for it.
  if (edits_string(translation.steps[0])) return;
  translation.reply = [reply = std::move(translation.reply)](ReplyWriter& out, StepResults results) mutable {
    if (results[0].error != dht::Errc::too_large) return reply(out, results);
    out.error(full_collection_text(true));
  };
}

}  // namespace dhtd::redis
