// await_status: the blocking form of a call whose handler gets a Status.
//
// Thread rule: any thread.
#pragma once

#include <system_error>
#include <utility>

#include <dht/error.h>
#include <dht/waitable_event.h>

namespace dht::base {

/// Passes a handler to `start`, and waits for its result. Throws std::system_error if the result is an error.
template <typename Start>
void await_status(bool may_block, Start start) {
  if (!may_block) throw std::system_error(make_error_code(Errc::would_deadlock));
  WaitableEvent completion;
  Status result;
  start([&](Status status) {
    result = std::move(status);
    completion.signal();
  });
  completion.wait();
  if (result) throw std::system_error(result.code, result.message);
}

}  // namespace dht::base
