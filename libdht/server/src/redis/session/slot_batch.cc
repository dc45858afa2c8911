#include "redis/session/slot_batch.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

namespace dhtd::redis {
namespace {

/// For more bytes the time of a round counts little beside the time of copying.
constexpr std::size_t kMostBatchedBytes = std::size_t{256} * 1024;

/// False for commands whose result may depend on the batch. An absolute time becomes a time to live when the command is
/// translated, and would be too late if the command is sent again. Other reads than GET and HGET may tell a time, or
/// may need several transactions.
bool may_be_batched(const CommandCall& call) {
  if (call.command.script != nullptr && call.service.lua != nullptr) return false;
  if (call.command.access != Access::writes) return call.command.name == "get" || call.command.name == "hget";
  const auto is_absolute_time = [](std::string_view word) { return is_word(word, "exat") || is_word(word, "pxat"); };
  return call.command.translate != nullptr && !call.command.name.ends_with("expireat") &&
         std::ranges::none_of(call.arguments, is_absolute_time);
}

/// A batch in flight. It goes on if the client disconnects.
class SentBatch : public std::enable_shared_from_this<SentBatch> {
 public:
  SentBatch(dht::Table& table, std::span<const Step> steps, std::vector<SlotBatch::Member> members,
            std::chrono::milliseconds deadline)
      : table_(table), deadline_(deadline), steps_(steps), members_(std::move(members)) {}

  /// Sends the next `count` commands as one transaction.
  void send(std::size_t count) {
    std::size_t steps = 0;
    for (const SlotBatch::Member& member : std::span(members_).subspan(next_, count))
      steps += member.steps;
    auto take_result = [self = shared_from_this(), count](std::error_code error, const dht::TransactionResult& result) {
      self->take(count, error, result.steps);
    };
    table_.transact(std::span(steps_.get()).subspan(next_step_, steps), {deadline_},
                    listener::on_thread_of(members_[next_].replier.host(), std::move(take_result)));
  }

 private:
  void take(std::size_t count, std::error_code error, StepResults results) {
    // These errors come at the deadline, and would be the same for each command.
    const bool has_waited = error == dht::Errc::outcome_unknown || error == dht::Errc::not_applied;
    if (error && !has_waited && count > 1) return send(1);
    error == dht::Errc::not_an_integer ? explain_addition() : answer(count, error, results);
  }

  void answer(std::size_t count, std::error_code error, StepResults results) {
    const bool is_unknown = error == dht::Errc::outcome_unknown;
    for (SlotBatch::Member& member : std::span(members_).subspan(next_, count)) {
      if (error) {
        member.replier.send_error(is_unknown && !member.writes ? dht::Errc::not_applied : error);
      } else {
        member.replier.send([&](ReplyWriter& out) { member.reply(out, results.first(member.steps)); });
        results = results.subspan(member.steps);
      }
      next_step_ += member.steps;
    }
    next_ += count;
    if (next_ < members_.size()) send(1);
  }

  /// The next command waits for the answer, because it may change the type.
  void explain_addition() {
    find_addition_error(table_, steps_.get()[next_step_].key, [self = shared_from_this()](std::error_code error) {
      self->members_[self->next_].replier.host().post([self, error] { self->answer(1, error, {}); });
    });
  }

  dht::Table& table_;
  const std::chrono::milliseconds deadline_;
  const dht::OwnedSteps steps_;
  std::vector<SlotBatch::Member> members_;
  std::size_t next_ = 0;  ///< index of the first command without a reply
  std::size_t next_step_ = 0;
};

}  // namespace

std::optional<Translation> SlotBatch::translate(const CommandCall& call, SlotUse slots) const try {
  if (!slots.only_slot() || !may_be_batched(call) || spans_custom_partitions(call)) return std::nullopt;
  const bool follows = empty() ? call.command.access == Access::writes
                               : slots.only_slot() == slots_.only_slot() && &call.table() == table_;
  if (!follows || bytes_ + bytes_of(call.arguments) > kMostBatchedBytes) return std::nullopt;
  enter_database(call);
  Translation translation = checked_translation(call);
  const std::size_t steps = translation.steps.size();
  if (translation.decide || steps == 0 || steps_.size() + steps > dht::kMaxTransactionSteps) return std::nullopt;
  return translation;
} catch (const CommandError&) {
  return std::nullopt;  // the command fails in the same way when it runs by itself
}

void SlotBatch::add(const CommandCall& call, SlotUse slots, Translation translation, Replier replier) {
  table_ = &call.table();
  if (empty()) deadline_ = call.service.deadline();
  slots_ = slots;
  bytes_ += bytes_of(call.arguments);
  steps_.insert(steps_.end(), translation.steps.begin(), translation.steps.end());
  if (translation.value) edits_.push_back(std::move(translation.value));
  members_.push_back({.steps = translation.steps.size(),
                      .writes = call.command.access == Access::writes,
                      .reply = std::move(translation.reply),
                      .replier = std::move(replier)});
}

void SlotBatch::send() {
  const std::size_t count = members_.size();
  const auto sent = std::make_shared<SentBatch>(*table_, steps_, std::move(members_), deadline_);
  *this = {};
  sent->send(count);
}

}  // namespace dhtd::redis
