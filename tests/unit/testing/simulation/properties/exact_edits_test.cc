// ExactEdits and its model: which answers to edits are explained, and which are not.
#include "simulation/properties/exact_edits.h"

#include <optional>
#include <string>

#include <doctest/doctest.h>

#include <dht/error.h>

namespace dht::testing::simulation {
namespace {

using enum Edit::Kind;

AnsweredEdit get_of(const std::string& answer) { return {{}, answer}; }
AnsweredEdit increment_to(const std::optional<std::string>& sum) { return {{add_to_field, {"n", "1"}}, sum}; }

TEST_CASE("edits of one round may be applied in any order, but all before the next round") {
  ExactEdits edits;
  CHECK_FALSE(edits.observe({increment_to("2"), get_of("nothing"), increment_to("1")}));
  const auto stale = edits.observe({get_of("hash(n=1)")});
  CHECK(stale == "no order explains get -> hash(n=1), after the value hash(n=2)");
  CHECK(ExactEdits().observe({increment_to("1"), increment_to("1")}));
}

TEST_CASE("an edit of unknown outcome is applied late or never, but not twice") {
  ExactEdits edits;
  CHECK_FALSE(edits.observe({increment_to(std::nullopt)}));
  CHECK(edits.unknown_outcomes() == 1);
  CHECK_FALSE(edits.observe({increment_to("1")}));
  CHECK_FALSE(edits.observe({increment_to("3")}));
  CHECK(edits.observe({increment_to("5")}));
}

TEST_CASE("a pop may choose any members, and exactly these are gone") {
  ExactEdits edits;
  CHECK_FALSE(edits.observe({{{add_members, {"a", "b", "c", "a"}}, "3"}}));
  CHECK(ExactEdits(edits).observe({{{pop_members, {"2", "7"}}, "set(a)"}}));
  CHECK(ExactEdits(edits).observe({{{pop_members, {"1", "7"}}, "set(d)"}}));
  CHECK_FALSE(edits.observe({{{pop_members, {"2", "7"}}, "set(a c)"}}));
  CHECK(ExactEdits(edits).observe({get_of("set(a)")}));
  CHECK_FALSE(edits.observe({get_of("set(b)")}));
}

TEST_CASE("a key changes its type only after its last element is erased") {
  ExactEdits edits;
  CHECK_FALSE(edits.observe({{{put_fields, {"a", "1", "a", "text"}}, "1"}}));
  CHECK_FALSE(edits.observe({{{put_absent_fields, {"a", "2"}}, "0"}}));
  CHECK_FALSE(edits.observe({{{add_to_field, {"a", "1"}}, answer_text(Errc::not_an_integer, std::nullopt)}}));
  CHECK_FALSE(edits.observe({{{add_members, {"a"}}, answer_text(Errc::wrong_type, std::nullopt)}}));
  CHECK_FALSE(edits.observe({{{erase_fields, {"a", "b"}}, "1"}}));
  CHECK_FALSE(edits.observe({{{add_members, {"a"}}, "1"}}));
}

TEST_CASE("the model reads the stored form, and refuses a name that is there twice") {
  CHECK(answer_text({}, "\377dht-fields/hash\1b\0012\1a\0011sums") == "hash(a=1 b=2)");
  CHECK(answer_text({}, "\377dht-members/set\1a\1asums") == "a malformed hash or set");
  CHECK(answer_text({}, "\377dht-members/setsums") == "a malformed hash or set");
}

}  // namespace
}  // namespace dht::testing::simulation
