// The tree against a std::map.
#include "model/tree/tree.h"

#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace dht::base::tree_test {
namespace {

using Items = std::map<std::string, std::string>;

class StoredTree final : public PageSource {
 public:
  explicit StoredTree(PageSizes sizes) : sizes_(sizes) {}

  std::optional<std::string> read(PageNumber page) override {
    asked.insert(page);
    return pages.contains(page) ? std::optional(pages.at(page)) : std::nullopt;
  }
  Tree open() { return {root, next_page_, sizes_, *this}; }
  void store(const Tree& tree) {
    REQUIRE_FALSE(tree.has_gap());
    root = tree.root();
    next_page_ = tree.next_page();
    for (const auto& [number, page] : tree.pages()) {
      REQUIRE(page.is_stored == pages.contains(number));
      if (page.is_changed) pages[number] = page.node;
      if (page.node.empty()) pages.erase(number);
    }
  }
  void fill(unsigned count, bool descends = false) {
    Tree tree = open();
    for (unsigned i = 0; i < count; ++i)
      tree.put(std::to_string(100'000 + (descends ? count - 1 - i : i)), "value");
    store(tree);
    asked.clear();
  }

  std::string root = empty_node(0);
  std::map<PageNumber, std::string> pages;
  std::set<PageNumber> asked;

 private:
  PageSizes sizes_;
  PageNumber next_page_ = 1;
};

Items items_of(Tree& tree, std::uint64_t begin, std::uint64_t end) {
  Items items;
  tree.visit(begin, end, [&items](std::string_view key, std::string_view value) {
    REQUIRE((items.empty() || items.rbegin()->first < key));
    return items.emplace(key, value).second;
  });
  return items;
}

TEST_CASE("a tree agrees with a map, and keeps exactly the pages that it reaches") {
  unsigned highest = 0;
  for (unsigned seed = 0; seed < 40; ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    StoredTree stored({16 + random() % 64, 8 + random() % 32});
    Items model;
    for (unsigned round = 0; round < 120; ++round) {
      Tree tree = stored.open();
      for (auto left = random() % 12; left > 0; --left) {
        std::string key(random() % 10, 'a');
        for (char& letter : key)
          letter = "\0a\xff"[random() % 3];
        const auto next = model.lower_bound(key);
        const auto rank = static_cast<std::uint64_t>(std::distance(model.begin(), next));
        REQUIRE(tree.rank_of(key) == rank);
        REQUIRE(tree.find(key) == (model.contains(key) ? std::optional<std::string_view>(next->second) : std::nullopt));
        const auto count = std::min<std::uint64_t>(random() % 8, model.size() - rank);
        REQUIRE(items_of(tree, rank, rank + count) == Items(next, std::next(next, static_cast<std::ptrdiff_t>(count))));
        if (random() % 100 < (round < 60 ? 85U : 10U)) {
          tree.put(key, model[key] = std::string(random() % 10 == 0 ? 100 : random() % 4, 'v'));
          continue;
        }
        if (next != model.end() && random() % 8 != 0) key = next->first;
        tree.erase(key);
        model.erase(key);
      }
      REQUIRE(tree.size() == model.size());
      stored.store(tree);
      highest = std::max(highest, height_of(stored.root));
      Tree reopened = stored.open();
      REQUIRE(items_of(reopened, 0, model.size()) == model);
      REQUIRE(reopened.pages().size() == stored.pages.size());
    }
  }
  CHECK(highest >= 5);
}

TEST_CASE("ascending and descending keys fill their pages, and a change touches one path") {
  for (const bool descends : {false, true}) {
    StoredTree stored({2048, 1024});
    stored.fill(50'000, descends);
    CHECK(stored.pages.size() < 50'000 * 13 / 2048 * 21 / 20);
    Tree tree = stored.open();
    tree.put("125000", "other");
    CHECK(stored.asked.size() == height_of(stored.root));
    CHECK(std::ranges::count_if(tree.pages(), [](const auto& page) { return page.second.is_changed; }) == 1);
  }
}

TEST_CASE("a visit asks for all missing pages that it can name") {
  StoredTree stored({64, 1024});
  stored.fill(100);
  const std::size_t leaves = std::exchange(stored.pages, {}).size();
  Tree tree = stored.open();
  CHECK(items_of(tree, 0, 100).empty());
  CHECK(tree.has_gap());
  CHECK(stored.asked.size() == leaves);
}

TEST_CASE("a damaged page is a gap or has other items, and never breaks a call") {
  std::mt19937 random(1);
  unsigned gaps = 0;
  for (unsigned round = 0; round < 400; ++round) {
    StoredTree stored({40, 24});
    stored.fill(60);
    std::string& node = stored.pages.at(1 + random() % stored.pages.size());
    random() % 4 == 0 ? node.resize(random() % node.size())
                      : void(node[random() % node.size()] = static_cast<char>(random() % 12));
    Tree tree = stored.open();
    std::size_t visited = 0;
    tree.visit(0, 60, [&visited](std::string_view, std::string_view) { return ++visited != 0; });
    REQUIRE((tree.has_gap() || visited == 60));
    gaps += tree.has_gap() ? 1U : 0U;
    for (unsigned i = 0; i < 60; ++i) {
      const std::string key = std::to_string(100'000 + random() % 70);
      random() % 2 == 0 ? tree.erase(key) : tree.put(key, "a longer value");
    }
  }
  CHECK(gaps > 150);
}

}  // namespace
}  // namespace dht::base::tree_test
