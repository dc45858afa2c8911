// Operations that consist of several requests, with a handler and a stop token. Not for direct use: see dht/async.h.
//
// Thread rule: as in dht/table.h.
#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>
#include <utility>

#include <dht/table.h>

namespace dht::detail {

/// Calls `start` with a handler. Until that handler is destroyed, `stop` cancels the operation whose id `start`
/// returns.
template <typename Handler, typename Start>
void start_cancellable(Table& table, const std::stop_token& stop, Handler handler, Start start) {
  if (!stop.stop_possible()) return void(start(std::move(handler)));
  const auto link = std::make_shared<std::optional<std::stop_callback<Function<void()>>>>();
  const OperationId operation =
      start([link, handler = std::move(handler)](std::error_code error, auto... result) mutable {
        handler(error, std::move(result)...);
      });
  if (operation != 0) link->emplace(stop, [&table, operation] { table.cancel(operation); });
}

/// Like `Table::update`. `run` gets each task that calls `function`, and may run it on another thread.
void start_update(Table& table, std::string key, UpdateFunction function, const UpdateOptions& options,
                  std::stop_token stop, Function<void(Function<void()>)> run, GetHandler handler);

}  // namespace dht::detail
