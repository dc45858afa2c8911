#include "redis/scripts/script_run.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <memory>

#include "access/account_broker.h"
#include "admin/key_locator.h"
#include "base/accounting/memory_budgets.h"
#include "model/transaction_run.h"
#include "pubsub/subscriber_table.h"
#include "redis/command_table.h"
#include "redis/protocol/error_texts.h"
#include "redis/scripts/receiver_counts.h"
#include "redis/transactions/full_collection.h"

namespace dhtd::redis {
namespace {

using std::chrono::milliseconds;

/// After such a run the next call of the script begins as a slow one.
constexpr milliseconds kLongRun{200};
constexpr std::size_t kReplyBytesBesideValue = std::size_t{1} << 20U;
constexpr unsigned kMostRestarts = 100;
/// An attempt goes on until it has found this many keys, or as many as were known before.
constexpr std::size_t kFoundAtOnce = 32;
constexpr std::string_view kScriptBytesLimit = "a script reads or writes at most 8 MiB beside its largest value";
constexpr std::size_t kMostMessages = 1024;
constexpr std::size_t kMostMessageBytes = dht::kMaxTransactionBytes;

std::string aborted_text(std::string_view limit) {
  return "ERR the script was stopped, and nothing was changed: it is over a limit: " + std::string(limit) + ".";
}

std::string_view limit_of(ScriptEnd end) noexcept {
  switch (end) {
    case ScriptEnd::out_of_time:
      return "a script takes at most 1 s of CPU time";
    case ScriptEnd::out_of_memory:
      return "a script takes at most 64 MiB of memory, or four times --max-value-bytes";
    case ScriptEnd::reply_too_large:
      return "the reply of a script has at most 33 MiB, or 1 MiB more than --max-value-bytes";
    default:
      return "its calls, a pattern or its reply are nested too deeply";
  }
}

/// Redis has other texts for these errors in a script.
const Command& find_script_command(RedisService& service, Arguments words) try {
  return find_command(words);
} catch (const UnknownCommand& error) {
  service.unsupported.note_command(error.name());
  throw CommandError(unknown_script_command_text(error.name()));
} catch (const CommandError&) {
  refuse_surplus_option(words[0], words.back());
  throw CommandError("ERR Wrong number of args calling Redis command from script");
}

}  // namespace

class ScriptRun::Attempt final : public ScriptHost {
 public:
  Attempt(ScriptRun& run, RedisService& service, const EntryCopies& entries, EntryCopies::Fetch* fetch)
      : used(entries.rules(), EntryCopies::Gaps::go_on),
        seed(service.scripts_begun++ * 0x9E3779B97F4A7C15U + static_cast<std::uint64_t>(service.wall_us())),
        run_(run),
        request_(run.request_),
        service_(service),
        entries_(entries),
        fetch_(fetch) {}

  bool call(Arguments words, ReplyWriter& out) override {
    try {
      run_command({.command = find_script_command(service_, words),
                   .arguments = words,
                   .service = service_,
                   .database = request_.database,
                   .seed = ++seed},
                  out);
    } catch (const CommandError& error) {
      out.error(error.what());
    }
    return may_go_on();
  }

  EntryCopies used;
  std::uint64_t seed;
  std::string abort_text;
  Rerun rerun = Rerun::none;  ///< belongs to `abort_text`

  std::size_t unread_keys = 0;

 private:
  /// An unread key or page counts as absent, so that one attempt can find many of them. Its result is discarded.
  bool may_go_on() const noexcept {
    if (used.guesses() >= std::max(kFoundAtOnce, run_.guesses_)) return false;
    const std::size_t read_keys = request_.found_keys.size() - unread_keys;
    return abort_text.empty() && (unread_keys == 0 || (had_slot_ && unread_keys < std::max(kFoundAtOnce, read_keys)));
  }

  void run_command(const KeyCall& call, ReplyWriter& out) {
    const Command& command = call.command;
    const bool publishes = command.name == "publish" || command.name == "spublish";
    if (request_.is_read_only && (publishes || command.access == Access::writes))
      throw CommandError("ERR Write commands are not allowed from read-only scripts.");
    if (command.translate != nullptr && command.script == nullptr) return run_on_keys(call, out);
    if (publishes) return collect_message(call, out);
    if (command.name == "time") return write_time(service_, out);
    if (command.name != "ping" && command.name != "echo")
      throw CommandError("ERR This Redis command is not allowed from script: '" + std::string(command.name) + "'.");
    if (call.size() > 2) throw wrong_number_of_arguments(command.name);
    call.size() == 2 ? out.bulk(call[1]) : out.status("PONG");
  }

  /// Redis would take a write that this server refuses, so the script's other writes must not happen without it.
  void run_on_keys(const KeyCall& call, ReplyWriter& out) try {
    const Arguments keys = key_arguments(call.command, call.arguments);
    for (std::size_t i = 0; i < keys.size() && may_go_on(); i = call.command.keys.next(i)) {
      if (!used.has(keys[i])) use_key(keys[i]);
    }
    if (!may_go_on()) return;
    // A script may pass one large string many times, and a translation copies its words.
    if (bytes_of(call.arguments) > dht::kMaxTransactionBytes + service_.limits.max_value_bytes)
      throw RefusedEntry(limit_text(kScriptBytesLimit));
    Translation translation = checked_translation(call);
    if (translation.steps.size() > 1 && !dht::base::fits_one_partition(translation.steps, dht::kMaxPartitionSteps))
      throw RefusedEntry(
          limit_text(translation.steps.size() > dht::kMaxPartitionSteps ? kStepsLimit : kScriptBytesLimit));
    std::vector<dht::StepResult> results = used.run(translation.steps, fetch_);
    if (translation.decide) {
      translation = translation.decide(results);
      results = used.run(translation.steps, fetch_);
    }
    if (!results.empty() && results.front().error && results.front().error == dht::Errc::too_large)
      throw RefusedEntry(full_value_text(translation.steps.front(), service_.full_collection_is_oom));
    translation.reply(out, results);
    if (used.is_too_large()) abort_text = aborted_text(kScriptBytesLimit);
  } catch (const RefusedEntry& refusal) {
    if (call.command.access != Access::writes && dynamic_cast<const LimitExceeded*>(&refusal) == nullptr) throw;
    abort_text = std::string(refusal.what()) + " The script was stopped, and none of its changes was made.";
  }

  bool is_in_other_partition(std::string_view key) const {
    if (service_.admin.custom_partitioner() == nullptr) return false;
    const KeyLocator locator(service_.admin, request_.database);
    return locator.custom_partition_of(key) != locator.custom_partition_of(request_.first_key().value_or(key));
  }

  void use_key(std::string_view key) {
    if (!key.starts_with(request_.prefix)) refuse(error_text(dht::Errc::access_denied));
    check_key(service_.limits, request_.database, key);
    const std::uint32_t slot = request_.database.slot_of(key);
    const bool is_in_other_slot = slot != run_.slot_.value_or(slot);
    if (!request_.may_span_slots && (is_in_other_slot || is_in_other_partition(key))) {
      abort_text = is_in_other_slot ? cross_slot_script_text(request_.database) : cross_slot_text(service_.admin);
      rerun = Rerun::in_any_slots;
      return;
    }
    if (!run_.slot_) run_.slot_ = slot;
    // Another script of the same round may have had the key read.
    if (used.add_from(entries_, key)) return;
    const std::string limit = exceeded_key_limit(request_.key_count + request_.found_keys.size() + 1, service_);
    if (!limit.empty()) {
      abort_text = aborted_text(limit);
      return;
    }
    const std::string& found = run_.request_.found_keys.emplace_back(key);
    const bool is_read = fetch_ != nullptr && (*fetch_)(found) && used.add_from(entries_, key);
    if (!is_read) ++unread_keys;
  }

  void collect_message(const KeyCall& call, ReplyWriter& out) {
    using dht::pubsub::TopicKind;
    if (!call[1].starts_with(request_.prefix) || call[1] == access::kSentinelChannel)
      refuse(message_error_text(dht::Errc::access_denied));
    if (call[1].size() > dht::pubsub::kMaxChannelBytes || call[2].size() > service_.limits.max_value_bytes)
      throw CommandError(message_error_text(dht::Errc::too_large));
    run_.messages_.push_back({call.command.name == "publish" ? TopicKind::channel : TopicKind::shard_channel,
                              std::string(call[1]), std::string(call[2])});
    message_bytes_ += call[2].size();
    if (run_.messages_.size() > kMostMessages || message_bytes_ > kMostMessageBytes)
      abort_text = aborted_text("a script publishes at most 1024 messages and 8 MiB");
    if (request_.script->counts_receivers && !run_.receivers_) run_.receivers_ = std::make_shared<ReceiverCounts>();
    out.integer(run_.receivers_ ? run_.receivers_->count(run_.messages_.back()) : 0);
  }

  [[noreturn]] void refuse(const std::string& text) {
    run_.outcome_.was_refused = true;
    throw CommandError(text);
  }

  ScriptRun& run_;
  const ScriptRequest& request_;
  RedisService& service_;
  const EntryCopies& entries_;
  EntryCopies::Fetch* const fetch_;
  const bool had_slot_ = run_.slot_.has_value();
  std::size_t message_bytes_ = 0;
};

std::optional<std::string_view> ScriptRequest::first_key() const {
  if (key_count > 0) return words.get().front();
  return found_keys.empty() ? std::nullopt : std::optional<std::string_view>(found_keys.front());
}

std::optional<std::uint32_t> ScriptRequest::slot() const {
  const std::optional<std::string_view> key = first_key();
  return key ? std::optional(database.slot_of(*key)) : std::nullopt;
}

bool ScriptRun::is_waiting() const { return receivers_ && receivers_->is_waiting(); }

void ScriptRun::post(ScriptExecutor& executor, ScriptExecutor::Task task) const {
  if (!receivers_) return executor.post(pace_, request_.tenant, std::move(task));
  // The task may destroy this run before the call returns.
  const std::shared_ptr<ReceiverCounts> receivers = receivers_;
  receivers->when_answered([&executor, pace = pace_, tenant = request_.tenant, task = std::move(task)]() mutable {
    executor.post(pace, tenant, std::move(task));
  });
}

ScriptLimits ScriptRun::limits_of(const RedisService& service, dht::Duration time_left) const noexcept {
  const std::size_t value_bytes = service.limits.max_value_bytes;
  return {.cpu_time = milliseconds(pace_ == ScriptPace::slow ? 1000 : 5),
          .time_left = time_left,
          .memory_bytes =
              pace_ == ScriptPace::slow ? dht::base::slow_script_bytes(value_bytes) : dht::base::kQuickScriptBytes,
          .reply_bytes = kReplyBytesBesideValue + dht::base::most_collection_bytes(value_bytes)};
}

void ScriptRun::note_pace(ScriptEnd end, bool was_long) const noexcept {
  std::atomic<ScriptPace>& next = request_.script->pace;
  if (was_long) {
    next = ScriptPace::slow;
  } else if (end == ScriptEnd::replied) {
    next = pace_ == ScriptPace::slow ? ScriptPace::untried : ScriptPace::quick;
  } else if (end != ScriptEnd::stopped_by_host && next == ScriptPace::quick) {
    next = ScriptPace::untried;
  }
}

std::optional<EntryCopies> ScriptRun::attempt(Interpreter& interpreter, RedisService& service,
                                              const EntryCopies& entries, dht::Instant deadline, dht::Instant& now,
                                              EntryCopies::Fetch* fetch) {
  outcome_ = {.run_time = outcome_.run_time};
  messages_.clear();
  yields_at_conflict_ = false;
  lacks_keys_ = false;
  lacks_pages_ = false;
  if (is_waiting()) return std::nullopt;
  Attempt attempt(*this, service, entries, fetch);
  const Arguments words = request_.words.get();
  const ScriptEnd end =
      interpreter.run({*request_.script, words.first(request_.key_count), words.subspan(request_.key_count),
                       request_.version, limits_of(service, deadline - now), attempt.seed, request_.only_compiles},
                      attempt, outcome_.reply);
  const dht::Instant began = std::exchange(now, service.now());
  outcome_.run_time += now - began;
  if (request_.client) request_.client->add_job_time(now - began);
  outcome_.is_malformed = end == ScriptEnd::malformed;
  if (outcome_.is_malformed) service.scripts.erase(request_.script->sha1);
  if (!request_.only_compiles) note_pace(end, pace_ == ScriptPace::slow && now - began > kLongRun);
  guesses_ += attempt.used.guesses();
  lacks_pages_ = attempt.used.guesses() > 0;
  lacks_keys_ = attempt.unread_keys > 0;
  if (end == ScriptEnd::replied && !lacks_entries()) {
    if (receivers_ && receivers_->ask_members(dht::pubsub::broker_of(service.unchecked_table))) {
      messages_.clear();
      outcome_.reply = std::string();
      return std::nullopt;
    }
    outcome_.has_written = attempt.used.has_changes();
    yields_at_conflict_ =
        request_.yields_renewal && outcome_.has_written && messages_.empty() && attempt.used.only_replaces_expiries();
    for (const Step& step : request_.reports_changes ? attempt.used.changing_steps() : std::vector<Step>())
      outcome_.changes.push_back({std::string(step.key), step.action == Step::Action::erase});
    return std::move(attempt.used);
  }
  messages_.clear();
  if (outcome_.is_malformed) return EntryCopies();
  outcome_.reply = std::string();
  // Each such attempt reads further pages, so the limit of these and the deadline end the repetitions.
  if (lacks_pages_) return std::nullopt;
  if (lacks_keys_) {
    if (++restarts_ < kMostRestarts) return std::nullopt;
    outcome_.reply = error_reply(aborted_text("it has started over 100 times for keys that KEYS does not name"));
  } else if (pace_ != ScriptPace::slow && (end == ScriptEnd::out_of_time || end == ScriptEnd::out_of_memory)) {
    pace_ = ScriptPace::slow;
    return std::nullopt;
  } else if (end == ScriptEnd::past_deadline) {
    outcome_.reply = error_reply(kLateScript);
  } else if (end == ScriptEnd::stopped_by_host) {
    outcome_.reply = error_reply(attempt.abort_text);
    outcome_.rerun = attempt.rerun;
  } else {
    outcome_.reply = error_reply(aborted_text(limit_of(end)));
  }
  outcome_.was_stopped = true;
  return EntryCopies();
}

std::string exceeded_key_limit(std::size_t keys, const RedisService& service) {
  if (keys <= dht::kMaxTransactionSteps) return {};
  const std::size_t most = service.max_partition_steps();
  return keys > most ? "a script uses at most " + std::to_string(most) + " keys" : "";
}

void publish_script_messages(RedisService& service, std::vector<dht::pubsub::Message> messages,
                             dht::Function<void(std::string)> handler) {
  struct Publication {
    dht::Function<void(std::string)> handler;
    std::atomic<std::size_t> missing;
    std::atomic<bool> has_failed;
  };
  const auto shared = std::make_shared<Publication>();
  shared->handler = std::move(handler);
  shared->missing = messages.size();
  const auto broker = dht::pubsub::broker_of(service.unchecked_table);
  for (dht::pubsub::Message& message : messages) {
    broker->publish(std::move(message), service.deadline(), [shared](std::error_code error, std::uint64_t) {
      if (error) shared->has_failed = true;
      if (--shared->missing > 0) return;
      shared->handler(shared->has_failed ? error_reply(kMessagesInDoubt) : "");
    });
  }
}

}  // namespace dhtd::redis
