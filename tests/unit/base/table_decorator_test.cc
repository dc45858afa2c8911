// TableDecorator: each virtual function of Table reaches the inner table.
#include <array>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <dht/collections.h>
#include <dht/table_decorator.h>

namespace dht::table_decorator_test {
namespace {

using Calls = std::vector<std::string>;

/// Records each call, and answers it at once.
class RecordingTable final : public Table {
 public:
  mutable Calls calls;
  bool is_own_thread = false;

 private:
  template <typename Handler>
  OperationId answer(std::string call, Handler& handler) {
    calls.push_back(std::move(call));
    handler(Errc::overloaded, {});
    return calls.size();
  }
  OperationId do_get(std::string_view key, const ReadOptions& /*options*/, GetHandler handler) override {
    return answer("get " + std::string(key), handler);
  }
  OperationId do_write(const WriteRequest& request, const WriteOptions& /*options*/, WriteHandler handler) override {
    return answer("write " + std::string(request.key), handler);
  }
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& /*options*/,
                          TransactionHandler handler) override {
    return answer("transact " + std::string(steps.front().key), handler);
  }
  OperationId do_list(TableCursor from, const ListOptions& /*options*/, TablePageHandler handler) override {
    return answer("list " + std::to_string(from), handler);
  }
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override {
    return answer("changes " + std::string(query.prefix), handler);
  }
  std::shared_ptr<pubsub::Broker> do_broker() override {
    calls.emplace_back("broker");
    return nullptr;
  }
  Scheduler* do_time_source() override {
    calls.emplace_back("time_source");
    return nullptr;
  }
  void do_cancel(OperationId operation) override { calls.push_back("cancel " + std::to_string(operation)); }
  void do_expect(std::span<const std::string_view> keys) override {
    calls.push_back("expect " + std::string(keys.front()));
  }
  std::string do_explain(std::error_code /*error*/) const override { return "the cause"; }
  bool do_is_private_copy() const override { return true; }
  void do_wait(WaitableEvent& /*completion*/) override { calls.emplace_back("wait"); }
  bool runs_on_this_thread() const noexcept override { return is_own_thread; }
};

constexpr std::array<std::string_view, 1> kKeys{"k"};

TEST_CASE("a decorator forwards each operation, its id and its answer") {
  RecordingTable inner;
  TableDecorator table(inner);
  int answers = 0;
  const auto count = [&](std::error_code error, const auto& /*result*/) {
    answers += error == Errc::overloaded ? 1 : 0;
  };
  const std::array steps{TransactionStep::erase("c")};
  CHECK(table.get("a", count) == 1);
  CHECK(table.put("b", "v", count) == 2);
  CHECK(table.transact(steps, {}, count) == 3);
  CHECK(table.list(7, {}, count) == 4);
  CHECK(table.read_changes({.prefix = "d"}, count) == 5);
  CHECK(answers == 5);
  CHECK(inner.calls == Calls{"get a", "write b", "transact c", "list 7", "changes d"});
}

TEST_CASE("a decorator forwards the functions without a handler") {
  RecordingTable inner;
  TableDecorator table(inner);
  table.cancel(3);
  table.expect(kKeys);
  table.broker();
  table.time_source();
  CHECK(inner.calls == Calls{"cancel 3", "expect k", "broker", "time_source"});
  CHECK(table.explain(Errc::stopped) == "the cause");
  CHECK(table.is_private_copy());
}

TEST_CASE("a blocking call of a decorator waits as the inner table does, and not on its thread") {
  RecordingTable inner;
  TableDecorator table(inner);
  std::error_code error;
  table.get("a", error);
  CHECK(inner.calls == Calls{"get a", "wait"});
  inner.is_own_thread = true;
  table.get("a", error);
  CHECK(error == Errc::would_deadlock);
}

TEST_CASE("a decorator cannot be copied by mistake, and can tell the steps that write") {
  struct Own final : TableDecorator {
    using TableDecorator::TableDecorator;
  };
  static_assert(!std::is_constructible_v<Own, Own&>);
  CHECK_FALSE(TransactionStep::read("k").may_write());
  CHECK_FALSE(Edit(Edit::Kind::find_fields, {"f"}).on("k").may_write());
  CHECK(Edit(Edit::Kind::put_fields, {"f", "v"}).on("k").may_write());
  CHECK(TransactionStep::erase("k").may_write());
}

}  // namespace
}  // namespace dht::table_decorator_test
