// TreeExport when a collection changes or is corrupt. tests/tool has the exports that succeed.
#include "routes/entries/export_trees.h"

#include <algorithm>
#include <functional>
#include <set>
#include <sstream>
#include <string>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include <dht/collections.h>
#include <dht/table_decorator.h>
#include <dht/testing/fake_table.h>

#include "base/crc32c.h"
#include "support/fake_admin.h"

namespace dhtd::tree_export_test {
namespace {

constexpr std::size_t kValueLimit = 65536;

/// Fails each query whose answer has a member with a checksum in the second tenth, as a corrupt page does.
class TableWithGap final : public dht::TableDecorator {
 public:
  using TableDecorator::TableDecorator;
  static bool is_in_gap(std::string_view name) { return dht::base::crc32c(name) / (UINT32_MAX / 10) == 1; }

 private:
  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions&,
                               dht::TransactionHandler handler) override {
    const dht::TransactionResult result = inner().transact(steps);
    const dht::base::Excerpt excerpt = dht::base::excerpt_in(result.steps.front(), {});
    bool meets_gap = result.steps.front().is_done;
    for (const dht::base::Element& member : excerpt.collection())
      meets_gap = meets_gap || is_in_gap(member.name);
    handler(meets_gap ? std::error_code(dht::Errc::corrupt) : std::error_code(), result);
    return 0;
  }
};

struct Exported {
  std::set<std::string> members{};
  nlohmann::json last_line{};
  std::optional<http::HttpFailure> failure{};
};

std::string member_name(int number) { return std::to_string(number) + std::string(200, 'x'); }

/// Lists the set "big", and calls `meanwhile` before each read.
Exported export_set(dht::Table& listed, dht::Table& read, bool is_salvage, const std::function<void()>& meanwhile) {
  const dhtd::testing::FakeAdmin admin;
  const WallClock clock = [] { return std::chrono::system_clock::time_point(); };
  TreeExport trees(read, admin, clock, kValueLimit, is_salvage);
  const dht::Entry head = listed.list(0, {.summarizes = true}).entries.at(0).entry;
  trees.add("big", head.version, dht::base::head_in(head).value());
  Exported exported;
  std::stringstream text;
  while (!trees.is_done() && !exported.failure) {
    meanwhile();
    trees.next([&](const TreeExport::Lines& lines) {
      text << lines.text;
      exported.failure = lines.failure;
    });
  }
  for (std::string line; std::getline(text, line);) {
    exported.last_line = nlohmann::json::parse(line);
    const std::string flat =
        dht::decode_base64(exported.last_line.value("elements64", exported.last_line.value("value64", ""))).value();
    exported.members.merge(dht::members_of(flat).value_or(std::set<std::string>()));
  }
  return exported;
}

void add_members(dht::Table& table, int first, int end) {
  for (int number = first; number < end; ++number)
    dht::Set(table, "big").add(member_name(number));
}

TEST_CASE("a small tree that changes is exported whole, and in slices once it has outgrown a value") {
  for (const int added : {1, 1000}) {
    dht::testing::FakeTable table({.max_value_bytes = kValueLimit});
    add_members(table, 0, 100);
    const Exported exported = export_set(table, table, false, [&] { add_members(table, 100, 100 + added); });
    CHECK(exported.members.size() == 100 + added);
    CHECK(exported.last_line.contains("slice") == (added > 1));
    CHECK_FALSE(exported.last_line.contains("damage"));
  }
}

TEST_CASE("a large tree that changes fails an export, and is partial in a salvage") {
  dht::testing::FakeTable table({.max_value_bytes = kValueLimit});
  int members = 8000;
  add_members(table, 0, members);
  const auto add_one = [&] { dht::Set(table, "big").add(member_name(members++)); };
  const http::HttpFailure failure = export_set(table, table, false, add_one).failure.value();
  CHECK(failure.message.contains("\"big\""));
  CHECK(failure.message.contains("dht export"));
  const Exported salvaged = export_set(table, table, true, add_one);
  CHECK(salvaged.last_line.at("damage") == "changed");
  CHECK(salvaged.members.size() > 4000);
}

TEST_CASE("the export of a corrupt tree goes on after the gap") {
  for (const int members : {200, 8000}) {
    dht::testing::FakeTable table({.max_value_bytes = kValueLimit});
    add_members(table, 0, members);
    TableWithGap corrupt(table);
    const Exported exported = export_set(table, corrupt, false, [] {});
    CHECK(exported.last_line.at("damage") == "corrupt");
    CHECK(exported.members.size() > members * 8 / 10);
    CHECK(std::ranges::none_of(exported.members, TableWithGap::is_in_gap));
  }
}

}  // namespace
}  // namespace dhtd::tree_export_test
