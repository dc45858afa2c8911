// The commands that give a value another key: RENAME, RENAMENX and COPY.

#include <algorithm>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "model/transaction_run.h"
#include "redis/command_table.h"
#include "redis/protocol/error_texts.h"
#include "redis/transactions/cross_slot_copy.h"

namespace dhtd::redis {
namespace {

constexpr const char* kNoSuchKey = "ERR no such key";
constexpr const char* kBusyKeyAdvice =
    " Choose a target in the hash slot of the source, which takes fewer steps: give both keys the same {tag}, or, in "
    "database 0, name the target {SOURCE}:new.";

/// `decide` gets the results for the source and for the destination.
Translation read_both(const KeyCall& call, std::function<Translation(StepResults)> decide) {
  if (slots_of(call).is_several() && !may_span_slots(call)) {
    throw CrossSlotError(std::string(kCrossSlot) +
                         ". This command has changed nothing. It takes keys of two slots only outside of MULTI, on the "
                         "plain port of a node without --redis-exec=one-slot. " +
                         std::string(kHashTagAdvice));
  }
  require_one_transaction(call);  // a custom partitioner may spread one slot
  return {.steps = {borrowed::read(call[1]), read_without_value(call[2])},
          .decide = std::move(decide),
          .copies_expiry = true};
}

/// Stores the value and the expiry of `source`, and then does `on_source` with its key. The TTL that was read would be
/// too long by a round trip, so a SlotTransaction of all slots replaces it by the absolute expiry.
Translation put_copy(std::string_view key, const dht::StepResult& source, const Step& on_source, ReplyFunction reply) {
  Translation translation = replace_value(key, std::string(value_of(source)), std::move(reply));
  translation.steps.front().ttl =
      source.ttl ? dht::Ttl(std::clamp(*source.ttl, std::chrono::milliseconds(1), dht::Ttl::kLongest)) : dht::Ttl();
  translation.steps.front().flags = dht::base::kExpiryOfNextKey;
  translation.steps.push_back(on_source);
  return translation;
}

Translation move_entry(std::string_view from, std::string_view to, const dht::StepResult& source, ReplyFunction reply) {
  return put_copy(to, source, borrowed::erase(from), std::move(reply));
}

Translation rename_key(const KeyCall& call) {
  return read_both(call, [from = call[1], to = call[2]](StepResults read) {
    if (!read[0].existed) throw CommandError(kNoSuchKey);
    return from == to ? fixed_reply("+OK\r\n") : move_entry(from, to, read[0], reply_ok);
  });
}

Translation rename_if_absent(const KeyCall& call) {
  return read_both(call, [from = call[1], to = call[2]](StepResults read) {
    if (!read[0].existed) throw CommandError(kNoSuchKey);
    return read[1].existed ? integer_reply(0) : move_entry(from, to, read[0], integer_reply(1).reply);
  });
}

/// Returns true for the option REPLACE.
bool parse_copy_options(const KeyCall& call) {
  bool replaces = false;
  access::Database target = call.database;
  for (std::size_t i = 3; i < call.size(); ++i) {
    if (is_word(call[i], "replace")) {
      replaces = true;
    } else if (is_word(call[i], "db") && i + 1 < call.size()) {
      target = to_database(call[++i]);
    } else {
      throw CommandError(kSyntaxError);
    }
  }
  if (target != call.database)
    throw CommandError("ERR dhtd copies only within one database, so nothing was changed. Use GET, SELECT and SET.");
  if (call[1] == call[2]) throw CommandError("ERR source and destination objects are the same");
  return replaces;
}

Translation copy_key(const KeyCall& call) {
  return read_both(call, [from = call[1], to = call[2], replaces = parse_copy_options(call)](StepResults read) {
    if (!read[0].existed || (read[1].existed && !replaces)) return integer_reply(0);
    return put_copy(to, read[0], read_without_value(from), integer_reply(1).reply);
  });
}

/// Goes on if the client disconnects.
class CrossSlotRun : public std::enable_shared_from_this<CrossSlotRun> {
 public:
  CrossSlotRun(const CommandCall& call, CrossSlotCopy::Request request, Replier replier)
      : context_(call.context()), name_(call.command.name), copy_(std::move(request)), replier_(std::move(replier)) {}

  void send_step() {
    const Step step = copy_.step(context_.service.now());
    auto take = [self = shared_from_this()](std::error_code error, dht::TransactionResult result) {
      dht::StepResult only = error ? dht::StepResult() : std::move(result.steps.at(0));
      const auto outcome = self->copy_.take(error, std::move(only), self->context_.service.now());
      outcome ? self->reply(*outcome) : self->send_step();
    };
    context_.table.transact({&step, 1}, {context_.service.deadline()},
                            listener::on_thread_of(context_.host, std::move(take)));
  }

 private:
  void reply(CrossSlotCopy::Outcome outcome) {
    using Outcome = CrossSlotCopy::Outcome;
    if (outcome == Outcome::failed && copy_.error() == dht::Errc::conflict)
      return replier_.send_raw(error_reply(error_text(dht::Errc::conflict) + kBusyKeyAdvice));
    if (outcome == Outcome::failed) return replier_.send_error(copy_.error());
    replier_.send([&](ReplyWriter& out) {
      if (outcome == Outcome::not_restored) {
        out.error(
            "OUTCOMEUNKNOWN the key was not renamed, but its value was written to the target, whose former value could "
            "not be restored. Read both keys.");
      } else if (outcome == Outcome::no_source && name_ != "copy") {
        out.error(kNoSuchKey);
      } else {
        name_ == "rename" ? out.ok() : out.integer(outcome == Outcome::done ? 1 : 0);
      }
    });
  }

  const JobContext context_;
  const std::string_view name_;
  CrossSlotCopy copy_;
  Replier replier_;
};

/// Keys without a tag share a slot only by chance. With a tag the client relies on an atomic command.
bool are_keys_unrelated(const KeyCall& call) {
  return slots_of(call).is_several() ||
         (spans_custom_partitions(call) && !dht::has_hash_tag(call[1]) && !dht::has_hash_tag(call[2]));
}

/// For a cluster without transactions over several partitions. A client that knows about slots, or relies on atomic
/// commands, gets CROSSSLOT.
bool copy_across_slots(const CommandCall& call, Replier& replier) {
  if (call.client.view == View::cluster || call.service.exec_needs_one_slot || !are_keys_unrelated(call)) return false;
  if (call.service.has_cross_partition_transactions()) return false;
  const bool is_copy = call.command.name == "copy";
  CrossSlotCopy::Request request{.source = std::string(call[1]),
                                 .target = std::string(call[2]),
                                 .erases_source = !is_copy,
                                 .replaces_target = is_copy ? parse_copy_options(call) : call.command.name == "rename",
                                 .give_up_at = call.service.now() + call.service.deadline()};
  check_entry(call.service.limits, request.source);
  check_entry(call.service.limits, request.target);
  std::make_shared<CrossSlotRun>(call, std::move(request), std::move(replier))->send_step();
  return true;
}

constexpr Command copying_command(std::string_view name, int arity, Translation (*translate)(const KeyCall&)) {
  return {.name = name,
          .arity = arity,
          .access = Access::writes,
          .keys = {1, 2, 1},
          .translate = translate,
          .run = copy_across_slots};
}

constexpr Command kCopyingCommands[] = {
    copying_command("copy", -3, copy_key),
    copying_command("rename", 3, rename_key),
    copying_command("renamenx", 3, rename_if_absent),
};

}  // namespace

std::span<const Command> copying_commands() { return kCopyingCommands; }

}  // namespace dhtd::redis
