// Transactions on collections that are stored as trees.
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "base/crc32c.h"
#include "paged_entry.h"

namespace dht::base::paged_test {
namespace {

std::string members(unsigned first, unsigned end, ValueType type = ValueType::set) {
  CollectionWriter out(type);
  for (unsigned i = first; i < end; ++i)
    out.add("member " + std::to_string(i), encode_score(i));
  return std::move(out).finish().value();
}

Step load(std::string_view flat) {
  Step step = Step::put("k", flat);
  step.flags = kIsLoad;
  return step;
}

Step add(std::string_view member) { return Edit(Kind::add_members, {member}).on("k"); }
Step slice(bool is_last, std::string_view flat) { return Edit(kSlice, {is_last ? "1" : "0", flat}).on("k"); }

TEST_CASE("steps on a tree answer as on the flat form, alone and together, and leave no page behind") {
  unsigned trees = 0;
  for (unsigned seed = 0; seed < 90; ++seed) {
    CAPTURE(seed);
    RandomSteps random(seed);
    PagedEntry flat(kNeverPaged);
    PagedEntry paged(random.below(2) == 0 ? 40 + random.below(200) : 1000 + random.below(3000));
    for (unsigned round = 0; round < 60; ++round) {
      paged.has_value_watch = random.below(10) == 0;
      std::vector<Step> steps(random.below(2) == 0 ? 1 : 1 + random.below(12));
      for (Step& step : steps)
        step = random.next();
      REQUIRE_FALSE(paged.try_run(steps));
      for (std::size_t i = 0; i < steps.size(); ++i)
        require_as_flat(flat, steps[i], paged.results[i]);
      if (paged.has_value_watch && paged.changes > 0) REQUIRE_FALSE(paged.head());
      paged.check_pages();
      REQUIRE(paged.contents() == flat.contents());
      if (const std::optional<Head> head = paged.head()) REQUIRE(head->flat_bytes == flat.entry->value.size());
      trees += paged.head() ? 1U : 0U;
    }
  }
  CHECK(trees > 1000);
}

TEST_CASE("until the raise a random pop draws from the flat form, as a node of release 0.8.0 has done on its copy") {
  const std::string set = members(0, 2000);
  const Step pop = Edit(Kind::pop_members, {"5", "77"}).on("k");
  PagedEntry primary(kFlatCollectionBytes);
  primary.paging.is_allowed = false;
  primary.run(Step::put("k", set));
  const std::vector steps{add("member 7"), pop};
  REQUIRE_FALSE(primary.try_run(steps));
  CHECK(primary.results[1].value.value().view() == apply_edit(pop.value, set, kDefaultMaxValueBytes).answer);
}

TEST_CASE("an edit of a large collection reads and writes one path") {
  PagedEntry paged(kFlatCollectionBytes);
  paged.run(load(members(0, 100'000)));
  paged.run(add("first split"));
  paged.run(Edit(Kind::erase_members, {"first split"}).on("k"));
  paged.reads = 0;
  paged.run(add("first split"));
  CHECK(paged.reads == 2);
  CHECK(paged.changes == 3);
  paged.reads = 0;
  paged.run(Step::erase("k"));
  CHECK(paged.reads == 0);
  CHECK(paged.pages.empty());
}

TEST_CASE("a scan gives each element that stays, once, while others come and go") {
  for (const ValueType type : {ValueType::set, ValueType::sorted_set}) {
    PagedEntry paged(200);
    paged.run(load(members(0, 500, type)));
    std::multiset<std::string> seen;
    CollectionQuery query{.kind = CollectionQuery::Kind::scan, .limit = 7, .text = "member*"};
    do {
      const Excerpt page = excerpt_in(paged.run(query_step("k", encode_query(query))), query);
      REQUIRE(page.collection().size() <= 7);
      for (const Element& element : page.collection())
        seen.emplace(element.name);
      query.first = static_cast<std::int64_t>(page.number);
      const std::string name = "other " + std::to_string(seen.size());
      paged.run(type == ValueType::set ? add(name) : Edit::put_score(name, 3).on("k"));
    } while (query.first != 0);
    CHECK(seen.size() == 500);
    CHECK(std::set(seen.begin(), seen.end()).size() == 500);
  }
}

TEST_CASE("names with one checksum come in one page of a scan") {
  // The polynomial of CRC32C, added to a text, does not change its checksum.
  const std::string twin = {'a' ^ '\xf1', 'a' ^ '\x76', 'a' ^ '\xec', 'a' ^ '\x05', 'a' ^ '\x01'};
  REQUIRE(crc32c(twin) == crc32c("aaaaa"));
  PagedEntry paged(64);
  paged.run(load(members(0, 50)));
  paged.run(Edit(Kind::add_members, {twin, "aaaaa"}).on("k"));
  const CollectionQuery query{.kind = CollectionQuery::Kind::scan, .first = crc32c(twin), .limit = 1, .text = "*"};
  CHECK(excerpt_in(paged.run(query_step("k", encode_query(query))), query).collection().size() == 2);
}

TEST_CASE("a collection keeps the limit of a value if it may not be paged") {
  PagedEntry paged(kFlatCollectionBytes);
  paged.max_value_bytes = 1000;
  paged.paging.is_allowed = false;
  CHECK(paged.try_run(std::vector{load(members(0, 200))}) == Errc::too_large);
  paged.run(load(members(0, 90)));
  CHECK(paged.try_run(std::vector{add(std::string(200, 'x'))}) == Errc::too_large);
  paged.paging.is_allowed = true;
  paged.run(add(std::string(200, 'x')));
  CHECK(paged.head());
  CHECK(paged.try_run(std::vector{add(std::string(1001, 'x'))}) == Errc::too_large);
}

TEST_CASE("a plain put stores its bytes, and the first edit keeps the first of two equal names") {
  CollectionWriter twice(ValueType::hash);
  twice.add("name", "first");
  twice.add("other", std::string(100, 'v'));
  twice.add("name", "second");
  const std::string flat = std::move(twice).finish().value();
  PagedEntry paged(64);
  paged.run(Step::put("k", flat));
  CHECK(paged.entry->value == flat);
  paged.run(Edit(Kind::put_fields, {"third", "3"}).on("k"));
  CHECK(paged.head().value().size == 3);
  CHECK(fields_of(paged.run(Step::read("k")).value.value()).value().at("name") == "first");
}

TEST_CASE("the bytes of a head are a string if a client stores them") {
  PagedEntry paged(64);
  paged.run(load(members(0, 50)));
  const std::string head = paged.entry->value;
  for (int i = 0; i < 40; ++i) {
    paged.run(i % 2 == 0 ? Step::put("k", head) : Step::expire("k", std::chrono::seconds(9)));
    REQUIRE(paged.run(Step::read("k")).value == head);
  }
  CHECK(paged.pages.empty());
}

TEST_CASE("no step takes a head for its value") {
  PagedEntry paged(64);
  paged.run(load(members(0, 50)));
  const std::string head = paged.entry->value;
  const std::string flat = paged.run(Step::read("k")).value.value();
  CHECK(paged.try_run(std::vector{Step::check("k", Precondition::equals(head))}) == Errc::precondition_failed);
  CHECK_FALSE(paged.try_run(std::vector{Step::check("k", Precondition::equals(flat))}));
  CHECK(paged.try_run(std::vector{Step::add("k", 1)}) == Errc::not_an_integer);
  CHECK(paged.try_run(std::vector{Edit(Kind::append, {"x"}).on("k")}) == Errc::wrong_type);
  CHECK(paged.run(head_step("k")).value == head);
}

TEST_CASE("a missing page fails the transaction even if its step may be skipped, and an erase still works") {
  PagedEntry paged(64);
  paged.run(load(members(0, 50)));
  paged.pages.clear();
  Step edit = add("new");
  edit.skips = true;
  CHECK(paged.try_run({&edit, 1}) == Errc::corrupt);
  CHECK(paged.try_run(std::vector{Step::read("k")}) == Errc::corrupt);
  CHECK(paged.run(Step::erase("k")).existed);
}

TEST_CASE("an incomplete collection can only be completed, replaced or erased") {
  PagedEntry paged(64);
  paged.run(slice(false, members(0, 30)));
  CHECK(paged.try_run(std::vector{Step::read("k")}) == Errc::incomplete);
  CHECK(paged.try_run(std::vector{add("new")}) == Errc::incomplete);
  CHECK_FALSE(paged.try_run(std::vector{Step::check("k", Precondition::absent())}));
  paged.run(slice(true, members(30, 60)));
  CHECK(paged.contents() == in_any_order(members(0, 60)));
  CHECK(paged.try_run(std::vector{slice(true, members(60, 61))}) == Errc::precondition_failed);
  paged.check_pages();
}

TEST_CASE("an erase of too many pages changes nothing") {
  PagedEntry paged(kFlatCollectionBytes);
  const std::string padding(kDefaultMaxValueBytes / 2, 'v');
  for (int i = 0; i < 70; ++i)
    paged.run(Edit::put_score(padding + std::to_string(i), i).on("k"));
  Step erase = Edit::erase_scores_between(1, 100).on("k");
  erase.skips = true;
  CHECK(paged.try_run({&erase, 1}) == Errc::too_large);
  CHECK(paged.try_run(std::vector{Step::read("k")}) == Errc::too_large);
  CHECK(paged.run(Edit::erase_scores_between(0, 100).on("k")).value == "70");
  CHECK(paged.pages.empty());
}

TEST_CASE("the stored bytes of a tree stay as they are") {
  PagedEntry paged(64);
  paged.version = 0x0102030405060700;
  CollectionWriter set(ValueType::sorted_set);
  set.add(std::string(20, 'a'), encode_score(-1));
  set.add(std::string(20, 'b'), encode_score(2));
  paged.run(load(std::move(set).finish().value()));
  std::string bytes = paged.entry->value;
  for (const auto& [key, node] : paged.pages)
    bytes += key + node;
  CHECK(bytes.size() == 371);
  CHECK(crc32c(bytes) == 1093370246);
}

}  // namespace
}  // namespace dht::base::paged_test
