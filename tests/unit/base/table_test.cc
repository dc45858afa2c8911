#include <array>
#include <chrono>
#include <optional>
#include <span>
#include <sstream>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/error.h>
#include <dht/table.h>

namespace {

using namespace dht;
using namespace std::chrono_literals;

/// Answers each operation from another thread, with the result that the test has set.
class AnsweringTable final : public Table {
 public:
  ~AnsweringTable() override {
    for (std::thread& thread : threads_)
      thread.join();
  }

  std::error_code error;
  std::optional<Entry> entry;
  WriteResult written;
  TransactionResult transacted;
  std::vector<TablePage> pages;  ///< the answers to listings, the last one first
  std::vector<std::string> asked;

 private:
  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override {
    asked.push_back("get " + std::string(key) + " in " + std::to_string(options.deadline.count()) +
                    (options.changed_from ? " unless version " + std::to_string(*options.changed_from) : ""));
    answer([this, handler = std::move(handler)]() mutable { handler(error, entry); });
    return 1;
  }
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override {
    const bool is_put = request.kind == WriteRequest::Kind::put;
    const bool is_conditional = options.precondition != Precondition{};
    asked.push_back((is_put ? "put " + std::string(request.value) + " as " : "erase ") + std::string(request.key) +
                    (is_conditional ? " where version " + std::to_string(options.precondition.version) : "") +
                    (options.ttl != Ttl() ? " for " + std::to_string(options.ttl.time().count()) : ""));
    answer([this, handler = std::move(handler)]() mutable { handler(error, written); });
    return 1;
  }
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions&,
                          TransactionHandler handler) override {
    asked.push_back("transact " + std::to_string(steps.size()) + " from " + std::string(steps.front().key));
    answer([this, handler = std::move(handler)]() mutable { handler(error, transacted); });
    return 1;
  }
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override {
    asked.push_back("list " + std::string(options.prefix) + " from " + std::to_string(from));
    TablePage page = std::move(pages.back());
    pages.pop_back();
    answer([this, page = std::move(page), handler = std::move(handler)]() mutable { handler(error, std::move(page)); });
    return 1;
  }
  void do_cancel(OperationId) override {}

  template <typename Answer>
  void answer(Answer answer) {
    threads_.emplace_back(std::move(answer));
  }

  std::vector<std::thread> threads_;
};

TEST_CASE("blocking calls wait for the answer of another thread and return it") {
  AnsweringTable table;
  table.entry = Entry{Value(std::string_view("v")), 5};
  table.written = {6, true};
  CHECK(table.get("k") == table.entry);
  CHECK(table.put("k", "w") == table.written);
  CHECK(table.erase("k") == table.written);
  CHECK(table.asked == std::vector<std::string>{"get k in 5000", "put w as k", "erase k"});
}

TEST_CASE("common calls need few words") {
  AnsweringTable table;
  table.entry = Entry{Value(std::string_view("x")), 5};
  const auto entry = table.get("k", {});
  CHECK(entry->value == "x");
  CHECK(entry->value != std::string("y"));
  std::string text = entry->value;
  text += table.get("k")->value;
  CHECK(text == "xx");
  std::ostringstream out;
  out << entry->value;
  CHECK(out.str() == "x");
  table.put("k", "v", {.ttl = 30s});
  table.transacted.steps = {{.is_done = true, .existed = true, .version = 1, .ttl = {}, .value = entry->value}};
  CHECK(table.transact({TransactionStep::put("k", "v"), TransactionStep::read("k")}).steps[0].value == "x");
  CHECK(table.expire("k", 1min));
  CHECK(table.asked == std::vector<std::string>{"get k in 5000", "get k in 5000", "put v as k for 30000",
                                                "transact 2 from k", "transact 1 from k"});
}

TEST_CASE("wait_for_change tells a change from a time that is over") {
  AnsweringTable table;
  const ChangeResult erased = table.wait_for_change("k", 5, 70ms);
  CHECK(erased);
  CHECK_FALSE(erased.entry);
  table.error = Errc::unchanged;
  CHECK_FALSE(table.wait_for_change("k", 0, 70ms));
  table.error = Errc::not_applied;
  CHECK_THROWS_AS(table.wait_for_change("k", 0, 70ms), std::system_error);
  CHECK(table.asked.front() == "get k in 70 unless version 5");
}

TEST_CASE("multi_get gives one result for each key, or the error of one of them") {
  AnsweringTable table;
  const Entry entry{Value(std::string_view("v")), 5, 7s};
  const StepResult found{.is_done = true, .existed = true, .version = 5, .ttl = 7s, .value = entry.value};
  table.transacted.steps = {found, {.is_done = true}, found};
  CHECK(table.multi_get({"a", "b", "a"}) == std::vector<std::optional<Entry>>{entry, std::nullopt, entry});
  CHECK(table.asked == std::vector<std::string>{"transact 3 from a"});
  CHECK(table.multi_get(std::span<const std::string_view>()).empty());
  const std::array<std::string_view, 2> keys{"a", "b"};
  table.error = Errc::overloaded;
  std::error_code error;
  CHECK(table.multi_get(keys, {}, error).empty());
  CHECK(error == Errc::overloaded);
}

TEST_CASE("increment returns the sum, or throws") {
  AnsweringTable table;
  table.transacted.steps.emplace_back().value = Value(std::string_view("-7"));
  CHECK(table.increment("k", 3) == -7);
  table.error = Errc::not_an_integer;
  table.transacted = {.steps = {}, .failed_step = 0};
  CHECK_THROWS_AS(table.increment("k"), std::system_error);
}

TEST_CASE("a loop over entries() reads page after page, also after an empty one") {
  AnsweringTable table;
  const auto item = [](std::string key) { return ListedEntry{std::move(key), Entry{Value(std::string_view("v")), 5}}; };
  table.pages = {{{item("c")}, 0}, {{}, 9}, {{item("a"), item("b")}, 4}, {{}, 2}};
  std::string keys;
  for (const auto& [key, entry] : table.entries("user:"))
    keys += key + std::string(entry.value);
  CHECK(keys == "avbvcv");
  CHECK(table.asked ==
        std::vector<std::string>{"list user: from 0", "list user: from 2", "list user: from 4", "list user: from 9"});
  table.pages.resize(1);
  CHECK(table.entries().begin() == std::default_sentinel);
  table.pages.resize(1);
  table.error = Errc::not_applied;
  CHECK_THROWS_AS(table.entries().begin(), std::system_error);
}

TEST_CASE("options reach the implementation") {
  AnsweringTable table;
  table.get("k", ReadOptions{.deadline = std::chrono::milliseconds{70}});
  table.put("k", "v", WriteOptions{.precondition = Precondition::matches(3)});
  table.erase("k", WriteOptions{.precondition = Precondition::matches(4)});
  CHECK(table.asked ==
        std::vector<std::string>{"get k in 70", "put v as k where version 3", "erase k where version 4"});
}

TEST_CASE("an error is thrown or stored in the caller's error_code, which a success clears") {
  AnsweringTable table;
  table.error = Errc::not_applied;
  CHECK_THROWS_AS(table.get("k"), std::system_error);
  CHECK_THROWS_AS(table.put("k", "v"), std::system_error);
  CHECK_THROWS_AS(table.erase("k"), std::system_error);
  std::error_code error;
  table.get("k", error);
  CHECK(error == Errc::not_applied);
  table.error.clear();
  table.put("k", "v", error);
  CHECK_FALSE(error);
}

TEST_CASE("compare_and_set asks for an absent key where the expected version is zero, else for that version") {
  AnsweringTable table;
  table.written.version = 10;
  CHECK(table.compare_and_set("k", 0, "v") == 10);
  CHECK(table.compare_and_set("k", 9, "v", 10s) == 10);
  CHECK(table.asked == std::vector<std::string>{"put v as k where version 0", "put v as k where version 9 for 10000"});
  table.error = Errc::precondition_failed;
  CHECK(table.compare_and_set("k", 9, "v") == 0);
  table.error = Errc::outcome_unknown;
  CHECK_THROWS_AS(table.compare_and_set("k", 9, "v"), std::system_error);
}

TEST_CASE("try_transact returns nothing if a condition does not hold, and throws every other error") {
  AnsweringTable table;
  table.transacted.steps = {{.is_done = true, .version = 5}};
  const auto erase = TransactionStep::erase("k");
  CHECK(table.try_transact({erase}) == table.transacted);
  table.error = Errc::precondition_failed;
  CHECK(table.try_transact({erase}) == std::nullopt);
  table.error = Errc::outcome_unknown;
  CHECK_THROWS_AS(table.try_transact({erase}), std::system_error);
}

}  // namespace
