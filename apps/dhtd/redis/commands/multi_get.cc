// MGET. Keys of one hash slot are read at one moment, if they fit into a transaction. Other keys are read in groups,
// only as fast as the client reads the reply.

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "redis/command_table.h"
#include "redis/error_texts.h"

namespace dhtd::redis {
namespace {

class MultiGetReply : public std::enable_shared_from_this<MultiGetReply> {
 public:
  MultiGetReply(RedisService& service, OwnedArguments keys, Replier replier)
      : service_(service),
        keys_(std::move(keys)),
        replier_(std::move(replier)),
        value_size_(service.limits.max_value_bytes) {
    ReplyWriter(unsent_, replier_.version()).array(keys_.get().size());
  }

  void read_group() {
    const listener::ConnectionLimits& limits = service_.limits;
    const std::size_t most =
        std::clamp<std::size_t>(limits.max_expected_bytes / value_size_.bytes(), 1, limits.max_in_flight);
    const Arguments left = keys_.get().subspan(next_);
    service_.table.multi_get(
        left.first(std::min(most, left.size())), {kDeadline},
        listener::on_thread_of(
            replier_.host(),
            [self = shared_from_this()](std::error_code error, const std::vector<std::optional<dht::Entry>>& entries) {
              error ? self->fail(error) : self->take(entries);
            }));
  }

 private:
  void take(std::span<const std::optional<dht::Entry>> entries) {
    ReplyWriter out(unsent_, replier_.version());
    for (const std::optional<dht::Entry>& entry : entries) {
      out.value_or_null(entry);
      value_size_.add_answer(entry ? entry->value.size() : 0);
    }
    next_ += entries.size();
    if (next_ == keys_.get().size()) return replier_.send_raw(unsent_);
    if (unsent_.size() < service_.limits.max_output_bytes) return read_group();
    has_begun_ = true;
    replier_.send_part(std::exchange(unsent_, {}), [self = shared_from_this()] { self->read_group(); });
  }

  /// Clients would take an error inside the array for a value. So close the connection if the reply has begun.
  void fail(std::error_code error) {
    has_begun_ ? replier_.break_off() : replier_.send_raw(error_reply(error_text(error)));
  }

  RedisService& service_;
  const OwnedArguments keys_;
  Replier replier_;
  listener::AnswerSizeEstimate value_size_;
  std::size_t next_ = 0;
  std::string unsent_;
  bool has_begun_ = false;
};

void reply_values(ReplyWriter& out, StepResults results) {
  out.array(results.size());
  for (const dht::StepResult& result : results)
    out.value_or_null(result.value);
}

Translation mget(const CommandCall& call) {
  Translation translation{.reply = reply_values};
  for (const std::string_view key : call.arguments.subspan(1))
    translation.steps.push_back(Step::read(key));
  return translation;
}

bool run_mget(const CommandCall& call, Replier& replier) {
  OwnedArguments keys(call.arguments.subspan(1));
  if (keys.get().size() > dht::kMaxTransactionSteps || slots_of(call.command, call.arguments).is_several()) {
    std::make_shared<MultiGetReply>(call.service, std::move(keys), std::move(replier))->read_group();
    return true;
  }
  call.service.table.transact(
      mget(call).steps, {kDeadline},
      [&service = call.service, keys = std::move(keys), replier = std::move(replier)](
          std::error_code error, const dht::TransactionResult& result) mutable {
        if (!error) return replier.send([&](ReplyWriter& out) { reply_values(out, result.steps); });
        if (error != dht::Errc::too_large) return replier.send_raw(error_reply(error_text(error)));
        std::make_shared<MultiGetReply>(service, std::move(keys), std::move(replier))->read_group();
      });
  return true;
}

constexpr Command kMultiGetCommands[] = {
    {.name = "mget", .arity = -2, .access = Access::reads, .keys = kOnlyKeys, .translate = mget, .run = run_mget},
};

}  // namespace

std::span<const Command> multi_get_commands() { return kMultiGetCommands; }

}  // namespace dhtd::redis
