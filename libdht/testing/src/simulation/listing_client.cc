#include "listing_client.h"

#include <utility>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

constexpr std::string_view kPrefix = "listed";
constexpr std::size_t kEntries = 12;

/// Half of the keys are in one partition.
std::string key_of(std::size_t number) {
  return number % 2 == 0 ? fmt::format("listed-{}", number) : fmt::format("listed-{{together}}-{}", number);
}

}  // namespace

ListingClient::ListingClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting,
                             std::uint64_t seed)
    : MemberClient(recorder, losses, setting, seed) {
  set_rest(setting.rest * 3);  // a listing has many pages
}

void ListingClient::act(std::size_t place) { stored_ < kEntries ? put(place) : list(place); }

void ListingClient::put(std::size_t place) {
  const std::string key = key_of(stored_);
  const Call call = begin(place, "put of " + key);
  recorder_.world().cluster().table(place).put(key, "here", {.deadline = deadline_},
                                               [this, call](std::error_code error, WriteResult) {
                                                 if (end(call, error)) ++stored_;
                                               });
}

void ListingClient::list(std::size_t place) {
  const Call call = begin(place, "page of a listing");
  const ListOptions options{.prefix = kPrefix,
                            .with_values = dice_.percent(50),
                            .page_bytes = dice_.between(1, 200),
                            .page_entries = static_cast<std::uint32_t>(dice_.between(1, kEntries)),
                            .deadline = deadline_};
  recorder_.world().cluster().table(place).list(next_, options,
                                                [this, call](std::error_code error, const TablePage& page) {
                                                  if (end(call, error)) take(page);
                                                });
}

void ListingClient::take(const TablePage& page) {
  for (const ListedEntry& found : page.entries)
    ++listed_[found.key];
  next_ = page.next;
  if (next_ == 0) end_listing();
}

void ListingClient::end_listing() {
  const std::map<std::string, std::size_t> listed = std::exchange(listed_, {});
  for (std::size_t number = 0; number < kEntries; ++number) {
    const std::string key = key_of(number);
    const auto found = listed.find(key);
    const std::size_t times = found == listed.end() ? 0 : found->second;
    if (times != 1) suspect("whole listings", key, fmt::format("a listing has {} {} times, not once", key, times));
  }
}

/// Lists everything anew.
void ListingClient::check_at_rest(Table& table) {
  if (stored_ < kEntries) return;
  listed_.clear();
  next_ = 0;
  do
    take(table.list(next_, {.prefix = kPrefix, .page_bytes = 100}));
  while (next_ != 0);
}

}  // namespace dht::testing::simulation
