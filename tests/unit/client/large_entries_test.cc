// Gets, listings, watches and mirrors of collections that are stored as trees.
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <system_error>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/mirror.h>
#include <dht/watch.h>

#include "large_collections.h"

namespace dht::large_collections {
namespace {

using namespace std::chrono_literals;

std::map<std::string, Entry> list_all(Table& table, const ListOptions& options) {
  std::map<std::string, Entry> entries;
  TableCursor cursor = 0;
  do {
    const TablePage page = table.list(cursor, options);
    for (const auto& [key, entry] : page.entries)
      CHECK(entries.emplace(key, entry).second);
    cursor = page.next;
  } while (cursor != 0);
  return entries;
}

/// Skips the events that only tell the state of the watch.
WatchEvent next_change(Watch& watch) {
  for (int skipped = 0; skipped < 10; ++skipped) {
    WatchEvent event = watch.next();
    if (event.kind != WatchEvent::Kind::progress && event.kind != WatchEvent::Kind::synced) return event;
  }
  FAIL("the watch has no change");
  return {};
}

std::optional<FieldModel> fields_in(const Entry& entry) { return fields_of(entry.value.view()); }

void grow_over_limit(const Hash& hash) { hash.put("large", std::string(kValueLimit - 100, 'x')); }

TEST_CASE("a get and a listing give a large collection as one value, or as its summary") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    std::map<std::string, FieldModel> models;
    for (const std::size_t size : kSizes)
      models[std::to_string(size)] = fill_hash({table, std::to_string(size)}, size);
    const auto entries = list_all(table, {});
    const auto summaries = list_all(table, {.summarizes = true});
    const auto keys = list_all(table, {.with_values = false});
    REQUIRE((entries.size() == models.size() && summaries.size() == models.size() && keys.size() == models.size()));
    for (const auto& [key, model] : models) {
      CAPTURE(key);
      const Entry& entry = entries.at(key);
      CHECK(fields_in(entry) == model);
      CHECK(table.get(key) == entry);
      CHECK(keys.at(key).value.empty());
      CHECK(summaries.at(key).version == entry.version);
      CHECK(summary_of(entry) == CollectionSummary{ValueType::hash, model.size(), entry.value.size(), true});
      CHECK(summary_of(summaries.at(key)) ==
            CollectionSummary{ValueType::hash, model.size(), entry.value.size(), model.size() == kFlat});
    }
  });
}

TEST_CASE("a collection above the limit of a read can be counted, scanned and erased, but not read at once") {
  static constexpr std::size_t kFields = kMaxCollectionReadBytes / 1'000'000 + 1;
  on_each_table(
      [](Table& table, testing::Timeline& /*timeline*/) {
        const Hash hash{table, "hash"};
        const std::string value(1'000'000, 'x');
        for (std::size_t number = 0; number < kFields; ++number)
          hash.put(name_of(number), value);
        CHECK(thrown_by([&] { hash.fields(); }) == Errc::too_large);
        CHECK(thrown_by([&] { list_all(table, {}); }) == Errc::too_large);
        CHECK(summary_of(list_all(table, {.summarizes = true}).at("hash")).value().size == kFields);
        CHECK(hash.size() == kFields);
        std::size_t scanned_bytes = 0;
        for (const auto& [name, field] : hash.scan())
          scanned_bytes += field.size();
        CHECK(scanned_bytes == kFields * value.size());
        CHECK(table.erase("hash").existed);
        CHECK(list_all(table, {}).empty());
      },
      kDefaultMaxValueBytes);
}

TEST_CASE("one element has the limit of a value") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    const Hash hash{table, "hash"};
    const FieldModel model = fill_hash(hash, kPaged);
    CHECK(thrown_by([&] { hash.put("name", std::string(kValueLimit + 1, 'x')); }) == Errc::too_large);
    CHECK(hash.fields() == model);
  });
}

TEST_CASE("a large collection keeps its TTL through edits, and expires as a whole") {
  on_each_table([](Table& table, testing::Timeline& timeline) {
    const Hash hash{table, "hash"};
    hash.put("first", "");
    table.expire("hash", 10s);
    fill_hash(hash, kOverLimit);
    CHECK(table.get("hash")->ttl.has_value());
    timeline.run_for(11s);
    CHECK(hash.size() == 0);
    CHECK(list_all(table, {}).empty());
  });
}

TEST_CASE("a watch of values gets whole collections up to the limit of a value, and fails above it") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    const Hash hash{table, "hash"};
    FieldModel model = fill_hash(hash, kPaged);
    Watch watch(table, {.prefix = "hash"});
    CHECK(fields_in(next_change(watch).entry) == model);
    for (const char* const name : {"one", "two"}) {
      hash.put(name, model[name] = "new");
      CHECK(fields_in(next_change(watch).entry) == model);
    }
    grow_over_limit(hash);
    CHECK(hash.size() == model.size() + 1);
    CHECK(next_change(watch).kind == WatchEvent::Kind::reset);
    CHECK(thrown_by([&] { next_change(watch); }) == Errc::too_large);

    hash.erase("large");
    CHECK(fields_in(next_change(watch).entry) == model);
  });
}

TEST_CASE("a watch of summaries or of keys follows a collection of any size, and leaves it a tree") {
  on_each_table([](Table& table, testing::Timeline& /*timeline*/) {
    for (const std::size_t size : {kPaged, kOverLimit}) {
      CAPTURE(size);
      const Hash hash{table, std::to_string(size)};
      fill_hash(hash, size);
      Watch summaries(table, {.prefix = hash.key(), .summarizes = true});
      Watch keys(table, {.prefix = hash.key(), .with_values = false});
      CHECK(summary_of(next_change(summaries).entry).value().size == size);
      CHECK(next_change(keys).cause == ChangeCause::listing);

      hash.put("new", "");
      const Entry entry = table.get(hash.key()).value();
      CHECK(summary_of(next_change(summaries).entry) ==
            CollectionSummary{ValueType::hash, size + 1, entry.value.size(), false});
      CHECK(next_change(keys).entry == Entry{.version = entry.version});

      table.erase(hash.key());
      CHECK(next_change(summaries).kind == WatchEvent::Kind::erase);
      CHECK(next_change(keys).kind == WatchEvent::Kind::erase);
    }
  });
}

TEST_CASE("a mirror keeps its last value while a collection is above the limit of a value") {
  on_each_table([](Table& table, testing::Timeline& timeline) {
    const Hash hash{table, "hash"};
    FieldModel model = fill_hash(hash, kPaged);
    Mirror mirror(table, "hash");
    const auto mirrored = [&mirror] { return fields_in(mirror.get("hash").value()); };
    CHECK(mirrored() == model);
    hash.put("one", model["one"] = "new");
    mirror.sync();
    CHECK(mirrored() == model);

    grow_over_limit(hash);
    CHECK(timeline.run_until([&mirror] { return mirror.status().code == Errc::too_large; }, 1min));
    CHECK(mirrored() == model);
    CHECK(thrown_by([&] { const Mirror second(table, "hash"); }) == Errc::too_large);

    hash.put("two", model["two"] = "new");
    hash.erase("large");
    CHECK(timeline.run_until([&mirror] { return !mirror.status().code; }, 5min));
    mirror.sync();
    CHECK(mirrored() == model);
  });
}

}  // namespace
}  // namespace dht::large_collections
