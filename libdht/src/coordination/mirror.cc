#include <algorithm>
#include <cstddef>
#include <mutex>
#include <optional>
#include <shared_mutex>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/mirror.h>

#include "base/handler_scope.h"
#include "coordination/cancellable_query.h"
#include "coordination/watch_state.h"
#include "net/thread_scheduler.h"

namespace dht {
namespace {

constexpr Duration kMirrorRetryPause = std::chrono::milliseconds(500);
/// Each attempt reads as much as the limit allows.
constexpr Duration kPauseAfterOverflow = std::chrono::seconds(10);

/// Returns a handler for a sync. If `stop` comes first, `handler` is called at once, and the sync's result is ignored.
Function<void(Status)> or_cancelled(const std::stop_token& stop, Function<void(Status)> handler) {
  using Link = std::stop_callback<Function<void()>>;
  struct Race : std::enable_shared_from_this<Race> {
    std::mutex mutex;
    Function<void(Status)> handler;
    std::unique_ptr<Link> link;

    /// Only the winner destroys the link, which waits for its running callback: the loser may hold the mirror's mutex.
    static void end(const std::shared_ptr<Race>& shared, Status status) {
      const std::shared_ptr<Race> race = shared->shared_from_this();  // the link may own `shared`
      std::unique_lock lock(race->mutex);
      Function<void(Status)> winner = std::move(race->handler);
      const std::unique_ptr<Link> ended = winner ? std::move(race->link) : nullptr;
      lock.unlock();
      if (winner) winner(std::move(status));
    }
  };
  const auto race = std::make_shared<Race>();
  race->handler = std::move(handler);
  auto link = std::make_unique<Link>(stop, [race] { Race::end(race, {Errc::cancelled, {}}); });
  if (const std::lock_guard lock(race->mutex); race->handler) race->link = std::move(link);
  return [race](Status status) { Race::end(race, std::move(status)); };
}

/// The entries of a Mirror. Pure logic: the events of a watch go in, and the changes for the mirror's handler come out.
/// Thread rule: one thread at a time.
class MirroredEntries {
 public:
  explicit MirroredEntries(std::size_t max_bytes) noexcept : max_bytes_(max_bytes) {}

  const Mirror::Entries& entries() const noexcept { return shown_.entries; }
  /// True until the next `synced`: `entries` are the old ones.
  bool is_listing() const noexcept { return listed_.has_value(); }
  /// Applies the events of one page, and returns the changes of `entries`. If these exceed the limit, returns
  /// nullopt and keeps `entries`. A new listing must follow then.
  std::optional<std::vector<WatchEvent>> apply(std::vector<WatchEvent> events);

 private:
  struct SizedEntries {
    Mirror::Entries entries;
    std::size_t bytes;

    /// Returns the entry that the event has replaced.
    std::optional<Entry> apply(const WatchEvent& event);
  };

  std::vector<WatchEvent> show_listed();

  const std::size_t max_bytes_;
  SizedEntries shown_{};
  std::optional<SizedEntries> listed_ = SizedEntries{};
};

std::size_t mirrored_bytes(std::string_view key, const Entry& entry) noexcept {
  constexpr std::size_t kOverheadBytes = 150;
  return kOverheadBytes + key.size() + entry.value.size();
}

WatchEvent difference(const std::string& key, std::optional<Entry> entry) {
  return {.kind = entry ? WatchEvent::Kind::put : WatchEvent::Kind::erase,
          .key = key,
          .entry = std::move(entry).value_or(Entry{}),
          .cause = ChangeCause::listing};
}

std::optional<Entry> MirroredEntries::SizedEntries::apply(const WatchEvent& event) {
  std::optional<Entry> replaced;
  auto at = entries.lower_bound(event.key);
  if (at != entries.end() && at->first == event.key) {
    bytes -= mirrored_bytes(event.key, at->second);
    replaced = std::move(at->second);
    at = entries.erase(at);
  }
  if (event.kind == WatchEvent::Kind::put) {
    bytes += mirrored_bytes(event.key, event.entry);
    entries.emplace_hint(at, event.key, event.entry);
  }
  return replaced;
}

std::optional<std::vector<WatchEvent>> MirroredEntries::apply(std::vector<WatchEvent> events) {
  std::vector<WatchEvent> changes;
  std::vector<std::optional<Entry>> replaced;
  bool is_synced = false;
  for (WatchEvent& event : events) {
    if (event.kind == WatchEvent::Kind::reset) listed_ = SizedEntries{};
    is_synced = is_synced || event.kind == WatchEvent::Kind::synced;
    if (event.kind > WatchEvent::Kind::erase) continue;
    if (listed_) {
      listed_->apply(event);
    } else {
      replaced.push_back(shown_.apply(event));
      changes.push_back(std::move(event));
    }
  }
  if ((listed_ ? *listed_ : shown_).bytes <= max_bytes_)
    return listed_ && is_synced ? show_listed() : std::move(changes);
  for (std::size_t i = changes.size(); i-- > 0;)
    shown_.apply(difference(changes[i].key, std::move(replaced[i])));
  listed_ = SizedEntries{};
  return std::nullopt;
}

std::vector<WatchEvent> MirroredEntries::show_listed() {
  const Mirror::Entries old = std::exchange(shown_, *std::exchange(listed_, std::nullopt)).entries;
  std::vector<WatchEvent> changes;
  for (const auto& [key, entry] : old) {
    if (!shown_.entries.contains(key)) changes.push_back(difference(key, std::nullopt));
  }
  for (const auto& [key, entry] : shown_.entries) {
    const auto before = old.find(key);
    if (before == old.end() || before->second.version != entry.version || before->second.value != entry.value)
      changes.push_back(difference(key, entry));
  }
  return changes;
}

}  // namespace

class Mirror::Impl final : public base::TableUser, public std::enable_shared_from_this<Impl> {
 public:
  using SyncHandler = Function<void(Status)>;

  Impl(Table& used, std::string prefix, const MirrorOptions& options)
      : TableUser(used),
        watch_options_{.prefix = std::move(prefix), .deadline = options.deadline},
        max_bytes_(options.max_bytes),
        own_clock_(used.time_source() != nullptr ? nullptr : std::make_unique<net::ThreadScheduler>()),
        clock_(own_clock_ ? &own_clock_->get() : used.time_source()),
        request_(used),
        entries_(options.max_bytes) {}

  const std::string& prefix() const noexcept { return watch_options_.prefix; }

  /// Calls `read(entries)` under the lock.
  template <typename Read>
  auto with_entries(Read read) const {
    if (is_inherited()) throw std::system_error(Errc::stopped, base::kInheritedText);
    if (table() == nullptr) throw std::system_error(Errc::stopped, explain(Errc::stopped));
    const std::shared_lock lock(data_mutex_);
    if (end_) throw std::system_error(end_.code, end_.message);
    return read(entries_.entries());
  }

  std::chrono::milliseconds age() const {
    if (table() == nullptr) return std::chrono::milliseconds::max();
    const std::shared_lock lock(data_mutex_);
    return confirmed_at_ ? std::chrono::ceil<std::chrono::milliseconds>(clock_->now() - *confirmed_at_)
                         : std::chrono::milliseconds::max();
  }

  Status status() const {
    if (table() == nullptr) return {Errc::stopped, explain(Errc::stopped)};
    const std::shared_lock lock(data_mutex_);
    return status_;
  }

  void on_change(ChangeHandler handler) {
    if (is_inherited() || table() == nullptr) return;
    const std::lock_guard lock(mutex_);
    on_change_ = std::make_shared<ChangeHandler>(std::move(handler));
    std::vector<WatchEvent> present;
    {
      const std::shared_lock data_lock(data_mutex_);
      for (const auto& [key, entry] : entries_.entries())
        present.push_back({.key = key, .entry = entry, .cause = ChangeCause::listing});
    }
    report(present);
  }

  /// Also begins the mirror. `handler` may be empty.
  void sync(SyncHandler handler) {
    const std::lock_guard lock(mutex_);
    if (handler) next_syncs_.push_back(std::move(handler));
    if (!is_reading_) return read();
    if (syncs_.empty() && table() != nullptr) request_.cancel();  // the query in flight may wait for seconds
  }

  /// Returns false if a handler keeps the mutex beyond the deadline.
  bool try_sync(SyncHandler handler) {
    std::unique_lock lock(mutex_, std::defer_lock);
    if (!base::poll_until([&lock] { return lock.try_lock(); }, watch_options_.deadline)) return false;
    sync(std::move(handler));
    return true;
  }

  void stop() noexcept {
    {
      const std::lock_guard lock(mutex_);
      is_stopped_ = true;
      retry_.reset();
      if (table() != nullptr) request_.cancel();
      end_syncs({Errc::cancelled, "The mirror was destroyed."});
    }
    // The last owner of this object may be a task on this thread, which could not end its own thread.
    own_clock_.reset();
  }

 private:
  void on_table_end() noexcept override {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
    retry_.reset();
    end_syncs(status());
  }

  void read() {
    if (is_stopped_ || table() == nullptr) return;
    is_reading_ = true;
    retry_.reset();
    if (syncs_.empty() && !next_syncs_.empty()) {
      syncs_.swap(next_syncs_);
      watch_->catch_up();
    }
    request_.allow();
    const ChangeQuery query = watch_->query();
    expect_answer_within(client::longest_answer_time(query));
    request_.send(query, [self = shared_from_this()](std::error_code error, ChangePage page) {
      const std::lock_guard lock(self->mutex_);
      if (!self->is_stopped_) self->on_page(error, std::move(page));
    });
  }

  void on_page(std::error_code error, ChangePage page) {
    std::vector<WatchEvent> events;
    const Status status = watch_->take(error, std::move(page), events);
    if (error == Errc::cancelled && syncs_.empty()) return read();
    if (error == Errc::unchanged) return read();  // there is no page that could confirm the entries
    if (status) return fail(status, kMirrorRetryPause);
    const bool is_synced = std::ranges::contains(events, WatchEvent::Kind::synced, &WatchEvent::kind);
    const std::optional<std::vector<WatchEvent>> changes = apply(std::move(events));
    if (!changes) {
      watch_.emplace(watch_options_, clock_);
      return fail(
          {Errc::too_large, fmt::format("The entries take more than {} bytes (MirrorOptions::max_bytes), so the "
                                        "mirror is not updated. Raise the limit, or use a longer prefix.",
                                        max_bytes_)},
          kPauseAfterOverflow);
    }
    report(*changes);
    if (is_synced) finish(syncs_, {});
    read();
  }

  std::optional<std::vector<WatchEvent>> apply(std::vector<WatchEvent> events) {
    const std::lock_guard lock(data_mutex_);
    auto changes = entries_.apply(std::move(events));
    if (entries_.is_listing()) return changes;
    const Instant confirmed_at = clock_->now() - watch_->age();
    confirmed_at_ = std::max(confirmed_at_.value_or(confirmed_at), confirmed_at);
    status_ = end_ = {};
    return changes;
  }

  void report(const std::vector<WatchEvent>& changes) {
    const base::HandlerScope scope;
    const auto handler = on_change_;  // the handler may set another one
    if (!handler || !*handler) return;
    std::ranges::for_each(changes, std::ref(*handler));
  }

  void fail(const Status& status, Duration pause) {
    {
      const std::lock_guard lock(data_mutex_);
      status_ = {status.code, status.message.empty() ? explain(status.code) : status.message};
      if (status_.message.empty()) status_.message = status.code.message();
      // No wait cures a revoked token, or a cluster that another one has replaced.
      if (status.code == Errc::access_denied || status.code == Errc::conflict) end_ = status_;
    }
    is_reading_ = false;
    retry_ = clock_->call_later(pause, [self = shared_from_this()] {
      const std::lock_guard lock(self->mutex_);
      if (!self->is_reading_) self->read();
    });
    end_syncs(status);
  }

  /// A handler may begin the next sync.
  void end_syncs(const Status& status) {
    std::vector<SyncHandler> all = std::exchange(syncs_, {});
    std::ranges::move(std::exchange(next_syncs_, {}), std::back_inserter(all));
    finish(all, status);
  }

  static void finish(std::vector<SyncHandler>& handlers, const Status& status) {
    const base::HandlerScope scope;
    for (SyncHandler& handler : std::exchange(handlers, {}))
      handler(status);
  }

  const WatchOptions watch_options_;
  const std::size_t max_bytes_;
  std::unique_ptr<net::ThreadScheduler> own_clock_;  ///< only if the table has no timers
  Scheduler* const clock_;

  /// Guards the members below, and is held while a handler runs. Recursive, because a table may answer inside the call.
  std::recursive_mutex mutex_;
  std::optional<client::WatchState> watch_{std::in_place, watch_options_, clock_};
  client::CancellableQuery request_;
  std::shared_ptr<ChangeHandler> on_change_;
  std::vector<SyncHandler> syncs_;       ///< wait for the next `synced`
  std::vector<SyncHandler> next_syncs_;  ///< came after the watch was told to catch up
  std::unique_ptr<Scheduler::Timer> retry_;
  bool is_reading_ = false;
  bool is_stopped_ = false;

  mutable std::shared_mutex data_mutex_;  ///< guards the members below; no other lock of the mirror is taken under it
  MirroredEntries entries_;
  std::optional<Instant> confirmed_at_;
  Status status_;
  Status end_;  ///< why reads throw; only new entries clear it
};

Mirror::Mirror(Table& table, std::string prefix, MirrorOptions options)
    : impl_(base::TableUser::make<Impl>(table, std::move(prefix), options)) {
  if (!options.waits_for_entries) {
    impl_->sync(nullptr);
  } else if (const Status status = await_sync()) {
    impl_->stop();
    client::throw_watch_error(impl_.get(), status, impl_->prefix());
  }
}

void Mirror::open(Table& table, std::string prefix, const MirrorOptions& options, const std::stop_token& stop,
                  Function<void(std::error_code, Mirror)> handler) {
  Mirror opened;
  const auto impl = opened.impl_ = base::TableUser::make<Impl>(table, std::move(prefix), options);
  if (!options.waits_for_entries) {
    impl->sync(nullptr);
    return handler({}, std::move(opened));
  }
  impl->sync(
      or_cancelled(stop, [opened = std::move(opened), handler = std::move(handler)](const Status& status) mutable {
        if (status) opened = {};
        handler(status.code, std::move(opened));
      }));
}

Mirror::~Mirror() {
  if (impl_) impl_->is_inherited() ? base::abandon(impl_) : impl_->stop();
}

Mirror::Mirror(Mirror&& other) noexcept = default;

Mirror& Mirror::operator=(Mirror&& other) noexcept {
  Mirror former(std::move(other));
  std::swap(impl_, former.impl_);
  return *this;
}

const Mirror::Impl& Mirror::impl() const {
  if (!impl_) throw std::system_error(Errc::stopped, status().message);
  return *impl_;
}

std::optional<Entry> Mirror::get(std::string_view key) const {
  return impl().with_entries([key](const Entries& entries) {
    const auto found = entries.find(key);
    return found == entries.end() ? std::nullopt : std::optional(found->second);
  });
}

Mirror::Entries Mirror::entries(std::string_view prefix) const {
  return impl().with_entries([prefix](const Entries& entries) {
    const auto first = entries.lower_bound(prefix);
    return Entries(first, std::find_if(first, entries.end(),
                                       [prefix](const auto& item) { return !item.first.starts_with(prefix); }));
  });
}

std::size_t Mirror::size() const {
  return impl().with_entries([](const Entries& entries) { return entries.size(); });
}

void Mirror::on_change(ChangeHandler handler) {
  if (impl_) impl_->on_change(std::move(handler));
}

std::chrono::milliseconds Mirror::age() const { return impl_ ? impl_->age() : std::chrono::milliseconds::max(); }

Status Mirror::status() const { return impl_ ? impl_->status() : Status{Errc::stopped, "The mirror was moved from."}; }

void Mirror::sync(Function<void(Status)> handler) {
  if (impl_ && impl_->table() != nullptr) return impl_->sync(std::move(handler));
  if (handler) base::HandlerScope::give([handler = std::move(handler), ended = status()]() mutable { handler(ended); });
}

void Mirror::sync(const std::stop_token& stop, Function<void(Status)> handler) {
  sync(or_cancelled(stop, std::move(handler)));
}

void Mirror::sync(std::error_code& error) { error = await_sync().code; }

void Mirror::sync() {
  if (const Status status = await_sync()) client::throw_watch_error(impl_.get(), status, impl_ ? impl_->prefix() : "");
}

Status Mirror::await_sync() {
  if (!impl_ || impl_->table() == nullptr) return status();
  if (!base::BlockingCall::is_allowed(*impl_->table())) return {Errc::would_deadlock, {}};
  base::AwaitedResult<std::string> awaited;
  const bool has_begun =
      impl_->try_sync([done = awaited.handler()](Status status) { done(status.code, std::move(status.message)); });
  if (!has_begun || !impl_->wait_for(awaited.completion())) return {Errc::not_applied, base::kStalledLoopText};
  Status result;
  result.message = awaited.take(result.code, false);
  return result;
}

}  // namespace dht
