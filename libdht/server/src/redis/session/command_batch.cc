#include "redis/session/command_batch.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <span>
#include <utility>

namespace dhtd::redis {
namespace {

/// False for commands whose result may depend on the batch. Behind a write, other reads than GET and HGET may tell
/// a time.
bool may_be_batched(const CommandCall& call, bool follows_write) {
  const Command& command = call.command;
  if (command.translate == nullptr || command.block != nullptr || command.is_lua_script(call.service)) return false;
  if (command.access == Access::writes) return true;
  return follows_write ? command.name == "get" || command.name == "hget" : command.access == Access::reads;
}

/// A key or value with these words does no harm: its TTL then counts from the command's arrival.
bool may_have_absolute_time(const CommandCall& call) {
  const auto is_option = [](std::string_view word) { return is_word(word, "exat") || is_word(word, "pxat"); };
  return call.command.name.ends_with("expireat") || std::ranges::any_of(call.arguments, is_option);
}

class SentBatch final : public pipeline::GroupSender {
 public:
  SentBatch(dht::Table& its_table, const RedisService& service, pipeline::GroupPolicy& policy,
            std::span<const Step> steps, std::vector<Member> shapes, std::vector<CommandBatch::Member> commands)
      : GroupSender(its_table, service.admin, policy, service.deadline(), steps, std::move(shapes)),
        service_(service),
        host_(commands.front().replier.host().shared_from_this()),
        commands_(std::move(commands)) {}

 private:
  void post(dht::Function<void()> task) override { host_->post(std::move(task)); }

  void answer(std::size_t member, std::error_code error, std::span<dht::StepResult> results) override {
    CommandBatch::Member& command = commands_[member];
    if (error == dht::Errc::outcome_unknown && !command.writes) error = dht::Errc::not_applied;
    if (error) return command.replier.send_error(error);
    command.replier.send([&](ReplyWriter& out) { command.reply(out, results); });
  }

  /// The next command must wait for this read, because it may change the type.
  bool explain(std::error_code error, std::string_view first_key,
               dht::Function<void(std::error_code)>& handler) override {
    if (error != dht::Errc::not_an_integer) return false;
    find_addition_error(table(), first_key, std::move(handler));
    return true;
  }

  std::chrono::milliseconds age_of(std::size_t member) const override {
    const std::optional<dht::Instant> since = commands_[member].ttl_counts_from;
    return std::chrono::floor<std::chrono::milliseconds>(since ? service_.now() - *since : dht::Duration::zero());
  }

  const RedisService& service_;
  const std::shared_ptr<listener::SessionHost> host_;
  std::vector<CommandBatch::Member> commands_;
};

}  // namespace

bool CommandBatch::has_slot(SlotUse slots) const noexcept {
  const auto is_same = [slots](const Member& member) { return member.slots.only_slot() == slots.only_slot(); };
  return std::ranges::any_of(members_, is_same);
}

bool CommandBatch::is_in_one_slot() const noexcept {
  return std::ranges::all_of(shapes_, [this](const auto& shape) { return shape.keys == shapes_.front().keys; });
}

std::optional<Translation> CommandBatch::translate(const CommandCall& call, SlotUse slots) const try {
  if (!slots.only_slot() || !may_be_batched(call, reads_ < size()) || spans_custom_partitions(call))
    return std::nullopt;
  const bool has_same_table = empty() || &call.table() == table_;
  if (!has_same_table || bytes_ + bytes_of(call.arguments) > pipeline::kMostGroupBytes) return std::nullopt;
  enter_database(call);
  Translation translation = checked_translation(call);
  const std::size_t steps = translation.steps.size();
  if (translation.decide || steps == 0 || steps_.size() + steps > dht::kMaxTransactionSteps) return std::nullopt;
  return translation;
} catch (const CommandError&) {
  return std::nullopt;  // the command fails in the same way when it runs by itself
}

void CommandBatch::add(const CommandCall& call, SlotUse slots, Translation translation, Replier replier) {
  const bool writes = call.command.access == Access::writes;
  // The first command of a batch is often its only one.
  if (size() == 1) keeps_large_results_ = pipeline::keeps_large_results(*call.service.admin.map());
  reads_ += writes ? 0 : 1;
  last_reads_ = writes ? 0 : last_reads_ + 1;
  table_ = &call.table();
  service_ = &call.service;
  bytes_ += bytes_of(call.arguments);
  steps_.append_range(translation.steps);
  for (const Step& step : translation.steps)
    size_.add(step);
  if (translation.value) edits_.push_back(std::move(translation.value));
  const KeyLocator locator(call.service.admin, call.database);
  shapes_.push_back({.steps = translation.steps.size(), .keys = locator.group_of(translation.steps.front().key)});
  members_.push_back(
      {.slots = slots,
       .writes = writes,
       .ttl_counts_from = may_have_absolute_time(call) ? std::optional(call.service.now()) : std::nullopt,
       .reply = std::move(translation.reply),
       .replier = std::move(replier)});
}

void CommandBatch::copy_arguments() {
  const std::span<Step> borrowed = std::span(steps_).subspan(std::exchange(copied_steps_, steps_.size()));
  std::ranges::copy(copies_.emplace_back(borrowed).get(), borrowed.begin());
}

void CommandBatch::send(pipeline::GroupPolicy& policy) {
  const auto sent =
      std::make_shared<SentBatch>(*table_, *service_, policy, steps_, std::move(shapes_), std::move(members_));
  *this = {};
  sent->start();
}

}  // namespace dhtd::redis
