#include "import/entry_format.h"

#include <algorithm>
#include <cctype>

#include <dht/export_format.h>

#include "output.h"

namespace dht_tool {

void EntrySink::add(JsonLine entry, std::uint64_t line) {
  if (entry.key.empty()) refuse_file("line {} has an empty key", line);
  const auto shown_key = [&entry] { return printable(entry.key.substr(0, 100)); };
  if (!entry.value) refuse_file("line {} has no value for the key '{}', or null", line, shown_key());
  if (entry.ttl_s && !entry.end_ms && entry.version == 0 && *entry.ttl_s <= 0)
    refuse_file("line {} has a ttl that is not above 0. Leave it out for an entry that does not expire", line);
  if (entry.version == 0) {
    report.lacks_versions = true;
    // Batches run side by side, so chance would decide which of two values stays.
    if (!key_hashes_.emplace(std::hash<std::string>{}(entry.key), dht::extend_export_checksum(0, entry.key)).second)
      refuse_file("line {} has the key '{}' a second time. Keep only one of its values", line, shown_key());
  }
  ++report.entries;
  if (handler_) handler_(std::move(entry));
}

void EntrySink::ignore(std::string_view name) {
  constexpr std::size_t kMostNotices = 10;
  if (report.notices.size() < kMostNotices)
    report.notices.insert(fmt::format("'{}' is not imported.", printable(name.substr(0, 100))));
}

std::string plain_name(std::string_view name) {
  name.remove_prefix(std::min(name.find_first_not_of(" \t"), name.size()));
  std::string plain(name.substr(0, name.find_last_not_of(" \t") + 1));
  std::ranges::transform(plain, plain.begin(), [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return plain;
}

}  // namespace dht_tool
