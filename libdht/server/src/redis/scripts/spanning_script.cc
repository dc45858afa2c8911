#include "redis/scripts/spanning_script.h"

#include <memory>
#include <utility>

#include "redis/lock_replies.h"
#include "redis/scripts/renewal.h"
#include "redis/scripts/script_command.h"

namespace dhtd::redis {
namespace {

/// The keys may have changed so that the script is no renewal any more. It then needs one transaction again.
void take_over_renewal(const JobContext& context, access::Account& account, ScriptRequest&& request, dht::Instant began,
                       JobHandler handler) {
  request.time_used = context.service.now() - began;
  ScriptRequest renewal = request;
  auto take = [context, &account, request = std::move(request), began,
               handler = std::move(handler)](JobResult result) mutable {
    if (result.rerun != Rerun::as_transaction) return handler(std::move(result));
    request.time_used = context.service.now() - began;
    run_script(context, account, std::move(request), std::move(handler));
  };
  run_renewal(context, std::move(renewal), std::move(take));
}

void start_over_alone(const JobContext& context, access::Account& account, ScriptRequest&& request, Replier replier) {
  replier.hold_later_commands();
  const auto shared = std::make_shared<Replier>(std::move(replier));
  shared->send_part({}, [context, &account, request = std::move(request), shared]() mutable {
    run_script(context, account, std::move(request), reply_with_result(*shared));
  });
}

}  // namespace

void run_script_in_order(const CommandCall& call, ScriptRequest&& request, Replier& replier) {
  if (request.may_span_slots && request.script->finds_other_slots) replier.hold_later_commands();
  if (!request.may_span_slots || replier.is_oldest())
    return run_script(call.context(), call.account, std::move(request), reply_with_result(replier));
  ScriptRequest first = request;
  first.may_span_slots = false;
  auto take = [context = call.context(), &account = call.account, request = std::move(request),
               replier = std::move(replier)](JobResult result) mutable {
    if (result.rerun != Rerun::in_any_slots) return replier.send_owned(std::move(result).to_reply(replier.admin()));
    start_over_alone(context, account, std::move(request), std::move(replier));
  };
  run_script(call.context(), call.account, std::move(first), std::move(take));
}

void run_script_or_renewal(const JobContext& context, access::Account& account, ScriptRequest&& request,
                           JobHandler handler) {
  ScriptRequest first = request;
  first.yields_renewal = true;
  auto take = [context, &account, request = std::move(request), began = context.service.now(),
               handler = std::move(handler)](JobResult result) mutable {
    if (result.error && result.stop_reply.empty())
      result.stop_reply = lock_reply(result.error, request.words.get().first(request.key_count), context);
    if (result.rerun != Rerun::as_renewal) return handler(std::move(result));
    take_over_renewal(context, account, std::move(request), began, std::move(handler));
  };
  run_script(context, account, std::move(first), std::move(take));
}

}  // namespace dhtd::redis
