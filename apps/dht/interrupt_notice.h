// InterruptNotice: while it exists, SIGINT and SIGTERM print what has happened and what goes on. The process then ends
// by the signal, as it would without this object.
//
// Thread rule: make one at a time, on the main thread, while no other thread runs. Later threads inherit its signal
// mask.
#pragma once

#include <csignal>
#include <mutex>
#include <string>
#include <thread>

namespace dht_tool {

/// A shell ends its script after Ctrl-C only if the program has ended by the signal.
[[noreturn]] void end_by_signal(int number) noexcept;

class InterruptNotice {
 public:
  explicit InterruptNotice(std::string text);
  ~InterruptNotice();

  void set(std::string text);

 private:
  void await_signal();

  sigset_t signals_{};
  sigset_t former_mask_{};
  std::mutex mutex_;
  std::string text_;  ///< guarded by `mutex_`; empty when the thread must end
  std::thread thread_;
};

}  // namespace dht_tool
