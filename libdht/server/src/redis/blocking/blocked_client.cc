#include "redis/blocking/blocked_client.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "access/shown_text.h"
#include "base/accounting/flow.h"
#include "redis/commands/support/sequences.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

constexpr std::chrono::milliseconds kPauseAfterRefusal{100};
constexpr unsigned kMostRestorations = 100;

bool may_pass_soon(std::error_code error) noexcept {
  return error == dht::Errc::not_applied || error == dht::Errc::overloaded;
}

}  // namespace

bool BlockedClient::begin(const CommandCall& call, Replier& replier) {
  std::unique_ptr<BlockingCommand> command = call.command.block(call);
  if (!command) return false;
  require_sequences(call);
  if (command->keys.size() > dht::kMaxTransactionSteps)
    throw CommandError(limit_text("a blocking command has at most 1024 keys"));
  const Arguments keys = key_arguments(call.command, call.arguments);
  for (const std::string_view key : keys)
    check_key(call.service.limits, call.database, key);
  if (keys.size() > 1 && refuses_slots(call)) throw CommandError(cross_slot_text(call.service.admin));
  const auto client = std::make_shared<BlockedClient>(call, std::move(command), std::move(replier));
  call.client.blocked = client.get();
  ++call.service.blocked_clients;
  if (client->lines_->join(*client, client->command_->keys, client->command_->interest)) {
    client->attempt(0);
  } else {
    client->wait();
  }
  return true;
}

BlockedClient::BlockedClient(const CommandCall& call, std::unique_ptr<BlockingCommand> command, Replier replier)
    : service_(call.service),
      client_(call.client),
      account_(call.account.in(call.database)),
      lines_(account_.wait_lines()),
      command_(std::move(command)),
      replier_(std::move(replier)) {
  if (command_->timeout)
    timeout_at_ = lines_->scheduler()->now() + std::min(*command_->timeout, dht::base::kLongestTime);
}

void BlockedClient::abandon() {
  is_abandoned_ = true;
  stop();
}

void BlockedClient::stop() {
  is_stopping_ = true;
  if (!is_in_flight_ && !restoration_) close();
}

bool BlockedClient::has_gone() const noexcept { return is_abandoned_ || replier_.host().client().has_hung_up; }

void BlockedClient::wake(std::size_t key) {
  replier_.host().post([kept = self(), key] { kept->go_on(key); });
}

void BlockedClient::go_on(std::size_t key) {
  if (has_ended_) return;
  if (lines_->table() == nullptr) return close();
  if (restoration_) return restore();
  if (std::exchange(is_paused_, false)) return attempt(key_);
  const bool is_over = timeout_at_ && lines_->scheduler()->now() >= *timeout_at_;
  if (key == kNoKey && is_over) return wait();
  attempt(key);
}

void BlockedClient::send(std::span<const Step> steps, Answered answered) {
  is_in_flight_ = true;
  account_.table().transact(
      steps, {service_.deadline()}, [kept = self(), answered](std::error_code error, dht::TransactionResult result) {
        listener::SessionHost& host = kept->replier_.host();
        if (host.runs_here()) return (*kept.*answered)(error, result);
        host.post([kept, answered, error, result = std::move(result)] { (*kept.*answered)(error, result); });
      });
}

void BlockedClient::attempt(std::size_t key) {
  if (has_gone() || is_stopping_ || account_.is_revoked()) return close();
  key_ = key;
  send(command_->attempt(key), &BlockedClient::on_answer);
}

void BlockedClient::on_answer(std::error_code error, const dht::TransactionResult& result) {
  using enum BlockingCommand::Verdict::Kind;
  is_in_flight_ = false;
  const BlockingCommand::Verdict verdict = command_->take(error, result, *this);
  if (verdict.kind == failed) return on_failure(error, verdict.error_text);
  if (verdict.kind == found && !has_gone()) return reply([&](ReplyWriter& out) { command_->reply(out, result.steps); });
  if (verdict.kind == found && command_->erases()) {
    restoration_ = command_->restoration(result.steps);
    return wake(kNoKey);
  }
  if (has_gone() || is_stopping_ || lines_->table() == nullptr) return close();
  // This may be the turn of another connection, which must not pay for the next attempt.
  if (verdict.kind == diverted) return wake(verdict.key);
  wait();
}

/// An unknown outcome is never an empty reply, and is not repeated.
void BlockedClient::on_failure(std::error_code error, const std::string& text) {
  const bool is_in_doubt = error == dht::Errc::outcome_unknown;
  if (is_in_doubt && has_gone() && command_->erases()) note_loss(error);
  const bool has_no_table =
      error == dht::Errc::stopped || (error == dht::Errc::no_cluster && service_.admin.has_left());
  if (has_gone() || has_no_table || (is_stopping_ && !is_in_doubt)) return close();
  if (may_pass_soon(error) || error == dht::Errc::no_cluster) {
    is_paused_ = true;
    return lines_->pause(*this, kPauseAfterRefusal);
  }
  reply([&](ReplyWriter& out) { out.error(text.empty() ? error_text(error, service_.admin) : text); });
}

void BlockedClient::wait() {
  if (!timeout_at_) return lines_->sleep(*this, std::nullopt);
  const dht::Duration left = *timeout_at_ - lines_->scheduler()->now();
  if (left > dht::Duration::zero()) return lines_->sleep(*this, left);
  if (command_->has_seen_all_empty()) return reply([](ReplyWriter& out) { out.null_array(); });
  replier_.host().post([kept = self()] {
    if (!kept->has_ended_) kept->attempt(kNoKey);
  });
}

void BlockedClient::restore() {
  ++restorations_;
  // After a stall or a failover the node drops the writes of a flow that has hung up, so this write has its own.
  const auto flow = std::make_shared<dht::base::Flow>();
  flow->tenant = replier_.host().client().tenant;
  flow->address = replier_.host().client().address;
  const dht::base::FlowScope scope(*flow);
  send({&restoration_.value(), 1}, &BlockedClient::on_restored);
}

void BlockedClient::on_restored(std::error_code error, const dht::TransactionResult& /*result*/) {
  is_in_flight_ = false;
  if (may_pass_soon(error) && restorations_ < kMostRestorations) return lines_->pause(*this, kPauseAfterRefusal);
  restoration_.reset();
  if (error) note_loss(error);
  close();
}

void BlockedClient::note_loss(std::error_code cause) {
  ++service_.lost_elements;
  if (!service_.log_sink) return;
  service_.log_sink(dht::LogLevel::error,
                    fmt::format("an element of {} may be lost: its Redis client had gone when it was popped, and it "
                                "was not certainly given back: {}",
                                access::quoted_for_log(command_->keys[key_ == kNoKey ? 0 : key_]), cause.message()));
}

void BlockedClient::reply(auto write) {
  const std::shared_ptr<BlockedClient> kept = self();
  end();
  replier_.send(write);
}

void BlockedClient::close() {
  const std::shared_ptr<BlockedClient> kept = self();
  if (restoration_) note_loss(dht::Errc::stopped);
  end();
  replier_.break_off();
  // When the process ends, another thread stops the sessions.
  listener::SessionHost& host = replier_.host();
  if (!host.runs_here()) return host.resume_later();
  host.wake();
}

void BlockedClient::end() {
  has_ended_ = true;
  client_.blocked = nullptr;
  --service_.blocked_clients;
  lines_->leave(*this);
}

}  // namespace dhtd::redis
