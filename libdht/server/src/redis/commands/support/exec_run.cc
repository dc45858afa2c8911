#include "redis/commands/support/exec_run.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "redis/commands/support/table_walk.h"
#include "redis/protocol/error_texts.h"
#include "redis/scripts/script_command.h"

namespace dhtd::redis {
namespace {

/// The most bytes of replies to commands without keys. EXEC makes all of them in one turn.
constexpr std::size_t kMostPreparedBytes = std::size_t{1} << 20U;
constexpr std::string_view kPreparedLimit = "commands without keys reply at most 1 MiB";

/// Carries out the queued commands. A command on the whole table runs after the commands before it have ended.
class ExecRun : public std::enable_shared_from_this<ExecRun> {
 public:
  ExecRun(const CommandCall& call, Replier replier, const KeyWork& work)
      : call_(call),
        context_(call.context()),
        queued_(*std::move(call.client.queued)),
        work_(work),
        replier_(std::move(replier)) {
    add_stage().job.watched = std::move(call.client.watched);
    call.client.end_transaction();
    ReplyWriter(result_.replies, replier_.version()).array(queued_.items.size());
  }

  /// Translates the commands from number `next` on, and then runs them.
  void start(std::size_t next = 0) {
    for (; next < queued_.items.size() && prepared_bytes_ <= kMostPreparedBytes;) {
      const QueuedCommands::Item& item = queued_.items[next++];
      prepare(call_.with(*item.command, item.arguments.get()));
      if (!refusal_.empty()) return context_.host.post([self = shared_from_this()] { self->fail(self->refusal_); });
      if (queued_.items.size() > kMostPreparedAtOnce && !context_.host.has_time())
        return context_.host.post([self = shared_from_this(), next] { self->start(next); });
    }
    for (Stage& stage : stages_)
      stage.job.work = work_;
    // The first stage checks itself. The others must be checked before the first one writes.
    std::string_view limit = prepared_bytes_ > kMostPreparedBytes ? kPreparedLimit : "";
    for (auto stage = stages_.begin() + 1; stage != stages_.end() && limit.empty(); ++stage)
      limit = stage->job.exceeded_limit(context_);
    limit.empty() ? run_next_stage() : take({.error = dht::Errc::too_large, .limit = limit});
  }

 private:
  /// Either commands on keys, or one command whose keys are not known.
  struct Stage {
    KeyJob job{};
    dht::Function<void(JobHandler)> run_alone{};
  };

  /// A command that runs after all stages. Its reply is inserted at `offset`.
  struct Deferred {
    CommandCall call;
    std::size_t offset = 0;
    std::string reply{};

    bool calls_broker() const noexcept { return call.command.call_broker != nullptr; }
    /// True for PUBSUB, false for PUBLISH.
    bool is_query() const noexcept { return calls_broker() && call.command.role() == access::Role::read; }
  };

  Stage& add_stage() { return stages_.emplace_back(Stage{.job = {.version = replier_.version()}}); }
  void add(Translation translation, std::shared_ptr<ScriptRun> script = nullptr) {
    Stage& stage = stages_.back().run_alone ? add_stage() : stages_.back();
    stage.job.commands.push_back({.translation = std::move(translation), .script = std::move(script)});
  }

  void add_command(const CommandCall& call) {
    Translation translation = checked_translation(call);
    const bool is_indivisible = translation.decide || call.command.script != nullptr;
    if (is_indivisible && has_scattered_keys(call)) work_.kind = KeyWork::Kind::indivisible;
    add(std::move(translation));
  }

  void add_script(ScriptRequest request) {
    const bool has_key = request.key_count > 0 && !request.words.get().front().empty();
    if (!has_key && !request.may_span_slots) return add_script_without_keys(std::move(request));
    const auto script = std::make_shared<ScriptRun>(std::move(request));
    Translation reads;
    script->request().for_each_key([&reads](std::string_view key) { reads.steps.push_back(read_unless_large(key)); });
    scripts_.push_back(script);
    add(std::move(reads), script);
  }

  void add_script_without_keys(ScriptRequest request) {
    stages_.push_back({.run_alone = [this, request = std::move(request)](JobHandler handler) mutable {
      run_script(context_, call_.account, std::move(request), std::move(handler));
    }});
  }

  void prepare(const CommandCall& call) try {
    ++call.client.commands;
    enter_database(call);
    if (auto request = call.command.script != nullptr ? call.command.script(call) : std::nullopt)
      return add_script(*std::move(request));
    if (call.command.translate != nullptr) return add_command(call);
    if (call.command.walk != nullptr) {
      return stages_.push_back(
          {.run_alone = [walk = call.command.walk(call)](JobHandler handler) { walk->start(std::move(handler)); }});
    }
    if (call.command.call_broker != nullptr) return defer(call);
    add_answer(call);
  } catch (const RefusedScript& error) {
    refusal_ = error_reply(error.what());
  } catch (const RefusedEntry& error) {
    const bool is_atomic = choose_execution(work_, call.service) == Execution::one_transaction;
    if (!is_atomic || call.command.access != Access::writes) return add_error(error);
    refusal_ = error_reply(error.what());
  } catch (const CommandError& error) {
    add_error(error);
  }

  /// The commands after one with an effect may tell about it, so they wait, too.
  void add_answer(const CommandCall& call) {
    const std::string_view name = call.command.name;
    has_effect_ |= call.command.has_effect;
    if (!has_effect_ || name == "select" || name == "unwatch") return add(fixed_reply(answer(call)));
    if (name == "script|load") answer(call);  // a later EVALSHA needs the script
    defer(call);
  }

  std::string answer(const CommandCall& call) {
    std::string reply;
    ReplyWriter out(reply, replier_.version());
    call.command.answer(call, out);
    prepared_bytes_ += reply.size();
    return reply;
  }

  std::string answer_after_success(const CommandCall& call) try {
    if (prepared_bytes_ > kMostPreparedBytes && !call.command.has_effect)
      throw CommandError(limit_text(kPreparedLimit));
    return answer(call);
  } catch (const CommandError& error) {
    return error_reply(error.what());
  }

  void add_error(const CommandError& error) {
    std::string reply = error_reply(error.what());
    context_.service.unsupported.note_error(reply, context_.host.client());
    add(fixed_reply(std::move(reply)));
  }

  void defer(const CommandCall& call) {
    add({.reply = [&deferred = deferred_.emplace_back(Deferred{call})](ReplyWriter& out, StepResults) {
      deferred.offset = out.size();
    }});
  }

  void finish_scripts() {
    std::vector<dht::pubsub::Message> messages;
    for (const std::shared_ptr<ScriptRun>& script : scripts_) {
      note_refusal(context_.host, script->outcome());
      std::ranges::move(script->messages(), std::back_inserter(messages));
    }
    if (messages.empty()) return run_deferred();
    publish_script_messages(context_.service, std::move(messages),
                            [self = shared_from_this()](std::string failure) mutable {
                              listener::SessionHost& host = self->context_.host;
                              host.post([self = std::move(self), failure = std::move(failure)] {
                                failure.empty() ? self->run_deferred() : self->fail(failure);
                              });
                            });
  }

  void run_deferred() {
    if (deferred_.empty()) return replier_.send_owned(std::move(result_.replies));
    missing_replies_ = 1;  // for all queries together
    for (Deferred& deferred : deferred_) {
      if (!deferred.calls_broker()) deferred.reply = answer_after_success(deferred.call);
      if (!deferred.calls_broker() || deferred.is_query()) continue;
      ++missing_replies_;
      call_broker(deferred, [this] { end_deferred(); });
    }
    run_queries(deferred_.begin(), reply_room());
  }

  /// Runs one query at a time, because each may collect all channels of the cluster. From the first reply that does not
  /// fit into `room` on, the queries fail. The other commands keep their replies, which tell what was applied.
  void run_queries(std::deque<Deferred>::iterator next, std::size_t room) {
    for (; next != deferred_.end(); ++next) {
      if (!next->is_query()) continue;
      if (room > 0) break;
      next->reply = error_reply(limit_text(kReplyLimit));
    }
    if (next == deferred_.end()) return end_deferred();
    call_broker(*next, [this, next, room] {
      if (next->reply.size() > room) return run_queries(next, 0);
      run_queries(next + 1, room - next->reply.size());
    });
  }

  /// Stores the reply, and then calls `done` on the connection's thread.
  void call_broker(Deferred& deferred, dht::Function<void()> done) {
    deferred.call.command.call_broker(
        deferred.call, [self = shared_from_this(), &deferred, done = std::move(done)](std::string reply) mutable {
          deferred.reply = std::move(reply);
          self->context_.host.post([self, done = std::move(done)]() mutable { done(); });
        });
  }

  void end_deferred() {
    if (--missing_replies_ > 0) return;
    replier_.send([this](ReplyWriter& out) {
      const std::string_view others = result_.replies;
      std::size_t written = 0;
      for (const Deferred& deferred : deferred_) {
        out.raw(others.substr(written, deferred.offset - written)).raw(deferred.reply);
        written = deferred.offset;
      }
      out.raw(others.substr(written));
    });
  }

  void run_next_stage() {
    Stage stage = std::move(stages_.front());
    stages_.pop_front();
    JobHandler handler = [self = shared_from_this()](JobResult result) { self->take(std::move(result)); };
    if (stage.run_alone) return stage.run_alone(std::move(handler));
    stage.job.max_reply_bytes = context_.service.limits.max_batch_bytes;
    stage.job.earlier_replies = std::exchange(result_.replies, {});
    run_key_job(context_, std::move(stage.job), std::move(handler));
  }

  /// The bytes that the remaining commands may reply.
  std::size_t reply_room() const noexcept {
    const std::size_t limit = context_.service.limits.max_batch_bytes;
    return limit - std::min(limit, result_.replies.size());
  }

  void take(JobResult stage) {
    if (stage.has_watched_key_changed) return replier_.send([](ReplyWriter& out) { out.null_array(); });
    stage.has_written |= result_.has_written;
    if (!stage.error && stage.replies.size() > reply_room()) {  // a TableWalk does not know the room
      stage.error = dht::Errc::too_large;
      stage.limit = kReplyLimit;
      stage.is_only_reply_dropped = true;
    }
    if (!stages_.empty() || !deferred_.empty()) stage.is_only_reply_dropped = false;
    if (stage.error) return fail(std::move(stage).to_reply(replier_.admin()));
    result_.has_written = stage.has_written;
    result_.replies = result_.replies.empty() ? std::move(stage.replies) : std::move(result_.replies) + stage.replies;
    stages_.empty() ? finish_scripts() : run_next_stage();
  }

  /// Repeats EXEC's error for each queued command, because phpredis waits for one reply per command.
  void fail(std::string_view error) {
    context_.service.unsupported.note_error(error, context_.host.client());
    replier_.send([&](ReplyWriter& out) {
      queued_.items.empty() ? out.raw(error) : out.array(queued_.items.size());
      for (std::size_t i = 0; i < queued_.items.size(); ++i)
        out.raw(error);
    });
  }

  const CommandCall call_;  ///< its arguments have ended
  const JobContext context_;
  const QueuedCommands queued_;
  KeyWork work_;
  Replier replier_;
  std::deque<Stage> stages_;
  std::deque<Deferred> deferred_;
  std::vector<std::shared_ptr<ScriptRun>> scripts_;  ///< those that do not run alone
  std::size_t missing_replies_ = 0;
  std::size_t prepared_bytes_ = 0;
  bool has_effect_ = false;  ///< one of the commands so far
  std::string refusal_;      ///< if set, the reply to each command
  JobResult result_;
};

}  // namespace

void run_exec(const CommandCall& call, Replier replier, const KeyWork& work) {
  std::make_shared<ExecRun>(call, std::move(replier), work)->start();
}

}  // namespace dhtd::redis
