#include "base/task.h"

namespace dht::base {

Task<> sleep(Scheduler& scheduler, Duration time) {
  Task<> over;
  const auto timer = scheduler.call_later(time, over.handler());
  co_await over;
}

}  // namespace dht::base
