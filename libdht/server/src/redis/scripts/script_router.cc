#include "redis/scripts/script_router.h"

#include <chrono>
#include <utility>
#include <vector>

#include "redis/scripts/known_scripts.h"
#include "redis/scripts/script_messages.h"
#include "request/find_outcome.h"
#include "table/time_budget.h"

namespace dhtd::redis {
namespace {

/// Questions share their connections with the replication, so they must never fill them.
constexpr std::size_t kMostForwardedBytes = std::size_t{4} << 20U;
/// The time for the primary's last commit, and for its answer.
constexpr std::chrono::milliseconds kAfterDeadline{750};

/// True if a script that the primary's node has not run may still succeed here.
bool may_run_here(std::error_code error) noexcept {
  return error == dht::Errc::unreachable || error == dht::Errc::not_applied || error == dht::Errc::stopped ||
         error == dht::Errc::no_cluster;
}

/// The key in whose partition the script has its write record. The script must have a key.
std::string stored_first_key(const ScriptRequest& request) {
  return request.database.prefix().append(request.first_key().value_or(""));
}

ScriptOutcome outcome_in(std::string_view answer) {
  return decode_script_outcome(answer).value_or(ScriptOutcome{dht::Errc::outcome_unknown});
}

}  // namespace

struct ScriptRouter::Sent {
  ScriptJobPtr job;
  dht::ClusterId cluster;
  dht::detail::WriteAttempt attempt;
  dht::Instant at;
};

ScriptRouter::ScriptRouter(RedisService& service, ScriptExecutor& executor, dht::base::MemberCalls& members)
    : service_(service),
      executor_(executor),
      members_(members),
      queues_(service, executor, [this](ScriptJobPtr job) { route(std::move(job)); }) {}

void ScriptRouter::run(ScriptRequest&& request, ScriptHandler handler) {
  dht::Duration time_left = service_.deadline() - request.time_used;
  if (request.client && !request.is_read_only) {
    const dht::Instant now = dht::base::now_on(service_.unchecked_table.time_source());
    time_left -= request.client->stall_at(now);
    if (time_left <= dht::Duration{0} || request.client->is_abandoned(now, service_.admin.lease()))
      return handler({.error = dht::Errc::not_applied});
  }
  route(std::make_unique<ScriptJob>(service_.now() + time_left, std::move(request), std::move(handler)));
}

void ScriptRouter::route(ScriptJobPtr job) {
  if (is_stopped_) return job->handler({.error = dht::Errc::stopped});
  const dht::ClusterMapPtr map = service_.admin.map();
  const std::optional<std::uint32_t> slot = job->run.slot();
  const std::optional<dht::NodeId> primary = slot ? primary_of_slot(*map, *slot) : std::nullopt;
  if (!primary || primary == service_.admin.id()) return queues_.add(std::move(job));
  const dht::Instant now = service_.now();
  const auto time_left = std::chrono::ceil<std::chrono::milliseconds>(job->deadline - now);
  const bool fits = forwarded_bytes_ + job->run.request().words.bytes() < kMostForwardedBytes;
  if (!fits || time_left.count() <= 0) return queues_.add(std::move(job));
  const ScriptRequest& request = job->run.request();
  dht::detail::OutcomeFinder* const finder = service_.admin.outcome_finder();
  const bool needs_record = finder != nullptr && !request.is_read_only && !request.first_key().value_or("").empty();
  const auto attempt = needs_record ? finder->new_attempt(stored_first_key(request)) : dht::detail::WriteAttempt();
  std::string question = encode_run_question(request, map->cluster, time_left, attempt);
  const std::size_t bytes = question.size();
  forwarded_bytes_ += bytes;
  // A member that stops is marked down while it still answers, so it gets one more interval.
  auto keeps_waiting = [this, primary, end = job->deadline + kAfterDeadline, was_down = false]() mutable {
    const dht::ClusterMapPtr present = service_.admin.map();
    const dht::NodeRecord* const member = present->find(*primary);
    const bool is_down = member == nullptr || member->state == dht::NodeState::down;
    return service_.now() < end && !(std::exchange(was_down, is_down) && is_down);
  };
  members_.call(map, *primary, std::move(question), std::move(keeps_waiting),
                [this, bytes, sent = Sent{std::move(job), map->cluster, attempt, now}](
                    std::error_code error, const std::string& answer) mutable {
                  forwarded_bytes_ -= bytes;
                  take_answer(std::move(sent), error, answer);
                });
}

void ScriptRouter::take_answer(Sent sent, std::error_code error, std::string_view answer) {
  ScriptOutcome outcome = error ? ScriptOutcome{.error = error} : outcome_in(answer);
  if (outcome.error == dht::Errc::outcome_unknown && sent.attempt) return find_outcome(std::move(sent));
  finish(std::move(sent.job), std::move(outcome));
}

void ScriptRouter::find_outcome(Sent sent) {
  const auto time_left =
      std::chrono::ceil<std::chrono::milliseconds>(sent.job->deadline + kAfterDeadline - service_.now());
  const bool may_ask = !is_stopped_ && time_left.count() > 0 && service_.admin.map()->cluster == sent.cluster;
  dht::detail::OutcomeFinder* const finder = may_ask ? service_.admin.outcome_finder() : nullptr;
  if (finder == nullptr) return take_outcome(std::move(sent), {});
  const std::string key = stored_first_key(sent.job->run.request());
  const dht::request::FindOutcome question{key, sent.attempt};
  finder->find_outcome(
      question, time_left,
      [this, sent = std::move(sent)](std::error_code error, const dht::request::Outcome& found) mutable {
        take_outcome(std::move(sent), error ? dht::request::Outcome() : found);
      });
}

void ScriptRouter::take_outcome(Sent sent, const dht::request::Outcome& found) {
  if (found.state == dht::request::Outcome::State::applied)
    return finish(std::move(sent.job), outcome_in(found.result));
  if (!found.proves_absence(service_.now() - sent.at) || service_.admin.map()->cluster != sent.cluster)
    return finish(std::move(sent.job), {.error = dht::Errc::outcome_unknown});
  // A client that has given up may have sent the script again.
  const auto& client = sent.job->run.request().client;
  if (client && client->has_hung_up) return sent.job->handler({.error = dht::Errc::not_applied});
  finish(std::move(sent.job), {.error = dht::Errc::not_applied});
}

void ScriptRouter::finish(ScriptJobPtr job, ScriptOutcome outcome) {
  const ScriptRequest& request = job->run.request();
  if (outcome.error == dht::Errc::outcome_unknown && request.is_read_only) outcome.error = dht::Errc::not_applied;
  if (request.client) request.client->add_job_time(outcome.run_time);
  if (outcome.is_malformed) service_.scripts.erase(request.script->sha1);
  if (!may_run_here(outcome.error)) return job->handler(std::move(outcome));
  job->error = dht::Errc::not_applied;
  queues_.add(std::move(job));
}

void ScriptRouter::tell_members(std::string question, dht::Function<void()> done) {
  if (is_stopped_) return done();
  members_.ask(service_.admin.map(), std::move(question), std::nullopt,
               [done = std::move(done)](const auto& /*answers*/) mutable { done(); });
}

void ScriptRouter::answer(std::string_view bytes, dht::Function<void(std::string)> reply) {
  std::optional<ScriptQuestion> question = decode_script_question(bytes);
  if (!question) return reply({});
  if (question->kind == ScriptQuestion::Kind::flush) {
    service_.scripts.clear();
    return reply(encode_script_outcome({}));
  }
  const bool loads = question->kind == ScriptQuestion::Kind::load;
  const std::string sha1(question->sha1);
  ScriptPtr script = service_.scripts.find(sha1);
  const bool is_new = script == nullptr;
  try {
    if (is_new) script = std::make_shared<const Script>(sha1, question->text, script_with_sha1(sha1));
  } catch (const CommandError&) {
    return reply({});  // a later release may allow more
  }
  if (is_new || loads) service_.scripts.add(script, loads ? ScriptCache::Origin::load : ScriptCache::Origin::eval);
  if (loads) return reply(encode_script_outcome({}));
  if (is_stopping_ && script->pace != ScriptPace::quick) return reply({});
  ScriptRequest& request = question->request;
  request.script = std::move(script);
  if (service_.accounts) request.tenant = &service_.accounts->account_named(request.token_name);
  request.token_name = {};  // it refers to `bytes`
  const auto call =
      std::make_shared<ForeignCall>(question->cluster, request.slot().value_or(0), question->attempt, std::move(reply));
  if (!call->is_for(service_.admin.id(), *service_.admin.map())) return call->give_back();
  std::unique_lock lock(mutex_);
  const auto place = foreign_calls_.insert(foreign_calls_.end(), call);
  lock.unlock();
  auto answer_call = [this, place](const ScriptOutcome& outcome) {
    (*place)->answer(encode_script_outcome(outcome));
    const std::lock_guard erasing(mutex_);
    foreign_calls_.erase(place);
  };
  queues_.add(std::make_unique<ScriptJob>(service_.now() + question->time_left, std::move(request), answer_call, call));
}

void ScriptRouter::give_back_calls(bool begins_stop) {
  if (begins_stop) is_stopping_ = true;
  const dht::ClusterMapPtr map = service_.admin.map();
  std::unique_lock lock(mutex_);
  const std::vector calls(foreign_calls_.begin(), foreign_calls_.end());
  lock.unlock();
  for (const std::shared_ptr<ForeignCall>& call : calls) {
    if (begins_stop || !call->is_for(service_.admin.id(), *map)) call->give_back();
  }
}

}  // namespace dhtd::redis
