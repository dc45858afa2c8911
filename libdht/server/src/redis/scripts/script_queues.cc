#include "redis/scripts/script_queues.h"

#include <algorithm>
#include <iterator>

#include "admin/key_locator.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kMostJobsInRound = 256;

}  // namespace

ScriptQueues::ScriptQueues(RedisService& service, ScriptExecutor& executor, std::function<void(ScriptJobPtr)> reroute)
    : service_(service), executor_(executor), reroute_(std::move(reroute)) {
  for (unsigned number = 1; number < access::Database::kCount; ++number)
    databases_.emplace_back(service.unchecked_table, access::Database(number).prefix());
}

ScriptQueues::QueueId ScriptQueues::queue_of(const ScriptRun& run) const {
  const ScriptRequest& request = run.request();
  const KeyLocator locator(service_.admin, request.database);
  const std::optional<std::string_view> first = request.first_key();
  // A round is one transaction, so each partition of a slot has its own queue.
  const QueueId partition = first ? locator.custom_partition_of(*first) : 0;
  const QueueId id = (partition << 50U) + QueueId{request.database.number()} * dht::kHashSlots + run.slot().value_or(0);
  if (request.may_span_slots && request.script->finds_other_slots) return id + kSpansSlots;
  if (!first || request.key_count + request.found_keys.size() == 1) return id;
  const KeyGroup home = locator.group_of(*first);
  bool has_others = false;
  request.for_each_key([&](std::string_view key) { has_others = has_others || locator.group_of(key) != home; });
  return has_others ? id + kSpansSlots : id;
}

void ScriptQueues::add(ScriptJobPtr job) {
  const ScriptRun& run = job->run;
  const QueueId shared_id = run.slot() ? queue_of(run) : 0;
  std::unique_lock lock(mutex_);
  const QueueId id = run.slot() ? shared_id : ++last_single_id_;
  const auto [queue, is_new] = queues_.try_emplace(id);
  queue->second.push_back(std::move(job));
  lock.unlock();
  if (is_new) begin_round(id, run);
}

ScriptQueues::Jobs ScriptQueues::take_jobs(QueueId id) {
  const std::lock_guard lock(mutex_);
  Jobs& waiting = queues_.at(id);
  std::size_t count = 0;
  for (std::size_t keys = 0, most = kMostJobsInRound; count < waiting.size(); ++count) {
    const ScriptJob& job = *waiting[count];
    most = job.run.pace() == ScriptPace::slow ? 1 : std::min(most, job.largest_group);
    keys += job.run.request().key_count + job.run.request().found_keys.size();
    const bool fits = count < most && keys <= dht::kMaxTransactionSteps && job.is_admitted == waiting[0]->is_admitted;
    if (count > 0 && !fits) break;
  }
  if (count == waiting.size()) return std::exchange(waiting, {});
  const auto end = waiting.begin() + static_cast<std::ptrdiff_t>(count);
  Jobs taken(std::make_move_iterator(waiting.begin()), std::make_move_iterator(end));
  waiting.erase(waiting.begin(), end);
  return taken;
}

void ScriptQueues::end_round(QueueId id, Jobs unfinished) {
  const auto last = std::stable_partition(unfinished.begin(), unfinished.end(),
                                          [](const ScriptJobPtr& job) { return !job->runs_last; });
  std::unique_lock lock(mutex_);
  const auto queue = queues_.find(id);
  Jobs& waiting = queue->second;
  waiting.insert(waiting.begin(), std::make_move_iterator(unfinished.begin()), std::make_move_iterator(last));
  std::move(last, unfinished.end(), std::back_inserter(waiting));
  if (waiting.empty()) {
    queues_.erase(queue);
    return;
  }
  const ScriptRun& first = waiting.front()->run;
  lock.unlock();
  begin_round(id, first);
}

}  // namespace dhtd::redis
