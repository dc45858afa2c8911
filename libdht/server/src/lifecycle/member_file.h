// MemberFile: the file of --member-file. Only its existence counts.
//
// Thread rule: one thread.
#pragma once

#include <filesystem>
#include <string>
#include <utility>

#include <dht/log.h>

#include "access/small_files.h"

namespace dhtd {

class MemberFile {
 public:
  /// With an empty path the object does nothing.
  MemberFile(std::string path, dht::LogSink log) : path_(std::move(path)), log_(std::move(log)) {}

  bool exists() const {
    std::error_code unknown;
    return std::filesystem::is_regular_file(path_, unknown);
  }
  bool is_unwritable() const noexcept { return is_unwritable_; }

  /// Call this regularly while the node has a cluster.
  void write() try {
    if (!path_.empty() && !exists())
      append_to_file(path_, "This node has been a member of a cluster, so it bootstraps no new one.\n", kOnlyForOwner);
    is_unwritable_ = false;
  } catch (const std::system_error& error) {
    if (std::exchange(is_unwritable_, true)) return;
    log_(dht::LogLevel::warning, std::string(error.what()) +
                                     ". This node serves, but would bootstrap an empty cluster if "
                                     "no data disk were mounted. Correct --member-file");
  }

 private:
  const std::string path_;
  const dht::LogSink log_;
  bool is_unwritable_ = false;
};

}  // namespace dhtd
