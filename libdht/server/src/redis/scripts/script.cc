#include "redis/scripts/script.h"

#include <algorithm>
#include <utility>

#include "base/accounting/memory_budgets.h"
#include "redis/protocol/arguments.h"
#include "redis/protocol/error_texts.h"
#include "redis/scripts/script_text.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kGenerationBytes = dht::base::kScriptCacheBytes / 4;  // two for each origin
/// About the memory of a cached script beside its text.
constexpr std::size_t kScriptOverheadBytes = 300;

/// Removes the first part and its separator from `text`.
std::string_view take_part(std::string_view& text, char separator) noexcept {
  const std::string_view part = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(part.size() + 1, text.size()));
  return part;
}

/// Returns true for the flag no-writes. The other flags allow what dhtd allows anyway, or never.
bool parse_shebang(std::string_view line) {
  line = line.substr(0, line.find('\r'));
  if (const std::string_view engine = take_part(line, ' '); engine != "#!lua")
    throw CommandError("ERR Unexpected engine in script shebang: " + std::string(excerpt_of(engine)));
  bool is_read_only = false;
  while (!line.empty()) {
    std::string_view option = take_part(line, ' ');
    if (!option.empty() && !option.starts_with("flags="))
      throw CommandError("ERR Unknown lua shebang option: " + std::string(excerpt_of(option)));
    for (take_part(option, '='); !option.empty();) {
      const std::string_view flag = take_part(option, ',');
      is_read_only |= flag == "no-writes";
      if (flag != "no-writes" && flag != "allow-oom" && flag != "allow-stale" && flag != "no-cluster" &&
          flag != "allow-cross-slot-keys")
        throw CommandError("ERR Unexpected flag in script shebang: " + std::string(excerpt_of(flag)));
    }
  }
  return is_read_only;
}

}  // namespace

Script::Script(std::string digest, std::string_view source, const KnownScript* equivalent)
    : sha1(std::move(digest)), known(equivalent) {
  if (source.size() > kMaxScriptBytes) throw RefusedScript(limit_text("a script has at most 256 KiB"));
  text = source;
  counts_receivers = may_use_publish_result(source);
  if (!source.starts_with("#!")) return;
  shebang_bytes = source.find('\n');
  if (shebang_bytes == std::string_view::npos) throw CommandError("ERR Invalid script shebang");
  is_read_only = parse_shebang(source.substr(0, shebang_bytes));
}

void ScriptCache::Generations::add(const ScriptPtr& script) {
  if (recent_bytes >= kGenerationBytes) {
    older = std::exchange(recent, {});
    recent_bytes = 0;
  }
  if (recent.emplace(script->sha1, script).second) recent_bytes += script->text.size() + kScriptOverheadBytes;
}

ScriptPtr ScriptCache::Generations::find(const std::string& sha1) {
  if (const auto found = recent.find(sha1); found != recent.end()) return found->second;
  const auto found = older.extract(sha1);
  if (found) add(found.mapped());
  return found ? found.mapped() : nullptr;
}

void ScriptCache::add(const ScriptPtr& script, Origin origin) {
  const std::lock_guard lock(mutex_);
  (origin == Origin::load ? loaded_ : evaluated_).add(script);
}

ScriptPtr ScriptCache::find(const std::string& sha1) {
  const std::lock_guard lock(mutex_);
  ScriptPtr script = loaded_.find(sha1);
  return script ? script : evaluated_.find(sha1);
}

void ScriptCache::erase(const std::string& sha1) {
  const std::lock_guard lock(mutex_);
  for (Generations* scripts : {&loaded_, &evaluated_}) {
    scripts->recent.erase(sha1);
    scripts->older.erase(sha1);
  }
}

void ScriptCache::clear() {
  const std::lock_guard lock(mutex_);
  loaded_ = evaluated_ = {};
}

}  // namespace dhtd::redis
