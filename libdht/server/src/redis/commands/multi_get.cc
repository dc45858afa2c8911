// MGET. If it runs by slot, the keys are read in groups, only as fast as the client reads the reply.

#include <algorithm>
#include <chrono>
#include <memory>
#include <string>
#include <utility>

#include "listener/read_window.h"
#include "redis/command_table.h"
#include "redis/lock_replies.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

/// MGET answers null for a hash or set.
void write_string_or_null(ReplyWriter& out, const dht::Value* value, dht::Version version) {
  value == nullptr || dht::base::is_collection(version, value->view()) ? out.null() : out.bulk(value->view());
}

class MultiGetReply : public std::enable_shared_from_this<MultiGetReply> {
 public:
  MultiGetReply(const JobContext& context, OwnedArguments keys, Replier replier, std::size_t expected_value_bytes)
      : context_(context), keys_(std::move(keys)), replier_(std::move(replier)), window_(expected_value_bytes) {
    ReplyWriter(unsent_, replier_.version()).array(keys_.get().size());
  }

  void read_group() {
    const dht::base::FlowScope scope(context_.host.client());
    const Arguments left = keys_.get().subspan(next_);
    const std::chrono::milliseconds timeout = time_left();
    group_.assign(std::min({window_.begin_group(), context_.service.limits.max_in_flight, left.size()}), std::nullopt);
    context_.table.expect(left.first(group_.size()));
    missing_ = 1;
    for (std::size_t i = 0; i < group_.size() && !window_.is_full(); ++i) {
      ++missing_;
      context_.table.get(left[i], {.deadline = timeout, .summarizes = true},
                         [self = shared_from_this(), i](std::error_code error, std::optional<dht::Entry> entry) {
                           if (self->window_.keep(entry ? entry->value.size() : 0, i == 0))
                             self->group_[i] = KeyRead{error, std::move(entry)};
                           self->end_read();
                         });
    }
    end_read();
  }

 private:
  struct KeyRead {
    std::error_code error;
    std::optional<dht::Entry> entry;
  };

  /// A new connection begins with groups of one key. These share a deadline, so that a short command ends in time.
  std::chrono::milliseconds time_left() {
    constexpr std::size_t kKeysOfDeadline = 32;
    const dht::Instant now = context_.service.now();
    if (next_ >= next_renewal_) {
      deadline_ = now + context_.service.deadline();
      next_renewal_ = next_ + kKeysOfDeadline;
    }
    return std::max(std::chrono::ceil<std::chrono::milliseconds>(deadline_ - now), std::chrono::milliseconds(1));
  }

  void end_read() {
    if (--missing_ > 0) return;
    // Large values must reach the MemoryShare at once. After small ones the other connections get their turn.
    if (window_.is_full() && context_.host.runs_here()) return take_group();
    context_.host.post([self = shared_from_this()] { self->take_group(); });
  }

  void take_group() {
    ReplyWriter out(unsent_, replier_.version());
    for (const std::optional<KeyRead>& read : std::exchange(group_, {})) {
      if (!read) break;
      if (read->error) return fail(read->error);
      write_string_or_null(out, read->entry ? &read->entry->value : nullptr, dht::version_of(read->entry));
      ++next_;
    }
    if (next_ == keys_.get().size()) return replier_.send_raw(unsent_);
    if (unsent_.size() < context_.service.limits.max_output_bytes) return read_group();
    has_begun_ = true;
    next_renewal_ = next_;  // the client may take long to read this part
    replier_.send_part(std::exchange(unsent_, {}), [self = shared_from_this()] { self->read_group(); });
  }

  /// Clients would take an error inside the array for a value. So close the connection if the reply has begun.
  void fail(std::error_code error) { has_begun_ ? replier_.break_off() : replier_.send_error(error); }

  const JobContext context_;
  const OwnedArguments keys_;
  Replier replier_;
  listener::ReadWindow window_;
  std::vector<std::optional<KeyRead>> group_;  ///< nullopt: not read, or dropped
  std::atomic<std::size_t> missing_ = 0;
  std::size_t next_ = 0;
  dht::Instant deadline_{};
  std::size_t next_renewal_ = 0;  ///< the group that begins at this key, or later, gets a new deadline
  std::string unsent_;
  bool has_begun_ = false;
};

void reply_values(ReplyWriter& out, StepResults results) {
  out.array(results.size());
  for (const dht::StepResult& result : results)
    write_string_or_null(out, result.value ? &*result.value : nullptr, result.version);
}

Translation mget(const KeyCall& call) {
  Translation translation{.reply = reply_values};
  for (const std::string_view key : call.arguments.subspan(1))
    translation.steps.push_back(read_unless_large(key));
  return translation;
}

bool run_mget(const CommandCall& call, Replier& replier) {
  for (const std::string_view key : call.arguments.subspan(1))
    check_entry(call.service.limits, key);
  KeyWork work = work_of(call, KeyWork::Kind::reads);
  const Execution execution = choose_execution(work, call.service);
  if (execution == Execution::refused) throw CommandError(limit_text(limits_of(work)));
  OwnedArguments keys(call.arguments.subspan(1));
  if (execution == Execution::by_slot) {
    const std::size_t expected_bytes = replier.expected_reply_bytes();
    std::make_shared<MultiGetReply>(call.context(), std::move(keys), std::move(replier), expected_bytes)->read_group();
    return true;
  }
  call.table().transact(
      mget(call).steps, {call.service.deadline()},
      [context = call.context(), work, keys = std::move(keys), replier = std::move(replier)](
          std::error_code error, const dht::TransactionResult& result) mutable {
        if (!error) return replier.send([&](ReplyWriter& out) { reply_values(out, result.steps); });
        if (const std::string reply = lock_reply(error, keys.get(), context); !reply.empty())
          return replier.send_raw(reply);
        if (error != dht::Errc::too_large) return replier.send_error(error);
        work.is_too_large = true;
        if (choose_execution(work, context.service) == Execution::refused)
          return replier.send_raw(error_reply(limit_text(limits_of(work))));
        context.host.shared_from_this()->post(
            [reply = std::make_shared<MultiGetReply>(context, std::move(keys), std::move(replier),
                                                     context.service.limits.max_value_bytes)] { reply->read_group(); });
      });
  return true;
}

constexpr Command kMultiGetCommands[] = {
    {.name = "mget", .arity = -2, .access = Access::reads, .keys = kOnlyKeys, .translate = mget, .run = run_mget},
};

}  // namespace

std::span<const Command> multi_get_commands() { return kMultiGetCommands; }

}  // namespace dhtd::redis
