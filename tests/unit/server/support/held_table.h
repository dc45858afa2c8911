// HeldTable: a Table whose operations wait until the test completes them, in any order.
//
// Thread rule: one thread.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <dht/table.h>

namespace dhtd::testing {

class HeldTable final : public dht::Table {
 public:
  struct HeldGet {
    std::string key;
    dht::GetHandler handler;
  };
  struct HeldWrite {
    dht::WriteRequest::Kind kind;
    std::string key;
    std::string value;
    dht::Precondition precondition;
    dht::WriteHandler handler;
  };

  /// Completes one get.
  void answer(std::size_t index, std::string_view value, dht::Version version = 7) {
    auto handler = std::move(gets.at(index).handler);
    handler({}, dht::Entry{dht::Value(value), version});
  }

  /// Completes the newest listing with a page of one key.
  void answer_page(const std::string& key, bool is_last = false) {
    std::exchange(lists.back(), nullptr)({}, {.entries = {{key}}, .next = is_last ? 0 : lists.size()});
  }
  void fail_page() { std::exchange(lists.back(), nullptr)(dht::Errc::stopped, {}); }

  std::vector<HeldGet> gets;
  std::vector<HeldWrite> writes;
  std::vector<dht::TransactionHandler> transactions;
  std::vector<dht::TablePageHandler> lists;
  std::function<void()> on_call = [] {};  ///< called at the beginning of each operation

 private:
  dht::OperationId do_get(std::string_view key, const dht::ReadOptions&, dht::GetHandler handler) override {
    on_call();
    gets.push_back({std::string(key), std::move(handler)});
    return gets.size();
  }
  dht::OperationId do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                            dht::WriteHandler handler) override {
    on_call();
    writes.push_back(
        {request.kind, std::string(request.key), std::string(request.value), options.precondition, std::move(handler)});
    return gets.size() + writes.size();
  }
  dht::OperationId do_transact(std::span<const dht::TransactionStep>, const dht::TransactionOptions&,
                               dht::TransactionHandler handler) override {
    on_call();
    transactions.push_back(std::move(handler));
    return transactions.size();
  }
  dht::OperationId do_list(dht::TableCursor, const dht::ListOptions&, dht::TablePageHandler handler) override {
    on_call();
    lists.push_back(std::move(handler));
    return lists.size();
  }
  void do_cancel(dht::OperationId) override {}
};

}  // namespace dhtd::testing
