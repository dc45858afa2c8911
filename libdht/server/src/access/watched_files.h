// WatchedFiles: files that belong together, and that are applied again when their contents change. Contents are
// compared, and not times, so it does not matter how a file is replaced: Kubernetes swaps a symbolic link.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <dht/log.h>

namespace dhtd {

/// Throws std::runtime_error with the path and the reason. Refuses pipes and devices, which could block for ever.
std::string read_small_file(const std::string& path);

class WatchedFiles {
 public:
  /// Gets one text for each path, and may return what has changed, for the log. Throws std::exception, and changes
  /// nothing, if it refuses the texts.
  using Apply = std::function<std::string(const std::vector<std::string>& texts)>;

  /// Reads and applies the files. Throws std::runtime_error if this fails. `what` names the contents: "tokens".
  WatchedFiles(std::string what, std::vector<std::string> paths, Apply apply, dht::LogSink log);

  /// A first file of zero bytes is applied only after `time`, because a script may be about to fill it.
  void delay_empty_file(std::chrono::seconds time, std::chrono::milliseconds poll_interval) noexcept {
    empty_delay_ = time;
    poll_interval_ = poll_interval;
  }

  /// Call this regularly. Applies changed contents once two calls in a row have read the same, because a file may be
  /// half written. Refused contents are logged once, and tried at each call: a certificate may become valid.
  void poll();
  /// True while the files cannot be read or applied. The former contents stay in use.
  bool is_refused() const noexcept { return !refusal_.empty(); }
  /// Call this if the former contents are no longer in use as a whole. They are applied again if they come back.
  void forget_applied() noexcept { applied_.clear(); }

 private:
  std::vector<std::string> read_all() const;
  bool waits_for_contents(const std::vector<std::string>& texts);

  const std::vector<std::string> paths_;
  const std::string name_;
  const Apply apply_;
  const dht::LogSink log_;
  std::vector<std::string> applied_;
  std::vector<std::string> last_read_;
  std::string refusal_;
  std::chrono::seconds empty_delay_{0};
  std::chrono::milliseconds poll_interval_{0};
  std::int64_t empty_polls_ = 0;
};

}  // namespace dhtd
