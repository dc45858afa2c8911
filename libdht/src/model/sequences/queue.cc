// The edits of a queue.
#include <algorithm>
#include <utility>

#include "model/sequences/queue_job.h"
#include "model/sequences/sequence_run.h"

namespace dht::base {
namespace {

// One edit moves at most so many jobs between the dead letters and the others, so that its change is never too large.
constexpr std::size_t kMostBuriedJobs = 64;
constexpr std::size_t kMostRevivedJobs = 1000;
constexpr std::size_t kMostMovedJobBytes = std::size_t{4} << 20U;

class QueueEditor {
 public:
  explicit QueueEditor(SequenceRun& run) noexcept
      : run_(run), tree_(run.tree), now_ms_(run.context.now_ms.value_or(0)) {}

  void push() {
    const std::uint64_t delay_ms = read_time();
    const std::string_view body = run_.words.text();
    if (!run_.has_valid_words()) return;
    const JobState state = delay_ms == 0 ? JobState::ready : JobState::delayed;
    const std::uint64_t id = std::max(run_.context.new_id, last_ready_id() + 1);
    run_.answer.integer(add({state, id, now_ms_ + delay_ms, 0, body}).id);
    run_.note_change<KeyEvent::qpush>();
  }

  void take() {
    const std::uint64_t lease_ms = read_time();
    const std::uint64_t most_attempts = run_.words.count();
    run_.words.require(run_.context.now_ms && lease_ms > 0 && most_attempts > 0);
    if (!run_.has_valid_words()) return;
    std::size_t buried_bytes = 0;
    for (std::size_t buried = 0;; ++buried) {
      const std::optional<StoredJob> first = first_in_line();
      const bool may_move = buried < kMostBuriedJobs && buried_bytes < kMostMovedJobBytes;
      const bool is_due = first && first->time_ms <= now_ms_;
      const std::optional<OwnedElement> due = is_due && may_move ? find(*first) : std::nullopt;
      if (!due && is_due && buried == 0) {
        run_.error = Errc::corrupt;
        return;
      }
      if (!due) {
        run_.answer.null().integer(first ? static_cast<std::int64_t>(first->time_ms - std::min(first->time_ms, now_ms_))
                                         : -1);
        return;
      }
      const StoredJob job = remove(*due);
      if (job.attempts - job.forgiven < most_attempts) return lease(job, lease_ms);
      add(job.moved_to(JobState::dead, now_ms_));
      buried_bytes += job.body.size();
      run_.note_change<KeyEvent::none>();
    }
  }

  void ack() {
    const Receipt receipt = read_receipt();
    const std::optional<OwnedElement> found = find_by_receipt(receipt, {JobState::leased, JobState::dead});
    if (!found) return;
    remove(*found);
    run_.note_change<KeyEvent::qack>();
  }

  /// Renews the lease, or delays the job.
  void postpone(JobState state) {
    const Receipt receipt = read_receipt();
    const std::uint64_t time_ms = read_time();
    const std::optional<OwnedElement> found = find_by_receipt(receipt, {JobState::leased});
    if (!found) return;
    add(remove(*found).moved_to(state, now_ms_ + time_ms));
    run_.events = state == JobState::leased ? event_list<KeyEvent::none>() : event_list<KeyEvent::qretry>();
  }

  void undo_take() {
    const Receipt receipt = read_receipt();
    const std::optional<OwnedElement> found = find_by_receipt(receipt, {JobState::leased});
    if (!found) return;
    StoredJob job = remove(*found).moved_to(JobState::ready, now_ms_);
    --job.attempts;
    add(job);
    run_.note_change<KeyEvent::qretry>();
  }

  void revive_one() {
    const Receipt receipt = read_receipt();
    if (const std::optional<OwnedElement> found = find_by_receipt(receipt, {JobState::dead})) revive(*found);
  }

  void revive_all() {
    if (!run_.has_valid_words()) return;
    const std::vector<OwnedElement> dead = copy_dead(0, kMostRevivedJobs, kMostMovedJobBytes);
    for (const OwnedElement& element : dead)
      revive(element);
    run_.answer.integer(dead.size());
  }

  void answer_counts() {
    run_.words.require(run_.context.now_ms.has_value());
    if (!run_.has_valid_words()) return;
    const auto [due, delayed] = count_around_now(JobState::delayed);
    const auto [expired, leased] = count_around_now(JobState::lease_end);
    const std::optional<StoredJob> first = first_in_line();
    run_.answer.integer(ranks_of(JobState::ready).size() + due + expired).integer(delayed).integer(leased);
    run_.answer.integer(ranks_of(JobState::dead).size());
    run_.answer.integer(first ? now_ms_ - std::min(first->time_ms, now_ms_) : 0).integer(run_.context.waiting_reads);
  }

  void answer_dead_letters() {
    const std::uint64_t offset = run_.words.count();
    const std::uint64_t count = run_.words.count();
    if (!run_.has_valid_words()) return;
    for (const OwnedElement& element : copy_dead(offset, count, run_.most_answer_bytes))
      answer_job(StoredJob::decode(element.name, element.value));
  }

 private:
  struct Receipt {
    std::uint64_t id = 0;
    std::uint64_t attempt = 0;
  };

  std::uint64_t read_time() noexcept {
    const std::uint64_t time_ms = run_.words.count();
    run_.words.require(std::cmp_less_equal(time_ms, Ttl::kLongest.count()));
    return time_ms;
  }

  Receipt read_receipt() noexcept { return {run_.words.count(), run_.words.count()}; }

  RankRange ranks_of(JobState state) { return tree_.ranks_with_prefix(std::string(1, static_cast<char>(state))); }

  /// The numbers of the elements whose time has come, and of the others.
  std::pair<std::size_t, std::size_t> count_around_now(JobState state) {
    const RankRange all = ranks_of(state);
    const std::size_t later = std::clamp(tree_.rank_of(StoredJob{state, 0, now_ms_ + 1}.name()), all.begin, all.end);
    return {later - all.begin, all.end - later};
  }

  /// The job that is due first, without its body.
  std::optional<StoredJob> first_in_line() {
    std::optional<StoredJob> first;
    for (const JobState state : {JobState::lease_end, JobState::ready, JobState::delayed}) {
      const std::size_t rank = tree_.rank_of(std::string(1, static_cast<char>(state)));
      tree_.visit(first_ranks({rank, tree_.size()}, 1), [&](std::string_view name, std::string_view value) {
        const StoredJob job = StoredJob::decode(name, value);
        const std::uint64_t due_ms = state == JobState::ready ? std::min(job.time_ms, now_ms_) : job.time_ms;
        if (job.state == state && (!first || due_ms < first->time_ms))
          first = {state == JobState::lease_end ? JobState::leased : state, job.id, due_ms};
        return false;
      });
    }
    return tree_.has_gap() ? std::nullopt : first;
  }

  std::optional<OwnedElement> find(const StoredJob& job) {
    std::string name = job.name();
    const std::optional<std::string_view> value = tree_.find(name);
    return value ? std::optional(OwnedElement{std::move(name), std::string(*value)}) : std::nullopt;
  }

  /// Call this after the last word was read. Sets the error if it returns nullopt.
  std::optional<OwnedElement> find_by_receipt(Receipt receipt, std::initializer_list<JobState> states) {
    if (!run_.has_valid_words()) return std::nullopt;
    for (const JobState state : states) {
      std::optional<OwnedElement> found = find({state, receipt.id});
      if (found && StoredJob::decode(found->name, found->value).attempts == receipt.attempt) return found;
    }
    run_.error = Errc::precondition_failed;
    return std::nullopt;
  }

  /// Ends with the job that exceeds `most_bytes`.
  std::vector<OwnedElement> copy_dead(std::uint64_t offset, std::uint64_t count, std::size_t most_bytes) {
    const RankRange all = ranks_of(JobState::dead);
    std::vector<OwnedElement> dead;
    std::size_t bytes = 0;
    tree_.visit(first_ranks({first_ranks(all, offset).end, all.end}, count),
                [&](std::string_view name, std::string_view value) {
                  dead.push_back({std::string(name), std::string(value)});
                  bytes += StoredJob::decode(name, value).body.size();
                  return bytes <= most_bytes;
                });
    return dead;
  }

  /// It may be above this partition's versions, after a rename or an import.
  std::uint64_t last_ready_id() {
    std::uint64_t id = 0;
    tree_.visit(last_ranks({0, tree_.size()}, 1), [&id](std::string_view name, std::string_view value) {
      const StoredJob job = StoredJob::decode(name, value);
      if (job.state == JobState::ready) id = job.id;
      return false;
    });
    return id;
  }

  /// Returns the job as it is stored. If a job from another partition has its id, it gets another one.
  StoredJob add(StoredJob job) {
    while (tree_.find(job.name()))
      ++job.id;
    tree_.put(job.name(), job.value(), std::nullopt);
    if (job.state == JobState::leased) tree_.store(StoredJob{JobState::lease_end, job.id, job.time_ms}.name(), {});
    return job;
  }

  /// The result borrows `element`.
  StoredJob remove(const OwnedElement& element) {
    const StoredJob job = StoredJob::decode(element.name, element.value);
    tree_.erase(element.name, element.value);
    if (job.state != JobState::leased) return job;
    if (const auto end = find({JobState::lease_end, job.id, job.time_ms})) tree_.erase(end->name, end->value);
    return job;
  }

  void lease(const StoredJob& job, std::uint64_t lease_ms) {
    StoredJob leased = job.moved_to(JobState::leased, now_ms_ + lease_ms);
    ++leased.attempts;
    answer_job(add(leased));
    run_.note_change<KeyEvent::qtake>();
  }

  void revive(const OwnedElement& element) {
    StoredJob job = remove(element).moved_to(JobState::delayed, now_ms_);
    job.forgiven = job.attempts;
    add(job);
    run_.note_change<KeyEvent::qretry>();
  }

  void answer_job(const StoredJob& job) { run_.answer.integer(job.id).integer(job.attempts).text(job.body); }

  SequenceRun& run_;
  CollectionTree& tree_;
  const std::uint64_t now_ms_;
};

}  // namespace

void edit_queue(QueueEdit kind, SequenceRun& run) {
  QueueEditor queue(run);
  switch (kind) {
    case QueueEdit::push:
      return queue.push();
    case QueueEdit::renew:
      return queue.postpone(JobState::leased);
    case QueueEdit::retry:
      return queue.postpone(JobState::delayed);
    case QueueEdit::revive:
      return queue.revive_one();
    case QueueEdit::revive_all:
      return queue.revive_all();
    case QueueEdit::take:
      return queue.take();
    case QueueEdit::ack:
      return queue.ack();
    case QueueEdit::undo_take:
      return queue.undo_take();
    case QueueEdit::counts:
      return queue.answer_counts();
    case QueueEdit::dead_letters:
      return queue.answer_dead_letters();
  }
  run.error = Errc::invalid_argument;
}

}  // namespace dht::base
