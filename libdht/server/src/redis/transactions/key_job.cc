#include "redis/transactions/key_job.h"

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_map>
#include <utility>

#include "admin/key_locator.h"
#include "redis/lock_replies.h"
#include "redis/protocol/error_texts.h"
#include "redis/scripts/script_router.h"
#include "redis/transactions/claim.h"

namespace dhtd::redis {
namespace {

/// A further transaction begins only while fewer steps than this are under way. So two transactions of a split slot
/// never overlap.
constexpr std::size_t kStepWindow = 64;
static_assert(kStepWindow <= dht::kMaxTransactionSteps);

/// The same for the bytes of results that have arrived and are not counted in the MemoryShare yet.
constexpr std::size_t kResultWindowBytes = 1024 * 1024;

/// Replies are built at once up to this size. Larger ones are measured first, which costs a second pass.
constexpr std::size_t kUnmeasuredReplyBytes = 1024 * 1024;

/// Null would tell a client that the key has changed, and some then drop their work.
constexpr std::string_view kWatchInDoubt =
    "TRYAGAIN nothing was changed: the primary no longer knows whether a watched key has stayed absent. Begin again "
    "with WATCH.";

/// Ends early at a transaction with too many steps, because a command may have a million keys.
std::deque<CommandTransaction> group_by_slot(KeyJob& job, const JobContext& context) {
  std::deque<CommandTransaction> transactions;
  const KeyLocator locator(context.service.admin, context.database);
  std::unordered_map<KeyGroup, CommandTransaction*> by_group;
  for (TranslatedCommand& command : job.commands) {
    for (std::size_t i = 0; i < command.translation.steps.size(); ++i) {
      const std::string_view key = command.translation.steps[i].key;
      CommandTransaction*& transaction =
          by_group[job.may_split_slots ? locator.group_of(key) : KeyGroup{context.database.slot_of(key)}];
      if (transaction == nullptr || (job.may_split_slots && transaction->size() == dht::kMaxTransactionSteps)) {
        transaction = &transactions.emplace_back(job.watched, context.service);
      }
      transaction->add(command, i);
      if (transaction->size() > dht::kMaxPartitionSteps) return transactions;
    }
  }
  return transactions;
}

/// Ends early if there are too many steps.
void add_all_steps(KeyJob& job, CommandTransaction& transaction) {
  for (TranslatedCommand& command : job.commands) {
    const std::size_t steps = std::max<std::size_t>(command.translation.steps.size(), command.script ? 1 : 0);
    for (std::size_t i = 0; i < steps; ++i) {
      transaction.add(command, i);
      if (transaction.size() > dht::kMaxTotalTransactionSteps) return;
    }
  }
}

bool fits_one_transaction(const CommandTransaction& transaction, const JobContext& context) {
  if (transaction.exceeded_limit().empty()) return true;
  const ClusterAdmin& admin = context.service.admin;
  const KeyLocator locator(admin, context.database);
  const dht::ClusterMapPtr map = admin.map();
  return transaction.fits_partitions(
      [&](std::string_view key) { return partition_of(locator.group_of(key), admin, *map); });
}

/// Returns the limit that the job exceeds, or an empty text. May find out that the job is too large.
std::string_view group_steps(KeyJob& job, const JobContext& context, std::deque<CommandTransaction>& transactions) {
  if (choose_execution(job.work, context.service) == Execution::one_transaction) {
    CommandTransaction& whole = transactions.emplace_back(job.watched, context.service);
    whole.refuse_as_whole();
    add_all_steps(job, whole);
    const bool fits = fits_one_transaction(whole, context);
    if (!fits || whole.size() == 0) transactions.clear();
    if (fits) return {};
    job.work.is_too_large = true;
  }
  if (choose_execution(job.work, context.service) == Execution::refused) return limits_of(job.work);
  transactions = group_by_slot(job, context);
  for (const CommandTransaction& transaction : transactions) {
    if (const std::string_view limit = transaction.exceeded_limit(); !limit.empty()) return limit;
  }
  return {};
}

class KeyJobRun : public std::enable_shared_from_this<KeyJobRun> {
 public:
  KeyJobRun(const JobContext& context, KeyJob job, JobHandler handler)
      : context_(context), job_(std::move(job)), handler_(std::move(handler)) {}

  void start() {
    result_.replies = std::move(job_.earlier_replies);
    earlier_bytes_ = result_.replies.size();
    group_and_begin();
  }

 private:
  using Progress = CommandTransaction::Progress;

  void group_and_begin() {
    if (const std::string_view limit = group_steps(job_, context_, transactions_); !limit.empty())
      fail(dht::Errc::too_large, limit);
    begin_transactions();
    if (steps_under_way_ == 0) context_.host.post([self = shared_from_this()] { self->finish(); });
  }

  bool is_one_transaction() const {
    return choose_execution(job_.work, context_.service) == Execution::one_transaction;
  }

  /// Only the primaries know that the values are too large for one transaction.
  void choose_again() {
    job_.work.is_too_large = true;
    transactions_.clear();
    next_ = 0;
    steps_under_way_ = 0;
    group_and_begin();
  }

  void begin_transactions() {
    const dht::Instant give_up_at = context_.service.now() + context_.service.deadline();
    while (!result_.error && next_ < transactions_.size() && steps_under_way_ < kStepWindow &&
           arrived_bytes_ < kResultWindowBytes) {
      CommandTransaction& transaction = transactions_[next_++];
      const Progress progress = transaction.begin(give_up_at);
      if (progress == Progress::failed) return fail(transaction.error());
      steps_under_way_ += transaction.size();
      if (progress == Progress::send) {
        send(transaction);
      } else {
        decide_later(transaction);
      }
    }
  }

  void decide_later(CommandTransaction& transaction) {
    context_.host.post([self = shared_from_this(), &transaction] { self->go_on(transaction, Progress::deciding); });
  }

  void send(CommandTransaction& transaction) {
    auto take_later = listener::on_thread_of(
        context_.host, [self = shared_from_this(), &transaction](std::error_code error, dht::TransactionResult result) {
          self->arrived_bytes_ -= dht::base::value_bytes_in(result);
          self->go_on(transaction, transaction.take(error, std::move(result)));
        });
    context_.table.transact(
        transaction.steps(), transaction.options(),
        [this, take_later = std::move(take_later)](std::error_code error, dht::TransactionResult result) mutable {
          arrived_bytes_ += dht::base::value_bytes_in(result);
          take_later(error, std::move(result));
        });
  }

  /// A job with small results always ends, so that it is not left half done.
  void collect(std::size_t bytes) {
    returned_bytes_ += bytes;
    const bool has_memory = context_.host.memory().collect(bytes);
    if (!has_memory && returned_bytes_ > kResultWindowBytes && next_ < transactions_.size())
      fail(dht::Errc::overloaded);
    if (returned_bytes_ > context_.service.limits.max_batch_bytes) fail(dht::Errc::too_large, kReplyLimit);
  }

  void go_on(CommandTransaction& transaction, Progress progress) {
    for (bool is_first = true; progress == Progress::deciding && (is_first || context_.host.has_time());
         is_first = false)
      progress = transaction.decide_next();
    switch (progress) {
      case Progress::send:
        return send(transaction);
      case Progress::deciding:
        return decide_later(transaction);
      case Progress::needs_interpreter:
        return run_scripts(transaction);
      case Progress::done:
        result_.has_written |= transaction.has_written();
        ++done_;
        collect(transaction.returned_bytes());
        break;
      case Progress::watched_key_changed:
        result_.has_watched_key_changed = true;
        break;
      case Progress::stopped:
        fail(dht::Errc::not_applied, {}, transaction.stop_reply());
        break;
      case Progress::failed:
        if (transaction.error() != dht::Errc::too_large || !is_one_transaction()) {
          fail(transaction.error(), {}, lock_reply(transaction.error(), job_, context_));
        } else if (transaction.has_only_read()) {
          return choose_again();
        } else {
          fail(dht::Errc::too_large, kPartitionLimits);
        }
        break;
    }
    release(transaction.take_open_claim(), context_.table, context_.database, context_.service);
    steps_under_way_ -= transaction.size();
    begin_transactions();
    if (steps_under_way_ == 0) finish();
  }

  void run_scripts(CommandTransaction& transaction) {
    auto go_on_later = listener::on_thread_of(
        context_.host, [self = shared_from_this(), &transaction](std::error_code error, Progress progress) {
          if (error) self->fail(error);
          self->go_on(transaction, progress);
        });
    transaction.present_script().post(
        context_.service.lua->executor(),
        [&transaction, go_on_later = std::move(go_on_later)](Interpreter* interpreter) mutable {
          if (interpreter == nullptr) return go_on_later(dht::Errc::stopped, Progress::failed);
          go_on_later({}, transaction.run_scripts(*interpreter));
        });
  }

  /// An unknown outcome replaces other errors, because it forbids the client to repeat the command.
  void fail(std::error_code error, std::string_view limit = {}, std::string_view stop_reply = {}) {
    if (result_.error && error != dht::Errc::outcome_unknown) return;
    result_.error = error;
    result_.limit = limit;
    result_.stop_reply = stop_reply;
  }

  void finish() {
    if (result_.error || result_.has_watched_key_changed) return end();
    write_replies(0, ReplyWriter(result_.replies, job_.version,
                                 job_.max_reply_bytes ? earlier_bytes_ + kUnmeasuredReplyBytes : SIZE_MAX));
  }

  /// Writes the replies from command `next` on, in as many turns as that takes. The size of the results does not bound
  /// the replies: SRANDMEMBER, HRANDFIELD and HMGET may repeat an element.
  void write_replies(std::size_t next, ReplyWriter out) {
    while (next < job_.commands.size()) {
      TranslatedCommand& command = job_.commands[next++];
      command.effective().reply(out, command.results);
      if (out.size() > job_.max_reply_bytes.value_or(SIZE_MAX)) return drop_replies(dht::Errc::too_large, kReplyLimit);
      if (next < job_.commands.size() && !context_.host.has_time())
        return context_.host.post([self = shared_from_this(), next, out] { self->write_replies(next, out); });
    }
    out.size() == result_.replies.size() ? end() : build_measured_replies(out.size());
  }

  void build_measured_replies(std::size_t size) {
    returned_bytes_ += size;
    if (!context_.host.memory().collect(size)) return drop_replies(dht::Errc::overloaded);
    result_.replies.resize(earlier_bytes_);
    result_.replies.reserve(size);
    context_.host.post([this, self = shared_from_this()] { write_replies(0, {result_.replies, job_.version}); });
  }

  void drop_replies(std::error_code error, std::string_view limit = {}) {
    result_.replies.clear();
    fail(error, limit);
    end();
  }

  void end() {
    if (job_.work.is_too_large && !job_.work.rules.runs_by_slot && result_.has_written)
      context_.service.unsupported.note_split_write();
    context_.host.memory().release_collected(returned_bytes_);
    const bool is_about_replies = result_.limit == kReplyLimit || result_.error == dht::Errc::overloaded;
    result_.is_only_reply_dropped = is_about_replies && done_ == transactions_.size();
    handler_(std::move(result_));
  }

  const JobContext context_;
  KeyJob job_;
  JobHandler handler_;
  std::deque<CommandTransaction> transactions_;
  std::size_t next_ = 0;  ///< index of the first transaction that has not begun
  std::size_t done_ = 0;  ///< the number of transactions that have succeeded
  std::size_t steps_under_way_ = 0;
  std::atomic<std::size_t> arrived_bytes_ = 0;
  std::size_t returned_bytes_ = 0;
  std::size_t earlier_bytes_ = 0;  ///< see `KeyJob::earlier_replies`
  JobResult result_;
};

}  // namespace

std::string_view KeyJob::exceeded_limit(const JobContext& context) {
  std::deque<CommandTransaction> transactions;
  return group_steps(*this, context, transactions);
}

std::string JobResult::to_reply(const ClusterAdmin& admin) && {
  if (!error) return std::move(replies);
  if (has_written && is_only_reply_dropped) return error_reply(dropped_reply_text(error));
  if (error == dht::base::kAbsenceUnknown) return error_reply(kWatchInDoubt);
  if (!stop_reply.empty())
    return has_written ? error_reply(stop_text_after_changes(stop_reply)) : std::move(stop_reply);
  if (!limit.empty()) return error_reply(limit_text(limit, has_written));
  return error_reply(has_written ? error_text_after_changes(error) : error_text(error, admin));
}

void run_key_job(const JobContext& context, KeyJob job, JobHandler handler) {
  std::make_shared<KeyJobRun>(context, std::move(job), std::move(handler))->start();
}

void run_key_job(const JobContext& context, Translation command, RespVersion version, JobHandler handler,
                 const KeyWork& work) {
  KeyJob job{.version = version, .work = work, .may_split_slots = !command.decide};
  job.commands.push_back({.translation = std::move(command)});
  run_key_job(context, std::move(job), std::move(handler));
}

}  // namespace dhtd::redis
