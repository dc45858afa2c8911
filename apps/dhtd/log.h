// Log: writes one line for each event to stderr, as text or as JSON. A thread that logs never waits, even if nobody
// reads stderr (log_writer.h).
//
// Thread rule: the sink may be called from any thread.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include <dht/log.h>
#include <dht/server_options.h>

namespace spdlog {
class logger;
}

namespace dhtd {

using dht::LogFormat;

/// Returns one log line with its line feed. Control characters in `message` are escaped, so a message stays on one
/// line.
std::string format_log_line(LogFormat format, dht::LogLevel level, std::chrono::system_clock::time_point at,
                            std::string_view message);

class Log {
 public:
  Log(LogFormat format, dht::LogLevel least);
  ~Log();
  Log(const Log&) = delete;
  Log& operator=(const Log&) = delete;

  /// Returns a function that writes to this log. The function may outlive this object.
  dht::LogSink sink() const;
  /// Waits up to a second until all lines are written. Call this before the process ends without destructors.
  void flush() const;

 private:
  std::shared_ptr<spdlog::logger> logger_;  ///< shared with the functions that `sink` returns
  const dht::LogLevel least_;
};

/// True if stderr is systemd's journal, which takes a line's priority from a prefix such as <3>.
bool logs_to_journal();

}  // namespace dhtd
