// The `async_` forms of the calls of a Queue. The handlers get a std::error_code, and the result of the blocking call.
//
//   const auto job = co_await dht::async_take(mails, {.wait = 30s}, asio::use_awaitable);
//
// A cancelled `async_take` waits for a request in flight, so it may still give a job.
//
// Thread rule: as in dht/asio.h.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>
#include <type_traits>
#include <utility>

#include <dht/asio.h>
#include <dht/detail/converting.h>
#include <dht/queue.h>

namespace dht {
namespace detail {

template <typename Token, typename Result>
auto async_queue_call(Table& table, QueueCall<Result> call, std::remove_reference_t<Token>& token) {
  const asio::cancellation_type obeyed = call.step.may_write() ? kWriteCancellation : asio::cancellation_type::all;
  return async_operation<Token, Result>(table, obeyed, token, [&table, call = std::move(call)](auto done) {
    return table.transact({&call.step, 1}, {}, converting(std::move(done), call.read));
  });
}

struct QueueInternals {
  template <typename Token, typename T, typename BodyCodec>
  static auto take(const Queue<T, BodyCodec>& queue, const TakeOptions& options,
                   std::remove_reference_t<Token>& token) {
    return async_stoppable<Token, void(std::error_code, std::optional<Job<T>>)>(
        kWriteCancellation, token, [place = queue.place_, options](std::stop_token stop, auto done) {
          const auto decode = [](std::error_code& error, const std::optional<Job<std::string>>& job) {
            return Queue<T, BodyCodec>::decode(job, error);
          };
          start_take(place, {options, converting(std::move(done), decode), std::move(stop)});
        });
  }
};

}  // namespace detail

template <typename T, typename BodyCodec, typename Token>
auto async_push(const Queue<T, BodyCodec>& queue, const std::type_identity_t<T>& body, const PushOptions& options,
                Token&& token) {
  return detail::async_queue_call<Token>(
      queue.table(), detail::queue_calls::push(queue.key(), BodyCodec::encode(body), options), token);
}
template <typename T, typename BodyCodec, typename Token>
auto async_push(const Queue<T, BodyCodec>& queue, const std::type_identity_t<T>& body, Token&& token) {
  return async_push(queue, body, PushOptions{}, std::forward<Token>(token));
}
template <typename T, typename BodyCodec, typename Token>
auto async_take(const Queue<T, BodyCodec>& queue, const TakeOptions& options, Token&& token) {
  return detail::QueueInternals::take<Token>(queue, options, token);
}
template <typename T, typename BodyCodec, typename Token>
auto async_take(const Queue<T, BodyCodec>& queue, Token&& token) {
  return async_take(queue, TakeOptions{}, std::forward<Token>(token));
}
template <typename T, typename BodyCodec, typename Token>
auto async_ack(const Queue<T, BodyCodec>& queue, JobReceipt receipt, Token&& token) {
  return detail::async_queue_call<Token>(queue.table(), detail::queue_calls::ack(queue.key(), receipt), token);
}
template <typename T, typename BodyCodec, typename Token>
auto async_renew(const Queue<T, BodyCodec>& queue, JobReceipt receipt, std::chrono::milliseconds lease, Token&& token) {
  return detail::async_queue_call<Token>(queue.table(), detail::queue_calls::renew(queue.key(), receipt, lease), token);
}
template <typename T, typename BodyCodec, typename Token>
auto async_retry(const Queue<T, BodyCodec>& queue, JobReceipt receipt, std::chrono::milliseconds delay, Token&& token) {
  return detail::async_queue_call<Token>(queue.table(), detail::queue_calls::retry(queue.key(), receipt, delay), token);
}
template <typename T, typename BodyCodec, typename Token>
auto async_revive(const Queue<T, BodyCodec>& queue, JobReceipt receipt, Token&& token) {
  return detail::async_queue_call<Token>(queue.table(), detail::queue_calls::revive(queue.key(), receipt), token);
}
template <typename T, typename BodyCodec, typename Token>
auto async_counts(const Queue<T, BodyCodec>& queue, Token&& token) {
  return detail::async_queue_call<Token>(queue.table(), detail::queue_calls::counts(queue.key()), token);
}
template <typename T, typename BodyCodec, typename Token>
auto async_dead_letters(const Queue<T, BodyCodec>& queue, std::size_t limit, std::size_t offset, Token&& token) {
  return detail::async_queue_call<Token>(queue.table(), detail::queue_calls::dead_letters(queue.key(), offset, limit),
                                         token);
}

}  // namespace dht
