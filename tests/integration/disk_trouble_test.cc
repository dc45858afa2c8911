// dhtd with a data directory that is foreign, in use or damaged, or that cannot be written. It ends with a clear
// message and gives no wrong answer, and the other members go on. Full disks: full_disk_test.cc.
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include "support/data_files.h"
#include "support/durable_cluster.h"
#include "support/print.h"

namespace dht::integration {
namespace {

constexpr int kCannotStart = 1;
constexpr int kStorageFailed = 4;

/// Starts a process that must end at once. Checks its exit code, and that its log contains the sentence.
void check_refused(NodeSetup setup, std::string_view sentence) {
  setup.name = "refused";
  TestNode node = TestNode::spawn(std::move(setup));
  node.expect_end();
  CHECK(node.process().wait(kPatience) == kCannotStart);
  CHECK_MESSAGE(node.log().find(sentence) != std::string::npos, node.log());
}

NodeSetup at(const std::filesystem::path& directory, std::vector<std::string> more = {}) {
  NodeSetup setup{.name = "a", .arguments = {"--data-dir", directory.string()}};
  setup.arguments.insert(setup.arguments.end(), more.begin(), more.end());
  return setup;
}

TEST_CASE("a directory that another process uses is refused, and that process goes on") {
  const testing::TempDirectory folder;
  TestNode node(at(folder.path() / "data"));
  node.put("key", "value");
  check_refused(at(folder.path() / "data"), "is in use by another process");
  CHECK(node.get("key") == "value");
  node.put("key", "another");
  node.crash();
  node.restart();
  CHECK(node.get("key") == "another");
}

TEST_CASE("a foreign directory and one of a later format are refused and not changed") {
  const testing::TempDirectory folder;
  const auto other = folder.path() / "other";
  std::filesystem::create_directory(other);
  write_file(other / "letter.txt", "Dear");
  const auto before = files_in(other);
  check_refused(at(other), "is not the data of a node");
  CHECK(files_in(other) == before);

  const auto data = folder.path() / "data";
  {
    TestNode node(at(data));
    node.put("key", "value");
    node.crash();
  }
  const std::string format = files_in(data).at("format");
  write_file(data / "format", "dht-rocksdb 1000\n");
  const auto later = files_in(data);
  check_refused(at(data), "has format 1000");
  CHECK(files_in(data) == later);
  write_file(data / "format", format);
  CHECK(TestNode(at(data)).get("key") == "value");
}

TEST_CASE("a node does not start with another number of partitions than its directory has, and loses nothing") {
  const testing::TempDirectory folder;
  const auto data = folder.path() / "data";
  {
    TestNode node(at(data, {"--partitions", "64"}));
    node.put("key", "value");
    node.crash();
  }
  check_refused(at(data, {"--partitions", "128"}), "partitions");
  TestNode again(at(data, {"--partitions", "64"}));
  CHECK(again.get("key") == "value");
  CHECK(again.view().partitions == 64);
}

/// Three members, each with a copy of every entry. The tests damage or limit the files of the last one.
struct Trouble {
  explicit Trouble(std::vector<std::string> launcher = {})
      : cluster({.nodes = 3,
                 .arguments = {"--partitions", "64", "--return-patience", "1", "--cache", "1M"},
                 .adjust = [launcher](std::size_t node, NodeSetup& setup) {
                   if (node == 2) setup.launcher = launcher;
                 }}) {}

  /// Waits until the others list the last node as down and have all copies again. Checks that they have all entries.
  void check_others_go_on(const Entries& entries) {
    REQUIRE(eventually(
        [&] {
          const ClusterView view = cluster[0].view();
          return view.find("n2", "down") != nullptr && view.unserved + view.under_replicated == 0;
        },
        kComebackPatience));
    for (const std::size_t i : {0u, 1u})
      CHECK(difference(cluster[i], entries) == "");
  }
  /// Asks the last node for all keys, until the node ends. Each answer must be right or a refusal.
  void check_nothing_wrong_from_last(const Entries& entries) {
    HttpClient http = cluster.nodes()[2].new_client();
    std::size_t answered = 0;
    try {
      for (const auto& [key, value] : entries) {
        const Response response = http.get(db(key));
        if (response.status == 200 && response.body != value) FAIL_CHECK(key, " is '", response.body, "'");
        answered += response.status == 200;
      }
    } catch (const std::system_error&) {
      // The node has ended.
    }
    fmt::print("{} of {} answers before its end, all right\n", answered, entries.size());
  }
  bool is_last_replaceable() {
    return cluster[0].new_client().get("/dht/status").body.find("replaceable") != std::string::npos;
  }
  std::optional<int> last_exit() { return cluster.nodes()[2].process().wait(kPatience); }

  DurableCluster cluster;
};

Entries entries_of_a_kilobyte(std::size_t count) {
  Entries entries = make_entries("key", count);
  for (auto& [key, value] : entries)
    value.resize(1000, '.');
  return entries;
}

/// Puts entries and returns them. Restarts the last node, because RocksDB moves entries from its log to table files at
/// the start, and the tests damage table files.
Entries fill_tables(Trouble& trouble) {
  Entries entries = entries_of_a_kilobyte(3000);
  put_all(trouble.cluster[0], entries);
  trouble.cluster[2].crash();
  trouble.cluster[2].restart();
  trouble.cluster.await_all_copies();
  return entries;
}

TEST_CASE(
    "a node whose files are damaged while it runs hands over and keeps running, and the others have all entries") {
  Trouble trouble;
  const Entries entries = fill_tables(trouble);
  REQUIRE(damage_tables(trouble.cluster.directory(2), 8192) > 0);
  TestNode& last = trouble.cluster.nodes()[2];
  CHECK(difference(last, entries) == "");
  CHECK_MESSAGE(last.log().find("has a damaged file") != std::string::npos, last.log());
  CHECK(eventually([&] { return trouble.is_last_replaceable(); }, kComebackPatience));
  last.crash();
  trouble.check_others_go_on(entries);
}

TEST_CASE("a node whose files were damaged while it was down serves nothing wrong, and the others have all entries") {
  Trouble trouble;
  const Entries entries = fill_tables(trouble);
  trouble.cluster[2].crash();
  REQUIRE(damage_tables(trouble.cluster.directory(2), 8192) > 0);
  NodeSetup setup = trouble.cluster.setup_of(2);
  setup.port = trouble.cluster[2].endpoint().port;
  TestNode& last = trouble.cluster.nodes()[2];
  last.start_as(setup);
  last.expect_end();
  std::optional<int> code;
  eventually(
      [&] {
        if (last.log().find("listening on") != std::string::npos) trouble.check_nothing_wrong_from_last(entries);
        return (code = last.process().wait(0ms)).has_value() || trouble.is_last_replaceable();
      },
      kComebackPatience);
  // The node starts unless the damage has hit the records of its partitions.
  CHECK((code ? code == kCannotStart : trouble.is_last_replaceable()));
  CHECK_MESSAGE(last.log().find("amaged") != std::string::npos, last.log());
  if (!code) last.crash();
  trouble.check_others_go_on(entries);
}

/// Puts entries through the first node until the last one has ended. Returns those that were acknowledged.
Entries fill_until_end(Trouble& trouble, std::size_t at_most) {
  TestNode& last = trouble.cluster.nodes()[2];
  last.expect_end();
  Entries acknowledged;
  for (std::size_t i = 0; i < at_most && last.process().running(); ++i) {
    const std::string key = fmt::format("fill{}", i);
    const std::string value(20000, static_cast<char>('a' + i % 26));
    const Response response = trouble.cluster.nodes()[0].http().put(db(key), value);
    if (response.status == 200) acknowledged[key] = value;
  }
  return acknowledged;
}

TEST_CASE("a node whose files cannot grow ends with a message, the others go on, and with more space it comes back") {
  Trouble trouble({"/bin/sh", "-c", "ulimit -f 8192; exec \"$@\"", "sh"});
  const Entries acknowledged = fill_until_end(trouble, 20000);
  TestNode& last = trouble.cluster.nodes()[2];
  CHECK(trouble.last_exit() == kStorageFailed);
  CHECK_MESSAGE(last.log().find("The disk of") != std::string::npos, last.log());
  trouble.check_others_go_on(acknowledged);
  NodeSetup unlimited = trouble.cluster.setup_of(2);
  unlimited.launcher.clear();
  unlimited.port = trouble.cluster[2].endpoint().port;
  last.start_as(unlimited);
  last.await_listening();
  trouble.cluster.await_all_copies();
  CHECK(difference(last, acknowledged) == "");
}

}  // namespace
}  // namespace dht::integration
