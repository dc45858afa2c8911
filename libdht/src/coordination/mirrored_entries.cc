#include "coordination/mirrored_entries.h"

#include <utility>

namespace dht::client {
namespace {

std::size_t mirrored_bytes(std::string_view key, const Entry& entry) noexcept {
  constexpr std::size_t kOverheadBytes = 150;
  return kOverheadBytes + key.size() + entry.value.size();
}

WatchEvent difference(const std::string& key, std::optional<Entry> entry) {
  return {.kind = entry ? WatchEvent::Kind::put : WatchEvent::Kind::erase,
          .key = key,
          .entry = std::move(entry).value_or(Entry{}),
          .cause = ChangeCause::listing};
}

}  // namespace

std::optional<Entry> MirroredEntries::SizedEntries::apply(const WatchEvent& event) {
  std::optional<Entry> replaced;
  auto at = entries.lower_bound(event.key);
  if (at != entries.end() && at->first == event.key) {
    bytes -= mirrored_bytes(event.key, at->second);
    replaced = std::move(at->second);
    at = entries.erase(at);
  }
  if (event.kind == WatchEvent::Kind::put) {
    bytes += mirrored_bytes(event.key, event.entry);
    entries.emplace_hint(at, event.key, event.entry);
  }
  return replaced;
}

std::optional<std::vector<WatchEvent>> MirroredEntries::apply(std::vector<WatchEvent> events) {
  std::vector<WatchEvent> changes;
  std::vector<std::optional<Entry>> replaced;
  bool is_synced = false;
  for (WatchEvent& event : events) {
    if (event.kind == WatchEvent::Kind::reset) listed_ = SizedEntries{};
    is_synced = is_synced || event.kind == WatchEvent::Kind::synced;
    if (event.kind > WatchEvent::Kind::erase) continue;
    if (listed_) {
      listed_->apply(event);
    } else {
      replaced.push_back(shown_.apply(event));
      changes.push_back(std::move(event));
    }
  }
  if ((listed_ ? *listed_ : shown_).bytes <= max_bytes_)
    return listed_ && is_synced ? show_listed() : std::move(changes);
  for (std::size_t i = changes.size(); i-- > 0;)
    shown_.apply(difference(changes[i].key, std::move(replaced[i])));
  listed_ = SizedEntries{};
  return std::nullopt;
}

std::vector<WatchEvent> MirroredEntries::show_listed() {
  const Mirror::Entries old = std::exchange(shown_, *std::exchange(listed_, std::nullopt)).entries;
  std::vector<WatchEvent> changes;
  for (const auto& [key, entry] : old) {
    if (!shown_.entries.contains(key)) changes.push_back(difference(key, std::nullopt));
  }
  for (const auto& [key, entry] : shown_.entries) {
    const auto before = old.find(key);
    if (before == old.end() || before->second.version != entry.version || before->second.value != entry.value)
      changes.push_back(difference(key, entry));
  }
  return changes;
}

}  // namespace dht::client
