#include "redis/scripts/renewal.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "admin/key_locator.h"
#include "redis/protocol/error_texts.h"
#include "redis/scripts/renewal_slot.h"
#include "redis/scripts/script_command.h"
#include "redis/scripts/script_router.h"

namespace dhtd::redis {
namespace {

class Renewal : public std::enable_shared_from_this<Renewal> {
 public:
  Renewal(const JobContext& context, ScriptRequest&& request, JobHandler handler)
      : context_(context), run_(std::move(request)), handler_(std::move(handler)) {}

  void start() {
    add_keys();
    context_.host.post([self = shared_from_this()] { self->advance(); });
  }

 private:
  using State = RenewalSlot::State;

  /// The size of an entry is unknown until it arrives, so a further read begins only within these limits. Commits need
  /// no window, and the slots of a dead primary would fill one.
  static constexpr std::size_t kReadWindowKeys = 64;
  static constexpr std::size_t kReadWindowBytes = std::size_t{1} << 20U;

  /// Does not wait for commits before the next run, so that a slot that hangs delays no retry of another.
  void advance() {
    if (is_script_running_) return;
    if (must_start_over_ && commits_in_flight_ == 0) start_over();
    send_reads();
    if (keys_in_flight_ > 0) return;
    if (needs_run_ && may_go_on()) return post_script();
    if (commits_in_flight_ == 0) finish();
  }

  bool may_go_on() const noexcept { return !is_stopped_ && !must_start_over_; }

  void start_over() {
    must_start_over_ = false;
    is_stopped_ |= static_cast<bool>(error_);
    for (const auto& [group, slot] : slots_) {
      if (slot.state() != State::ready) unread_.insert(group);
    }
  }

  void add_keys() {
    run_.request().for_each_key([this](std::string_view key) {
      auto& [group, slot] = *slots_.try_emplace(locator_.group_of(key), deadline_).first;
      if (!slot.add_key(key)) return;
      unread_.insert(group);
      must_start_over_ |= slot.state() != State::stale && slot.state() != State::ready;
    });
  }

  void send_reads() {
    while (may_go_on() && !unread_.empty() && keys_in_flight_ < kReadWindowKeys && arrived_bytes_ < kReadWindowBytes) {
      const KeyGroup group = unread_.extract(unread_.begin()).value();
      RenewalSlot& slot = slots_.at(group);
      if (!slot.begin_read(service_.now())) return stop(slot.error());
      needs_run_ = true;
      keys_in_flight_ += slot.steps().size();
      send(group, &Renewal::take_read);
    }
  }

  void send(KeyGroup group, void (Renewal::*take)(KeyGroup, std::error_code, dht::TransactionResult&)) {
    auto take_later = listener::on_thread_of(
        context_.host, [self = shared_from_this(), group, take](std::error_code error, dht::TransactionResult result) {
          self->arrived_bytes_ -= dht::base::value_bytes_in(result);
          (*self.*take)(group, error, result);
          self->advance();
        });
    const RenewalSlot& slot = slots_.at(group);
    context_.table.transact(
        slot.steps(), {slot.timeout(service_.now())},
        [this, take_later = std::move(take_later)](std::error_code error, dht::TransactionResult result) mutable {
          arrived_bytes_ += dht::base::value_bytes_in(result);
          take_later(error, std::move(result));
        });
  }

  void take_read(KeyGroup group, std::error_code error, dht::TransactionResult& result) {
    RenewalSlot& slot = slots_.at(group);
    keys_in_flight_ -= slot.steps().size();
    if (is_stopped_) return;
    slot.take(error, result, service_.now(), entries_);
    if (slot.state() != State::ready) return stop(slot.error());
    if (entries_.is_too_large())
      return refuse(error_reply(limit_text("a script reads at most 8 MiB beside its largest value")));
    listener::MemoryShare& memory = context_.host.memory();
    memory.release_collected(std::exchange(collected_bytes_, entries_.bytes()));
    // Locks are small, and must not expire because other clients have used up the memory.
    if (!memory.collect(collected_bytes_) && collected_bytes_ > kReadWindowBytes) stop(dht::Errc::overloaded);
  }

  /// Until `take_run`, `run_` and `entries_` belong to the script's thread.
  void post_script() {
    is_script_running_ = true;
    auto take_later = listener::on_thread_of(
        context_.host, [self = shared_from_this()](std::error_code error, const std::optional<EntryCopies>& used) {
          self->take_run(error, used);
          self->advance();
        });
    run_.post(service_.lua->executor(), [this, take_later = std::move(take_later)](Interpreter* interpreter) mutable {
      if (interpreter == nullptr) return take_later(dht::Errc::stopped, std::optional<EntryCopies>());
      dht::Instant now = service_.now();
      take_later({}, now < deadline_ ? run_.attempt(*interpreter, service_, entries_, deadline_, now) : std::nullopt);
    });
  }

  void take_run(std::error_code error, const std::optional<EntryCopies>& used) {
    is_script_running_ = false;
    if (error) return stop(error);
    if (service_.now() >= deadline_ && (!used || run_.outcome().was_stopped))
      return has_conflicted_ ? stop(dht::Errc::conflict) : refuse(error_reply(kLateScript));
    if (!used) return run_.lacks_pages() ? refuse_as_no_renewal() : add_keys();
    if (run_.outcome().was_stopped) return refuse(std::move(run_.outcome().reply));
    if (!run_.messages().empty()) return refuse_as_no_renewal();
    // A primary adds the uncertainty of its clock to an expiry, which is at most a lease.
    const std::chrono::milliseconds lease(service_.admin.map()->settings.lease_ms);
    std::map<KeyGroup, std::vector<Step>> steps;
    for (const Step& step : used->guarded_steps()) {
      const KeyGroup group = locator_.group_of(step.key);
      if (!slots_.at(group).allows(step, lease)) return refuse_as_no_renewal();
      steps[group].push_back(step);
    }
    needs_run_ = false;
    only_reads_ &= !used->has_changes();
    for (const auto& [group, slot] : slots_)
      commit(group, steps[group]);
  }

  void commit(KeyGroup group, std::span<Step> steps) {
    RenewalSlot& slot = slots_.at(group);
    if (slot.state() == State::committing || slot.state() == State::committed) {
      // The reply of this run must not claim more than the commit of an earlier run does.
      must_start_over_ |= !std::ranges::all_of(steps, [&slot](const Step& step) { return slot.covers(step); });
    } else if (slot.state() == State::ready && slot.begin_commit(steps)) {
      ++commits_in_flight_;
      send(group, &Renewal::take_commit);
    }
  }

  void take_commit(KeyGroup group, std::error_code error, dht::TransactionResult& result) {
    RenewalSlot& slot = slots_.at(group);
    --commits_in_flight_;
    slot.take(error, result, service_.now(), entries_);
    may_have_written_ |= slot.writes() && (!error || error == dht::Errc::outcome_unknown);
    if (slot.state() == State::failed && !error_) error_ = slot.error();
    if (slot.state() != State::stale) return;
    has_conflicted_ = true;
    unread_.insert(group);
    must_start_over_ |= only_reads_;  // the values in the reply to a read must belong together
  }

  void stop(std::error_code error) noexcept {
    is_stopped_ = true;
    if (!error_) error_ = error;
  }

  void refuse(std::string reply) noexcept {
    is_stopped_ = true;
    stop_reply_ = std::move(reply);
  }

  void refuse_as_no_renewal() {
    refuse(error_reply("ERR the script does more than lengthen expiries."));
    rerun_ = Rerun::as_transaction;
  }

  void finish() {
    context_.host.memory().release_collected(collected_bytes_);
    note_refusal(context_.host, run_.outcome());
    if (error_) return handler_({.error = error_, .has_written = may_have_written_});
    if (is_stopped_ && may_have_written_) {
      return handler_({.replies = error_reply("OUTCOMEUNKNOWN the script has lengthened the expiries of some hash "
                                              "slots. It ran again after a conflict, and that run failed: " +
                                              stop_reply_.substr(1, stop_reply_.find('\r') - 1))});
    }
    if (is_stopped_)
      return handler_({.error = dht::Errc::not_applied, .stop_reply = std::move(stop_reply_), .rerun = rerun_});
    run_.outcome().has_written = may_have_written_;
    handler_(script_result(context_.host.memory(), std::move(run_.outcome())));
  }

  const JobContext context_;
  RedisService& service_ = context_.service;
  const KeyLocator locator_{service_.admin, context_.database};
  ScriptRun run_;
  const dht::Instant deadline_ = service_.now() + service_.deadline() - run_.request().time_used;
  JobHandler handler_;

  std::map<KeyGroup, RenewalSlot> slots_;
  std::set<KeyGroup> unread_;
  EntryCopies entries_{service_.copy_rules()};  ///< of all slots, as they were last read
  std::size_t keys_in_flight_ = 0;              ///< of reads
  std::size_t commits_in_flight_ = 0;
  std::atomic<std::size_t> arrived_bytes_ = 0;  ///< not yet counted in the MemoryShare
  std::size_t collected_bytes_ = 0;
  bool needs_run_ = true;
  bool is_script_running_ = false;
  bool must_start_over_ = false;  ///< committed slots must be read again, too
  bool only_reads_ = true;        ///< in all runs so far
  bool has_conflicted_ = false;
  bool may_have_written_ = false;
  bool is_stopped_ = false;  ///< no further read or run begins
  std::error_code error_;
  std::string stop_reply_;
  Rerun rerun_ = Rerun::none;
};

}  // namespace

void run_renewal(const JobContext& context, ScriptRequest&& request, JobHandler handler) {
  std::make_shared<Renewal>(context, std::move(request), std::move(handler))->start();
}

}  // namespace dhtd::redis
