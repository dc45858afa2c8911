// MemberFile: the place in which a member keeps its RememberedCluster. It outlasts the process and the data directory.
//
// Thread rule: one thread at a time, unless a method says otherwise.
#pragma once

#include <optional>
#include <string>

#include <dht/error.h>
#include <dht/function.h>

namespace dht::detail {

class MemberFile {
 public:
  virtual ~MemberFile() = default;

  /// For people.
  virtual const std::string& path() const noexcept = 0;
  /// True if a user has chosen the path.
  virtual bool is_explicit() const noexcept = 0;
  /// Returns nullopt if there is no file, and an empty text if the file cannot be read.
  virtual std::optional<std::string> read() = 0;
  /// Replaces the whole file durably, or removes it if `text` is nullopt. Calls `done` on any thread. Do not call this
  /// again before then.
  virtual void replace(std::optional<std::string> text, Function<void(Status)> done) = 0;
  /// Returns when the last `done` has returned.
  virtual void wait() = 0;
};

}  // namespace dht::detail
