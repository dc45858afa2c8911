// BrokenRules: logs the mistakes of a program's own parts that the node survives, each only once.
//
// Thread rule: any thread.
#pragma once

#include <exception>
#include <set>
#include <string>
#include <utility>

#include <dht/log.h>

#include "base/mutex.h"

namespace dht::node {

/// Call this in a `catch` block.
inline std::string text_of_current_exception() {
  try {
    throw;
  } catch (const std::exception& error) {
    return error.what();
  } catch (...) {
    return "an unknown exception";
  }
}

class BrokenRules {
 public:
  explicit BrokenRules(LogSink log) : log_(std::move(log)) {}

  /// The set of possible messages must be small.
  void report(const std::string& message) {
    if (const base::Lock lock(mutex_); !reported_.insert(message).second) return;
    if (log_) log_(LogLevel::error, message);
  }

 private:
  const LogSink log_;
  base::Mutex mutex_;
  std::set<std::string> reported_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
