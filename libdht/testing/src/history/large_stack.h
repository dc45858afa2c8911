// run_on_stack: runs a deep recursion on a thread whose stack has the size that the caller needs.
//
// Thread rule: blocks until the task has ended.
#pragma once

#include <cstddef>
#include <future>
#include <system_error>
#include <utility>

#include <pthread.h>
#include <unistd.h>

namespace dht::testing::history {

/// Returns the task's result, or throws its exception. Only the used part of the stack takes memory.
template <typename Task>
auto run_on_stack(std::size_t stack_bytes, Task task) {
  using Packaged = std::packaged_task<decltype(task())()>;
  Packaged packaged(std::move(task));
  const auto run = [](void* argument) -> void* {
    (*static_cast<Packaged*>(argument))();
    return nullptr;
  };
  pthread_attr_t attributes;
  pthread_attr_init(&attributes);
  // macOS refuses a size that is not a multiple of the page size.
  const auto page_bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  pthread_attr_setstacksize(&attributes, (stack_bytes + page_bytes - 1) / page_bytes * page_bytes);
  pthread_t thread{};
  const int error = pthread_create(&thread, &attributes, run, &packaged);
  pthread_attr_destroy(&attributes);
  if (error != 0) throw std::system_error(error, std::generic_category(), "no thread for the search");
  pthread_join(thread, nullptr);
  return packaged.get_future().get();
}

}  // namespace dht::testing::history
