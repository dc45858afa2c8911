// Table::update, blocking and with a handler.
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <dht/detail/composed.h>
#include <dht/table.h>

#include "table/table_user.h"
#include "table/time_budget.h"

namespace dht {
namespace {

/// Divides the deadline of an update among its attempts.
class UpdateAttempts {
 public:
  UpdateAttempts(const Scheduler* clock, const UpdateOptions& options)
      : budget_(clock, options.deadline), whole_time_(budget_.left()), ttl_(options.ttl) {}

  ReadOptions read() const { return {.deadline = budget_.left()}; }
  /// Returns nullopt just before the deadline, because a write would then end with an unknown outcome.
  std::optional<WriteOptions> write_over(const std::optional<Entry>& old) const {
    if (budget_.left() < whole_time_ / 10) return std::nullopt;
    return WriteOptions{
        .deadline = budget_.left(), .precondition = Precondition::matches(version_of(old)), .ttl = ttl_};
  }
  /// Call this after another writer has won.
  bool may_try_again() {
    has_lost_ = true;
    return budget_.left() > whole_time_ / 5;
  }
  Errc why_too_late() const noexcept { return has_lost_ ? Errc::conflict : Errc::not_applied; }

 private:
  base::TimeBudget budget_;
  std::chrono::milliseconds whole_time_;
  Ttl ttl_;
  bool has_lost_ = false;
};

class UpdateRun final : public base::TableUser, public std::enable_shared_from_this<UpdateRun> {
 public:
  struct Call {
    std::string key;
    UpdateFunction function;
    std::stop_token stop;
    Function<void(Function<void()>)> run;
    GetHandler handler;
  };

  UpdateRun(Table& used, const UpdateOptions& options, Call call)
      : TableUser(used), attempts_(used.time_source(), options), call_(std::move(call)) {}

  void read(Table& used) {
    detail::start_cancellable(
        used, call_.stop,
        [self = shared_from_this()](std::error_code error, std::optional<Entry> old) {
          if (error) return self->call_.handler(error, {});
          self->call_.run([self, old = std::move(old)]() mutable { self->write_over(std::move(old)); });
        },
        [&](GetHandler done) { return used.get(call_.key, attempts_.read(), std::move(done)); });
  }

 private:
  /// Returns null after it has ended the update.
  Table* table_to_go_on() {
    Table* const used = call_.stop.stop_requested() ? nullptr : table();
    if (used == nullptr) call_.handler(call_.stop.stop_requested() ? Errc::cancelled : Errc::stopped, {});
    return used;
  }

  void write_over(std::optional<Entry> old) {
    const auto value = std::make_shared<std::optional<std::string>>(call_.function(old));
    if (!*value) return call_.handler({}, std::move(old));
    Table* const used = table_to_go_on();
    if (used == nullptr) return;
    const std::optional<WriteOptions> options = attempts_.write_over(old);
    if (!options) return call_.handler(attempts_.why_too_late(), {});
    detail::start_cancellable(
        *used, call_.stop,
        [self = shared_from_this(), value](std::error_code error, WriteResult written) {
          if (error) return self->on_failed_write(error);
          self->call_.handler({}, Entry{.value = Value(**value), .version = written.version});
        },
        [&](WriteHandler done) { return used->put(call_.key, **value, *options, std::move(done)); });
  }

  void on_failed_write(std::error_code error) {
    if (error != Errc::precondition_failed) return call_.handler(error, {});
    if (Table* const used = table_to_go_on())
      attempts_.may_try_again() ? read(*used) : call_.handler(attempts_.why_too_late(), {});
  }

  UpdateAttempts attempts_;
  Call call_;
};

}  // namespace

std::optional<Entry> Table::update(std::string_view key, UpdateFunction function, const UpdateOptions& options,
                                   std::error_code& error) {
  UpdateAttempts attempts(time_source(), options);
  do {
    std::optional<Entry> old = get(key, attempts.read(), error);
    if (error) return std::nullopt;
    std::optional<std::string> value = function(old);
    if (!value) return old;
    const std::optional<WriteOptions> write_options = attempts.write_over(old);
    if (!write_options) break;
    const WriteResult written = put(key, *value, *write_options, error);
    if (!error) return Entry{.value = Value(*std::move(value)), .version = written.version};
    if (error != Errc::precondition_failed) return std::nullopt;
  } while (attempts.may_try_again());
  error = attempts.why_too_late();
  return std::nullopt;
}

void Table::update(std::string_view key, UpdateFunction function, const UpdateOptions& options, GetHandler handler) {
  const auto run_at_once = [](Function<void()> step) { step(); };
  detail::start_update(*this, std::string(key), std::move(function), options, {}, run_at_once, std::move(handler));
}

void detail::start_update(Table& table, std::string key, UpdateFunction function, const UpdateOptions& options,
                          std::stop_token stop, Function<void(Function<void()>)> run, GetHandler handler) {
  UpdateRun::Call call{std::move(key), std::move(function), std::move(stop), std::move(run), std::move(handler)};
  base::TableUser::make<UpdateRun>(table, options, std::move(call))->read(table);
}

}  // namespace dht
