#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "map_storage.h"

#include <memory>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <dht/node.h>
#include <dht/testing/storage_checks.h>

namespace {

class MapSubject final : public dht::testing::StorageSubject {
 public:
  dht::Storage& storage() override { return storage_; }
  void reopen() override {}  // the entries are gone with their partitions
  bool allows_threads() const override { return true; }

 private:
  MapStorage storage_;
};

TEST_CASE("MapStorage passes the storage checks") {
  for (const dht::testing::StorageCheck& check : dht::testing::storage_checks()) {
    MapSubject subject;
    if (!dht::testing::applies(check, subject)) continue;
    const std::optional<std::string> wrong = check.run(subject);
    CHECK_MESSAGE(!wrong, check.name << ": " << wrong.value_or(""));
  }
}

TEST_CASE("a node keeps its entries in a MapStorage") {
  dht::Node node{{}, {.storage = std::make_unique<MapStorage>()}};
  node.put("key", "value");
  CHECK(node.get("key").value_or(dht::Entry{}).value == "value");
}

}  // namespace
