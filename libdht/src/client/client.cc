#include <memory>
#include <mutex>
#include <stdexcept>
#include <utility>

#include <dht/asio.h>
#include <dht/client.h>
#include <dht/detail/composed.h>

#include "base/closable_scheduler.h"
#include "base/fork_guard.h"
#include "base/handler_scope.h"
#include "client/client_broker.h"
#include "client/client_transport.h"
#include "client/dispatcher.h"
#include "model/transaction_run.h"
#include "net/own_threads.h"
#include "table/blocking_call.h"

namespace dht {
namespace {

ClientOptions checked(ClientOptions options) {
  if (options.max_requests_in_flight == 0)
    throw std::invalid_argument("max_requests_in_flight cannot be 0; it must be 1 or more");
  return options;
}

}  // namespace

/// Gives the dispatcher its lock, time and events, and calls the handlers outside of the lock.
class Client::Impl final : private TransportReceiver {
 public:
  Impl(ClientOptions options, const ClientParts& parts)
      : options_(checked(std::move(options))),
        thread_("dht-client", parts.scheduler != nullptr && parts.transport != nullptr ? 0 : 1),
        own_scheduler_(parts.scheduler != nullptr ? nullptr
                                                  : std::make_unique<AsioScheduler>(*thread_.loops().front())),
        own_transport_(parts.transport != nullptr ? nullptr
                                                  : make_client_transport(*thread_.loops().front(), options_)),
        scheduler_(parts.scheduler != nullptr ? *parts.scheduler : *own_scheduler_),
        transport_(parts.transport != nullptr ? *parts.transport : *own_transport_),
        pool_(options_, transport_, parts.partitioner != nullptr ? *parts.partitioner : hash_slots_,
              scheduler_.random()) {
    client::check_schemes(options_.servers, transport_);
    transport_.start({}, *this);
    thread_.start();
  }

  /// Call this before the destructor, because the handlers may still call the client.
  void stop() {
    thread_.stop();
    scheduler_.close();
    transport_.stop();
    step([this](Instant) { dispatcher_.stop(); });
  }

  bool is_inherited() const noexcept { return fork_.is_inherited(); }

  OperationId submit(client::Request&& request) {
    OperationId id = 0;
    if (is_inherited()) {
      base::HandlerScope::give([request = std::move(request)]() mutable { request.fail(Errc::stopped); });
      return id;
    }
    step([&](Instant now) { id = dispatcher_.submit(std::move(request), now); });
    return id;
  }

  void cancel(OperationId id) {
    if (!is_inherited()) step([&](Instant now) { dispatcher_.cancel(id, now); });
  }

  std::string explain(std::error_code error) {
    if (error == Errc::too_large)
      return "the limits are the server's --max-key-bytes and --max-value-bytes, and those in dht/transaction.h";
    if (is_inherited()) return base::kInheritedText;
    const std::lock_guard lock(mutex_);
    const bool is_timeout = error == Errc::not_applied || error == Errc::outcome_unknown;
    if (is_timeout && timer_at_ < scheduler_.now() - base::BlockingCall::kGrace / 2) return base::kStalledLoopText;
    if (!pool_.has_ready_link()) {
      Status failure = pool_.failure();
      return error == failure.code || error == Errc::outcome_unknown ? std::move(failure.message) : "";
    }
    return error == Errc::access_denied ? "the token's role or prefix does not allow this, or the token was revoked"
                                        : "";
  }

  Scheduler& scheduler() noexcept { return scheduler_; }
  std::shared_ptr<pubsub::Broker> broker() const noexcept {
    return is_inherited() ? pubsub::stopped_broker() : broker_;
  }

 private:
  /// Runs `event` under the lock, and then does what the dispatcher asks for.
  template <typename Event>
  void step(Event event) {
    const Instant now = scheduler_.now();
    std::unique_lock lock(mutex_);
    event(now);
    if (dispatcher_.wake_at() < timer_at_) set_timer(now);
    std::vector<client::Dispatcher::Ended> ended = dispatcher_.take_ended();
    const bool has_new_cluster = pool_.take_cluster_change();
    lock.unlock();
    if (has_new_cluster) base::HandlerScope::give(options_.on_new_cluster);
    for (client::Dispatcher::Ended& one : ended)
      base::HandlerScope::give([one = std::move(one)]() mutable { one.answer(); });
  }

  void set_timer(Instant now) {
    timer_at_ = dispatcher_.wake_at();
    timer_ = scheduler_.call_later(timer_at_ - now, [this] {
      step([this](Instant woken_at) {
        timer_at_ = client::Dispatcher::kNever;
        dispatcher_.on_timer(woken_at);
      });
    });
  }

  void on_reply(const Peer& peer, Lane /*lane*/, Frame frame) override {
    const base::HandlerScope scope;
    client::Dispatcher::Requests::node_type answered;
    step([&](Instant now) { answered = dispatcher_.on_reply(peer.address, frame, now); });
    if (answered) answered.mapped().complete(frame);
  }

  void on_diagnosis(const Peer& peer, std::string_view cause) override {
    const std::lock_guard lock(mutex_);
    diagnoses_[peer.address] = cause;
  }

  void on_broken(const Peer& peer, Lane /*lane*/, ConnectionId connection, std::error_code reason) override {
    step([&](Instant now) {
      const bool was_open = reason == Errc::outcome_unknown;
      Status cause{was_open ? Errc::unreachable : reason, was_open ? "has closed the connection" : "cannot be reached"};
      if (auto diagnosis = diagnoses_.extract(peer.address)) cause.message = std::move(diagnosis.mapped());
      dispatcher_.on_broken(peer.address, connection, std::move(cause), now);
    });
  }

  void on_request(const LinkInfo& /*from*/, Frame /*frame*/) override {}
  void on_link_closed(const LinkInfo& /*link*/) override {}

  const ClientOptions options_;
  const HashSlotPartitioner hash_slots_{};
  net::OwnThreads thread_;
  const std::unique_ptr<Scheduler> own_scheduler_;
  const std::unique_ptr<Transport> own_transport_;
  base::ClosableScheduler scheduler_;
  const base::ForkGuard fork_{&scheduler_};
  Transport& transport_;
  const std::shared_ptr<pubsub::Broker> broker_ =
      std::make_shared<client::ClientBroker>([this](client::Request&& request) { submit(std::move(request)); });

  std::mutex mutex_;  // guards the members below
  client::ServerPool pool_;
  client::Dispatcher dispatcher_{options_, pool_, scheduler_.random()};
  std::map<Address, std::string> diagnoses_;  ///< from `on_diagnosis` until `on_broken`
  Instant timer_at_ = client::Dispatcher::kNever;
  std::unique_ptr<Scheduler::Timer> timer_;
};

Client::Client(ClientOptions options, ClientParts parts) : impl_(std::make_unique<Impl>(std::move(options), parts)) {}

Client::~Client() {
  if (impl_->is_inherited()) {
    base::abandon(impl_);
    return;
  }
  impl_->stop();
  detach_users();
}

void Client::wait_until_ready(std::chrono::milliseconds timeout) {
  std::error_code error;
  base::BlockingCall::run<bool>(*this, timeout, Errc::not_applied, error, [&](client::Request::ReadyHandler handler) {
    return impl_->submit({.time = timeout, .handler = std::move(handler)});
  });
  if (error) throw_table_error(*this, error, "connecting", {});
}

void Client::when_ready(std::chrono::milliseconds timeout, const std::stop_token& stop,
                        Function<void(std::error_code)> handler) {
  detail::start_cancellable(*this, stop, std::move(handler), [&](client::Request::ReadyHandler done) {
    return impl_->submit({.time = timeout, .handler = std::move(done)});
  });
}

OperationId Client::do_get(std::string_view key, const ReadOptions& options, GetHandler handler) {
  if (const std::error_code error = base::check_key(key, kMaxKeyBytes)) return base::refuse(error, std::move(handler));
  const request::Get request{key, options.changed_from, options.summarizes && options.has_summaries};
  return impl_->submit(client::make_request(request, options.deadline, std::move(handler)));
}

OperationId Client::do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
  if (options.precondition.kind == Precondition::Kind::value)
    return base::write_as_transaction(*this, request, options, std::move(handler));
  std::error_code error = base::check_key(request.key, kMaxKeyBytes);
  if (!error && request.value.size() > kMaxValueBytes) error = Errc::too_large;
  if (!error && !options.ttl.is_valid()) error = Errc::invalid_argument;
  if (error) return base::refuse(error, std::move(handler));
  const request::Write write{request, options.precondition, options.ttl};
  return impl_->submit(client::make_request(write, options.deadline, std::move(handler)));
}

OperationId Client::do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                TransactionHandler handler) {
  if (const std::error_code error = base::check_steps(steps, kMaxKeyBytes, kMaxValueBytes))
    return base::refuse(error, std::move(handler));
  const request::Transact transact{.borrowed = steps, .extras = {options.extras.claim, options.extras.ends_claim}};
  return impl_->submit(client::make_request(transact, options.deadline, std::move(handler)));
}

OperationId Client::do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) {
  if (options.only_own || options.prefix.size() > kMaxKeyBytes || options.segment >= options.segments)
    return base::refuse(Errc::invalid_argument, std::move(handler));
  if (options.segment != 0) return base::refuse({}, std::move(handler));
  const auto page_bytes = static_cast<std::uint32_t>(std::min(options.page_bytes, kMaxValueBytes));
  const request::ListTable list{.from = from,
                                .page_bytes = page_bytes,
                                .page_entries = options.page_entries,
                                .with_values = options.with_values,
                                .only_counts = options.only_counts,
                                .prefix = options.prefix,
                                .summarizes = options.summarizes};
  return impl_->submit(client::make_request(list, options.deadline, std::move(handler)));
}

OperationId Client::do_read_changes(const ChangeQuery& query, ChangePageHandler handler) {
  if (query.prefix.size() > kMaxKeyBytes || query.token.size() > kMaxKeyBytes)
    return base::refuse(Errc::invalid_argument, std::move(handler));
  return impl_->submit(
      client::make_request(request::ReadChanges{query}, std::max(query.deadline, query.wait), std::move(handler)));
}

std::shared_ptr<pubsub::Broker> Client::do_broker() { return impl_->broker(); }

void Client::do_cancel(OperationId operation) { impl_->cancel(operation); }

std::string Client::do_explain(std::error_code error) const { return impl_->explain(error); }

Scheduler* Client::do_time_source() { return &impl_->scheduler(); }

bool Client::runs_on_this_thread() const noexcept { return impl_->scheduler().runs_on_this_thread(); }

}  // namespace dht
