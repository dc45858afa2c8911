// ScriptCache: maps the SHA1 of a client's script text to the matching KnownScript, for EVALSHA.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <string>

namespace dhtd::redis {

struct KnownScript;

class ScriptCache {
 public:
  /// A full cache is cleared first. Clients then get NOSCRIPT, and send their texts again.
  void add(const std::string& sha1, const KnownScript& script) {
    const std::lock_guard lock(mutex_);
    if (scripts_.size() == kMostScripts) scripts_.clear();
    scripts_[sha1] = &script;
  }
  const KnownScript* find(const std::string& sha1) const {
    const std::lock_guard lock(mutex_);
    const auto found = scripts_.find(sha1);
    return found == scripts_.end() ? nullptr : found->second;
  }
  void clear() {
    const std::lock_guard lock(mutex_);
    scripts_.clear();
  }

 private:
  static constexpr std::size_t kMostScripts = 1024;

  mutable std::mutex mutex_;
  std::map<std::string, const KnownScript*> scripts_;
};

}  // namespace dhtd::redis
