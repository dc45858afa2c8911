// Turns operations with a handler into operations with an Asio completion token. Not for direct use: see dht/asio.h.
//
// Thread rule: as in dht/table.h.
#pragma once

#include <stop_token>
#include <string>
#include <system_error>
#include <type_traits>
#include <utility>

#include <asio/associated_cancellation_slot.hpp>
#include <asio/async_result.hpp>
#include <asio/cancellation_type.hpp>

#include <dht/detail/composed.h>
#include <dht/detail/posted_handler.h>
#include <dht/table.h>

namespace dht::detail {

/// The types of cancellation that a write obeys. `total` is missing: it promises that the operation had no side
/// effects, but a cancelled write may have been done.
inline constexpr asio::cancellation_type kWriteCancellation =
    asio::cancellation_type::terminal | asio::cancellation_type::partial;

/// Calls `start` with a PostedHandler that owns `handler`.
template <typename Handler, typename Start>
void start_operation(Handler handler, Start start) {
  start(PostedHandler<Handler>(std::move(handler)));
}

/// Begins an operation when `token` asks for it, which may be later than this call. So `start` must own its keys and
/// values. It takes a stop token and a PostedHandler. A cancellation with a type in `obeyed` requests the stop.
template <typename Token, typename Signature, typename Start>
auto async_stoppable(asio::cancellation_type obeyed, std::remove_reference_t<Token>& token, Start start) {
  return asio::async_initiate<Token, Signature>(
      [obeyed](auto handler, auto&& begin) {
        std::stop_token stop;
        if (auto slot = asio::get_associated_cancellation_slot(handler); slot.is_connected()) {
          const std::stop_source source;
          stop = source.get_token();
          slot.assign([source, obeyed](asio::cancellation_type type) {
            if ((type & obeyed) != asio::cancellation_type::none) std::stop_source(source).request_stop();
          });
        }
        begin(std::move(stop), PostedHandler<decltype(handler)>(std::move(handler)));
      },
      token, std::move(start));
}

/// The same for one operation of the table. `start` takes a handler and returns the operation's id.
template <typename Token, typename Result, typename Start>
auto async_operation(Table& table, asio::cancellation_type obeyed, std::remove_reference_t<Token>& token, Start start) {
  return async_stoppable<Token, void(std::error_code, Result)>(
      obeyed, token, [&table, start = std::move(start)](const std::stop_token& stop, auto done) {
        start_cancellable(table, stop, Function<void(std::error_code, Result)>(std::move(done)),
                          [&start](auto handler) { return start(std::move(handler)); });
      });
}

/// Begins a put or an erase, like `async_operation`.
template <typename Token>
auto async_write(Table& table, const WriteRequest& request, const WriteOptions& options,
                 std::remove_reference_t<Token>& token) {
  return async_operation<Token, WriteResult>(
      table, kWriteCancellation, token,
      [&table, kind = request.kind, key = std::string(request.key), value = std::string(request.value), options,
       expected = std::string(options.precondition.value)](WriteHandler done) {
        WriteOptions owned = options;
        owned.precondition.value = expected;
        return table.write({kind, key, value}, owned, std::move(done));
      });
}

}  // namespace dht::detail
