// Steps, conditions and options that programs keep own their bytes. The cases overwrite the source strings, so that a
// mere view fails without a sanitizer.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <format>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <type_traits>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <fmt/format.h>

#include <dht/collections.h>
#include <dht/plan.h>
#include <dht/table.h>

#include "base/borrowed_steps.h"

namespace dht::ownership_test {
namespace {

using namespace std::chrono_literals;
using Step = TransactionStep;

static_assert(std::is_same_v<decltype(Step::key), std::string_view>);
static_assert(std::is_same_v<decltype(Step::value), std::string_view>);
static_assert(std::is_nothrow_copy_constructible_v<Step> && std::is_nothrow_copy_assignable_v<Step>);
static_assert(Step{.key = "key", .condition = {.kind = Precondition::Kind::value, .value = "old"}}.key == "key");
static_assert(WriteOptions{}.precondition == Precondition{} && ListOptions{}.prefix.empty());

void overwrite(std::string& text) { std::ranges::fill(text, '#'); }

/// A text that is overwritten at its end.
struct Temporary {
  ~Temporary() { overwrite(text); }
  operator std::string_view() const noexcept { return text; }

  std::string text;
};

/// Reuses the memory that was freed last, for strings of any small size.
std::vector<std::string> reuse_freed_memory() {
  std::vector<std::string> strings;
  for (std::size_t size = 16; size < 128; ++size)
    strings.emplace_back(size, '#');
  return strings;
}

TEST_CASE("ownership: each factory copies the key, the value and the condition's value") {
  std::string key = "key";
  std::string value = "new";
  std::string expected = "old";
  const Precondition view{.kind = Precondition::Kind::value, .value = expected};
  const std::array conditional{Step::put(key, value, view, 1s), Step::read(key, view), Step::erase(key, view)};
  const std::array unconditional{Step::add(key, 1), Step::expire(key, 1s)};
  const Precondition condition = Precondition::equals(expected);
  overwrite(key);
  overwrite(value);
  overwrite(expected);

  CHECK(condition.holds(1, "old"));
  CHECK(conditional.front().value == "new");
  for (const Step& step : conditional) {
    CHECK(step.key == "key");
    CHECK(step.condition == condition);
  }
  for (const Step& step : unconditional)
    CHECK(step.key == "key");
}

TEST_CASE("ownership: a step keeps the edit that it was made from") {
  std::string key = "key";
  Edit edit(Edit::Kind::put_fields, {"name", "Anna"});
  const std::string encoded(edit.on(key).value);
  const Step step = edit.on(key, 1s);
  const Edit other(Edit::Kind::put_fields, {"name", "Bert"});
  edit = other;
  overwrite(key);
  CHECK(step.key == "key");
  CHECK(step.value == encoded);
  CHECK(step.action == Step::Action::edit);
  CHECK(step.ttl == Ttl(1s));
}

TEST_CASE("ownership: steps survive the growth, the reordering and the copying of a vector") {
  constexpr int kSteps = 100;
  std::vector<Step> steps;
  for (int i = 0; i < kSteps; ++i)
    steps.insert(steps.begin(), Step::put(std::format("stock:{}", i), std::to_string(i * 10)));
  std::ranges::reverse(steps);
  const std::vector<Step> copies = steps;
  steps.clear();
  const auto reused = reuse_freed_memory();
  int i = 0;
  for (const Step& step : copies) {
    CHECK(step.key == std::format("stock:{}", i));
    CHECK(step.value == std::to_string(i * 10));
    ++i;
  }
}

TEST_CASE("ownership: a step can be assigned to itself, made from itself, and used after a move") {
  Step step = Step::put(Temporary{"key"}, Temporary{"value"});
  const Step& same = step;
  step = same;
  step = Step::put(step.value, step.key, Precondition::equals(step.key));
  std::optional<Step> target = std::move(step);
  target.reset();
  const auto reused = reuse_freed_memory();
  CHECK(step.key == "value");  // NOLINT(bugprone-use-after-move)
  CHECK(step.value == "key");
  CHECK(step.condition.value == "key");
}

TEST_CASE("ownership: a condition keeps its value when it is copied into and out of a step") {
  Step step{.key = "key"};
  step.condition = Precondition::equals(Temporary{"first"});
  const WriteOptions options{.precondition = Step::erase("key", Precondition::equals(Temporary{"second"})).condition};
  const auto reused = reuse_freed_memory();
  CHECK(step.condition == Precondition{.kind = Precondition::Kind::value, .value = "first"});
  CHECK(options.precondition.value == "second");
  CHECK(options.precondition != step.condition);
}

TEST_CASE("ownership: an assigned view is not copied, and the step keeps its other bytes") {
  const std::string key = "other";
  Step step = Step::put("key", Temporary{"value"});
  step.key = key;
  const Step copy = std::exchange(step, {});
  const auto reused = reuse_freed_memory();
  CHECK(copy.key.data() == key.data());
  CHECK(copy.value == "value");
}

TEST_CASE("ownership: empty texts and zero bytes are kept") {
  const std::string binary("a\0b", 3);
  CHECK(Step::put("", binary).value == binary);
  CHECK(Step::put(binary, "").key == binary);
  CHECK(Step::put({}, {}).key.empty());
  CHECK(Precondition::equals("").holds(1, ""));
  CHECK(SharedString(binary) == binary);
}

TEST_CASE("ownership: copies of a step may end on different threads") {
  std::array<std::string, 4> seen;
  std::vector<std::thread> threads;
  {
    const Step step = Step::put(Temporary{"key"}, Temporary{"value"});
    for (std::string& value : seen)
      threads.emplace_back([step, &value] { value = std::vector(100, step).back().value; });
  }
  for (std::thread& thread : threads)
    thread.join();
  CHECK(std::ranges::count(seen, "value") == 4);
}

TEST_CASE("ownership: the internal factories copy nothing") {
  const std::string text = "text";
  const Step step = borrowed::put(text, text, borrowed::equals(text));
  for (const std::string_view view : {step.key, step.value, step.condition.value})
    CHECK(view.data() == text.data());
}

TEST_CASE("ownership: options of a listing, a query for changes and a member of a plan copy their texts") {
  std::string text = "text";
  const ListOptions options{.prefix = text};
  const ChangeQuery query{.prefix = std::string_view(text), .cursor = text.c_str(), .token = text};
  const ZonedMember member{NodeId{1}, text};
  ListOptions assigned;
  assigned.prefix = text;
  overwrite(text);
  for (const SharedString& kept : {options.prefix, query.prefix, query.cursor, query.token, assigned.prefix})
    CHECK(kept == "text");
  CHECK(member == ZonedMember{NodeId{1}, "text"});
}

TEST_CASE("ownership: a SharedString reads, compares and prints like a view") {
  SharedString text = Temporary{"user:7"};
  text = text.substr(5);
  SharedString other = "8";
  std::swap(text, other);
  CHECK(other < text);
  CHECK(std::string(text) == "8");
  CHECK(std::format("{:>2}", text) == " 8");
  CHECK(fmt::format("{:>2}", text) == " 8");
  text = {};
  CHECK(text.empty());
}

}  // namespace
}  // namespace dht::ownership_test
