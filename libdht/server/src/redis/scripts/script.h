// Script: a script that a client has sent. ScriptCache: finds scripts by their digests, for EVALSHA.
//
// Thread rule: both may be used from any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>

namespace dhtd::redis {

struct KnownScript;

inline constexpr std::size_t kMaxScriptBytes = std::size_t{256} * 1024;

/// A script first gets small limits. If it exceeds them, it starts over on another thread, so that it delays only slow
/// scripts and those of its hash slot.
enum class ScriptPace : std::uint8_t {
  quick,
  untried,  ///< has the limits of a quick script, but gives way to those
  slow,
};

struct Script {
  /// Throws CommandError if the text is too long, or has a wrong "#!" line.
  Script(std::string digest, std::string_view source, const KnownScript* equivalent);

  /// The text without its "#!" line, but with all line breaks.
  std::string_view code() const noexcept { return std::string_view(text).substr(shebang_bytes); }

  std::string sha1;
  std::string text;          ///< empty on a node without Lua
  const KnownScript* known;  ///< runs instead of the text, if it is not null
  std::size_t shebang_bytes = 0;
  bool is_read_only = false;      ///< by the flag no-writes
  bool counts_receivers = false;  ///< see `may_use_publish_result`
  /// How its next call on this node begins.
  mutable std::atomic<ScriptPace> pace = ScriptPace::untried;
  mutable std::atomic<std::int64_t> estimate_bytes = -1;  ///< as in dht::base::Flow, for the calls of other members
  /// True once a call has used a key outside the slot of its KEYS. See `run_script_in_order`.
  mutable std::atomic<bool> finds_other_slots = false;
};
using ScriptPtr = std::shared_ptr<const Script>;

/// Drops the scripts that were not used for the longest time. Clients then get NOSCRIPT, and send their texts again.
class ScriptCache {
 public:
  /// A client that builds a new text for each EVAL does not displace the scripts of SCRIPT LOAD.
  enum class Origin : std::uint8_t { eval, load };

  void add(const ScriptPtr& script, Origin origin);
  /// Null if there is none.
  ScriptPtr find(const std::string& sha1);
  void erase(const std::string& sha1);
  void clear();

 private:
  struct Generations {
    std::unordered_map<std::string, ScriptPtr> recent{};
    std::unordered_map<std::string, ScriptPtr> older{};
    std::size_t recent_bytes = 0;

    void add(const ScriptPtr& script);
    ScriptPtr find(const std::string& sha1);
  };

  std::mutex mutex_;
  Generations loaded_;
  Generations evaluated_;
};

}  // namespace dhtd::redis
