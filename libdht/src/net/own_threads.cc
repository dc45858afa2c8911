#include "net/own_threads.h"

#include <asio/error.hpp>

#include "base/assert.h"

namespace dht::net {

OwnThreads::OwnThreads(base::ThreadName name, unsigned count) : name_(name) {
  // Static objects end in the reverse order of their construction, and a global table must end before these.
  asio::error::get_system_category();
  asio::error::get_misc_category();
  asio::error::get_netdb_category();
  for (unsigned i = 0; i < count; ++i)
    loops_.push_back(std::make_unique<Loop>());
}

OwnThreads::~OwnThreads() { stop(); }

std::vector<asio::io_context*> OwnThreads::loops() const {
  std::vector<asio::io_context*> loops;
  for (const auto& loop : loops_)
    loops.push_back(&loop->context);
  return loops;
}

void OwnThreads::start() {
  for (const auto& loop : loops_) {
    threads_.push_back(base::start_thread(name_, [context = &loop->context] { context->run(); }));
  }
}

void OwnThreads::stop() {
  for (const auto& loop : loops_)
    loop->context.stop();
  for (std::thread& thread : threads_) {
    if (thread.get_id() == std::this_thread::get_id())
      base::rule_broken("A table was destroyed in one of its own handlers. Destroy it on another thread");
    thread.join();
  }
  threads_.clear();
}

}  // namespace dht::net
