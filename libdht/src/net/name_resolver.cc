#include "net/name_resolver.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <deque>
#include <map>
#include <mutex>
#include <utility>

#include <asio/error.hpp>
#include <asio/execution/outstanding_work.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/post.hpp>
#include <asio/prefer.hpp>
#include <netdb.h>

#include "base/threads.h"

namespace dht::net {
namespace {

/// Holds its error codes, because a look-up may end while the process destroys static objects, such as Asio's error
/// categories.
class SystemLookUp {
 public:
  NameResolver::Answer operator()(const std::string& host) const {
    addrinfo hints{};
    hints.ai_flags = AI_NUMERICSERV;
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* list = nullptr;
    const int status = ::getaddrinfo(host.empty() ? nullptr : host.c_str(), "0", &hints, &list);
    if (status != 0) return {.error = error_of(status, errno)};
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(list, &::freeaddrinfo);
    NameResolver::Answer answer;
    for (const addrinfo* entry = list; entry != nullptr; entry = entry->ai_next) {
      if (entry->ai_family != AF_INET && entry->ai_family != AF_INET6) continue;
      asio::ip::tcp::endpoint endpoint;
      std::memcpy(endpoint.data(), entry->ai_addr, entry->ai_addrlen);
      answer.addresses.push_back(endpoint.address());
    }
    if (answer.addresses.empty()) answer.error = not_found_;
    return answer;
  }

 private:
  std::error_code error_of(int status, int system_error) const {
    if (status == EAI_NONAME || status == EAI_NODATA || status == EAI_ADDRFAMILY) return not_found_;
    if (status == EAI_AGAIN) return try_again_;
    if (status == EAI_SYSTEM && system_error != 0) return {system_error, *system_category_};
    return failed_;
  }

  std::error_code not_found_ = asio::error::host_not_found;
  std::error_code try_again_ = asio::error::host_not_found_try_again;
  std::error_code failed_ = asio::error::no_recovery;
  const std::error_category* system_category_ = &asio::error::get_system_category();
};

}  // namespace

class NameResolver::State : public std::enable_shared_from_this<State> {
 public:
  explicit State(LookUp look_up) : look_up_(std::move(look_up)) {}

  RequestId resolve(const std::string& host, const asio::any_io_executor& executor, Handler handler) {
    Request request{asio::prefer(executor, asio::execution::outstanding_work.tracked), std::move(handler)};
    std::error_code not_numeric;
    const auto numeric = asio::ip::make_address(host, not_numeric);
    const std::lock_guard lock(mutex_);
    const RequestId id = ++last_request_;
    if (is_stopped_) return id;
    if (!not_numeric) {
      post_answer(std::move(request), {.addresses = {numeric}});
      return id;
    }
    if (const auto known = known_.find(host); known != known_.end()) known->second.last_request = id;
    const auto [requests, is_new] = pending_.try_emplace(host);
    requests->second.emplace(id, std::move(request));
    if (is_new) start_look_up(host);
    return id;
  }

  void cancel(const std::string& host, RequestId request) {
    Requests::node_type dropped;  // destroyed after the mutex is released, because a handler may own anything
    const std::lock_guard lock(mutex_);
    if (const auto requests = pending_.find(host); requests != pending_.end())
      dropped = requests->second.extract(request);
  }

  Addresses last_known(const std::string& host) const {
    const std::lock_guard lock(mutex_);
    const auto known = known_.find(host);
    return known == known_.end() ? Addresses{} : known->second.addresses;
  }

  void stop() {
    std::map<std::string, Requests> dropped;  // as in `cancel`
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
    dropped.swap(pending_);
  }

 private:
  struct Request {
    asio::any_io_executor executor;
    Handler handler;
  };
  using Requests = std::map<RequestId, Request>;
  struct KnownName {
    Addresses addresses;
    RequestId last_request = 0;
  };

  static void post_answer(Request request, const Answer& answer) {
    asio::post(request.executor, [handler = std::move(request.handler), answer]() mutable { handler(answer); });
  }

  /// The body of a thread. After `stop` it uses nothing but this object.
  void run_look_ups(std::string host) {
    for (;;) {
      const Answer answer = look_up_(host);
      const std::lock_guard lock(mutex_);
      if (is_stopped_) return;
      finish(host, answer);
      if (queue_.empty()) {
        --threads_;
        return;
      }
      host = std::move(queue_.front());
      queue_.pop_front();
    }
  }

  // Call the next three methods under the mutex.

  void start_look_up(const std::string& host) {
    if (threads_ == kMaxThreads) return queue_.push_back(host);
    try {
      base::start_thread("dht-resolver", [self = shared_from_this(), host] { self->run_look_ups(host); }).detach();
      ++threads_;
    } catch (const std::system_error& failure) {
      finish(host, {.error = failure.code()});
    }
  }

  /// Posts the handlers and releases their executors under the mutex, because an io_context may be destroyed as soon as
  /// `stop` returns.
  void finish(const std::string& host, const Answer& answer) {
    if (!answer.error) remember(host, answer.addresses);
    if (answer.error == asio::error::host_not_found) known_.erase(host);
    auto finished = pending_.extract(host);
    for (auto& [id, request] : finished.mapped())
      post_answer(std::move(request), answer);
  }

  void remember(const std::string& host, const Addresses& addresses) {
    known_.try_emplace(host, KnownName{{}, last_request_}).first->second.addresses = addresses;
    if (known_.size() <= kMaxKnownNames) return;
    known_.erase(std::ranges::min_element(known_, {}, [](const auto& item) { return item.second.last_request; }));
  }

  const LookUp look_up_;
  mutable std::mutex mutex_;  // guards the members below
  bool is_stopped_ = false;
  RequestId last_request_ = 0;
  std::size_t threads_ = 0;
  std::map<std::string, Requests> pending_;  ///< the names whose look-up is running or queued
  std::deque<std::string> queue_;            ///< the names that wait for a thread
  std::map<std::string, KnownName> known_;
};

NameResolver::LookUp NameResolver::system_look_up() { return SystemLookUp{}; }

NameResolver::NameResolver(LookUp look_up) : state_(std::make_shared<State>(std::move(look_up))) {}

NameResolver::~NameResolver() { stop(); }

NameResolver::RequestId NameResolver::resolve(const std::string& host, const asio::any_io_executor& executor,
                                              Handler handler) {
  return state_->resolve(host, executor, std::move(handler));
}

void NameResolver::cancel(const std::string& host, RequestId request) { state_->cancel(host, request); }

NameResolver::Addresses NameResolver::last_known(const std::string& host) const { return state_->last_known(host); }

void NameResolver::stop() { state_->stop(); }

}  // namespace dht::net
