// dhtd on a full disk. Puts are refused, reads and deletes go on, and when there is space again puts are accepted.
#include <cstddef>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <sys/mount.h>

#include "support/durable_cluster.h"

namespace dht::integration {
namespace {

constexpr int kExitOfFullDisk = 4;
constexpr std::size_t kValueBytes = 20'000;

/// A small file system for one test. Mounting it needs privileges; without them `is_there` is false.
class SmallDisk {
 public:
  SmallDisk() : is_there_(mount("dht-test", folder_.path().c_str(), "tmpfs", 0, "size=96m") == 0) {
    if (!is_there_) MESSAGE("SKIPPED: no disk can be made here");
  }
  ~SmallDisk() {
    if (is_there_) umount2(folder_.path().c_str(), MNT_DETACH);
  }
  SmallDisk(const SmallDisk&) = delete;
  SmallDisk& operator=(const SmallDisk&) = delete;

  bool is_there() const { return is_there_; }
  std::filesystem::path data() const { return folder_.path() / "data"; }
  NodeSetup node() const { return {.name = "a", .arguments = {"--data-dir", data().string(), "--partitions", "64"}}; }

  /// Fills the disk to the last byte, as another program would.
  void fill() const {
    std::ofstream file(other(), std::ios::binary);
    const std::string block(4096, 'x');
    while (file.write(block.data(), static_cast<std::streamsize>(block.size())).flush()) {
    }
    REQUIRE(std::filesystem::space(folder_.path()).available == 0);
  }
  void resize(std::size_t mebibytes) const {
    REQUIRE(mount("dht-test", folder_.path().c_str(), "tmpfs", MS_REMOUNT,
                  fmt::format("size={}m", mebibytes).c_str()) == 0);
  }
  void make_space() const { std::filesystem::remove(other()); }

 private:
  std::filesystem::path other() const { return folder_.path() / "other"; }

  const testing::TempDirectory folder_;
  const bool is_there_;
};

/// A value that cannot be compressed.
std::string random_value(std::mt19937_64& random) {
  std::string value(kValueBytes, '\0');
  for (char& byte : value)
    byte = static_cast<char>(random());
  return value;
}

/// Puts entries until a put is refused, which must be with 507. Returns those that were acknowledged.
Entries put_until_refused(TestNode& node, std::string_view prefix) {
  std::mt19937_64 random(1);
  Entries acknowledged;
  for (std::size_t i = 0;; ++i) {
    const std::string key = fmt::format("{}{}", prefix, i);
    const std::string value = random_value(random);
    const Response response = node.http().put(db(key), value);
    if (response.status == 507) return acknowledged;
    REQUIRE(response.status == 200);
    REQUIRE(i < 20'000);
    acknowledged[key] = value;
  }
}

/// Waits until the answer to a put has this status.
bool await_put(TestNode& node, int status) {
  return eventually([&] { return node.http().put(db("probe"), "value").status == status; });
}

TEST_CASE("while another program fills the disk, puts are refused and deletes work, also after a restart") {
  const SmallDisk disk;
  if (!disk.is_there()) return;
  TestNode node(disk.node());
  Entries entries = make_entries("key", 300);
  put_all(node, entries);
  // From then on the node has its reserve.
  REQUIRE(eventually([&] { return std::filesystem::exists(disk.data() / "reserve.15"); }));
  disk.fill();
  CHECK(await_put(node, 507));
  for (int start = 0; start < 3; ++start) {
    for (int i = 0; i < 50; ++i) {
      const std::string key = fmt::format("key{}", start * 50 + i);
      node.erase(key);
      entries.erase(key);
    }
    node.crash();
    node.restart();
    CHECK(difference(node, entries) == "");
    CHECK(node.get(fmt::format("key{}", start * 50)).empty());
    CHECK(await_put(node, 507));
  }
  disk.make_space();
  CHECK(await_put(node, 200));
  CHECK(difference(node, entries) == "");
}

TEST_CASE("renewals on a full disk end before they take the reserve for deletes") {
  const SmallDisk disk;
  if (!disk.is_there()) return;
  TestNode node(disk.node());
  const std::string holder(1000, 'h');
  const auto renew = [&] { return node.http().put(db("lock") + "?ttl=3600", holder).status; };
  REQUIRE(renew() == 200);
  REQUIRE(eventually([&] { return std::filesystem::exists(disk.data() / "reserve.15"); }));
  disk.fill();
  REQUIRE(await_put(node, 507));
  int renewals = 0;
  while (renewals < 10'000 && renew() == 200)
    ++renewals;
  CHECK(renewals == 12 * 1024 * 1024 / 8 / (256 + 3 * 4 + 1000));
  CHECK(renew() == 507);
  node.erase("lock");
  CHECK(node.get("lock").empty());
}

TEST_CASE("a node that has filled its disk takes puts again after deletes") {
  const SmallDisk disk;
  if (!disk.is_there()) return;
  TestNode node(disk.node());
  Entries entries = put_until_refused(node, "key");
  CHECK(entries.size() * kValueBytes > 60'000'000);
  CHECK(difference(node, entries) == "");
  for (const auto& [key, value] : entries)
    node.erase(key);
  // The space of the deleted entries becomes free step by step. Until then some puts are refused again.
  // The last hundredths may not fit twice, because puts return only somewhat below their level.
  entries.erase(entries.begin(), std::next(entries.begin(), std::ssize(entries) / 30));
  for (const auto& entry : entries)
    REQUIRE(eventually([&] { return node.http().put(db(entry.first), entry.second).status == 200; }));
  CHECK(difference(node, entries) == "");
}

TEST_CASE("deleting a part of the entries frees space, even if another program has taken all headroom") {
  const SmallDisk disk;
  if (!disk.is_there()) return;
  TestNode node(disk.node());
  const Entries entries = put_until_refused(node, "key");
  node.crash();
  disk.fill();
  node.restart();
  Entries kept;
  for (std::size_t i = 0; const auto& [key, value] : entries) {
    if (++i % 3 == 0) {
      kept[key] = value;
    } else {
      node.erase(key);
    }
  }
  CHECK(await_put(node, 200));
  CHECK(difference(node, kept) == "");
}

TEST_CASE("a full node takes puts again when its disk is enlarged") {
  const SmallDisk disk;
  if (!disk.is_there()) return;
  disk.resize(32);
  TestNode node(disk.node());
  put_until_refused(node, "key");
  disk.resize(64);
  // A few puts may fit before the node has measured the new size.
  REQUIRE(eventually([&] { return status_of(node).at("members").at(0).at("free_bytes") > 20'000'000; }));
  CHECK(await_put(node, 200));
  CHECK(put_until_refused(node, "more").size() * kValueBytes > 20'000'000);
}

TEST_CASE("puts are refused through every member while the disk of a backup is full") {
  const SmallDisk disk;
  if (!disk.is_there()) return;
  DurableCluster cluster(
      {.nodes = 2, .arguments = {"--partitions", "64"}, .adjust = [&](std::size_t i, NodeSetup& setup) {
         if (i == 1) setup.arguments.insert(setup.arguments.end(), {"--data-dir", disk.data()});
       }});
  const Entries entries = put_until_refused(cluster[0], "key");
  CHECK(difference(cluster[1], entries) == "");
  for (const auto& [key, value] : entries)
    cluster.nodes()[0].erase(key);
  CHECK(await_put(cluster[0], 200));
}

TEST_CASE("a backup keeps all puts that arrive before the primary knows that its disk is full") {
  const SmallDisk disk;
  if (!disk.is_there()) return;
  // The long lease delays the news, and the weight makes the first node the primary of all partitions.
  DurableCluster cluster(
      {.nodes = 2,
       .arguments = {"--partitions", "64", "--lease", "30000"},
       .adjust = [&](std::size_t i, NodeSetup& setup) {
         if (i == 0) setup.arguments.insert(setup.arguments.end(), {"--weight", "10000"});
         if (i == 1) setup.arguments.insert(setup.arguments.end(), {"--weight", "1", "--data-dir", disk.data()});
       }});
  const Entries entries = put_until_refused(cluster[0], "key");
  CHECK(difference(cluster[1], entries) == "");
}

TEST_CASE("a node without a reserve does not start on a full disk, says so, and starts when there is space") {
  const SmallDisk disk;
  if (!disk.is_there()) return;
  TestNode node(disk.node());
  const Entries entries = make_entries("key", 300);
  put_all(node, entries);
  node.crash();
  for (const auto& file : std::filesystem::directory_iterator(disk.data())) {
    if (file.path().stem() == "reserve") std::filesystem::remove(file.path());
  }
  disk.fill();
  node.expect_end();
  NodeSetup setup = disk.node();
  setup.port = node.endpoint().port;
  node.start_as(setup);
  node.expect_end();
  CHECK(node.process().wait(kPatience) == kExitOfFullDisk);
  CHECK_MESSAGE(node.log().find("is full: ") != std::string::npos, node.log());
  CHECK_MESSAGE(node.log().find("All data is kept. Make space on the disk") != std::string::npos, node.log());
  disk.make_space();
  node.start_as(setup);
  node.await_listening();
  CHECK(difference(node, entries) == "");
}

}  // namespace
}  // namespace dht::integration
