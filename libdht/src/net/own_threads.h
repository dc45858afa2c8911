// OwnThreads: event loops, each with its own thread, for a node that does not run on the program's own loop.
//
// Thread rule: one owner. Call `start` once. Do not call `stop` on a thread of these loops.
#pragma once

#include <memory>
#include <thread>
#include <vector>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>

#include "base/threads.h"
#include "net/own_loop.h"

namespace dht::net {

class OwnThreads {
 public:
  OwnThreads(base::ThreadName name, unsigned count);
  ~OwnThreads();
  OwnThreads(const OwnThreads&) = delete;
  OwnThreads& operator=(const OwnThreads&) = delete;

  std::vector<asio::io_context*> loops() const;
  void start();
  /// Stops the loops. When `stop` has returned, no handler runs on them.
  void stop();

 private:
  struct Loop {
    OwnLoop context;
    asio::executor_work_guard<asio::io_context::executor_type> work = asio::make_work_guard(context);
  };
  base::ThreadName name_;
  std::vector<std::unique_ptr<Loop>> loops_;
  std::vector<std::thread> threads_;
};

}  // namespace dht::net
