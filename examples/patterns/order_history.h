// OrderHistory: the orders of one customer, with an index by time. Keys have no order, but a sorted set has one.
//
//   const OrderHistory history{table, "anna"};
//   history.add("41", now_ms, "2 kg of tea");
//   for (const Order& order : history.newest(20)) show(order);
//
// The record "{CUSTOMER}order:ID" has the details. The sorted set "{CUSTOMER}orders" has the ids, with the times as
// their scores. Each change of the two is one transaction. A read costs the orders that it returns, however many the
// customer has.
//
// Errors of the table are thrown, as std::system_error. After any of them, `add` is safe to repeat.
//
// Thread rule: as for dht::Table.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/collections.h>
#include <dht/table.h>
#include <dht/transact.h>

struct Order {
  std::string id{};
  std::int64_t time_ms = 0;  ///< since 1970. A score is exact for integers of up to 53 bits
  std::string details{};

  bool operator==(const Order&) const = default;
};

class OrderHistory {
 public:
  OrderHistory(dht::Table& table, const std::string& customer)
      : table_(table), tag_("{" + customer + "}"), index_(table, tag_ + "orders") {}

  void add(std::string_view id, std::int64_t time_ms, std::string_view details) const {
    table_.transact({dht::TransactionStep::put(record_key(id), details),
                     dht::Edit::put_score(id, static_cast<double>(time_ms)).on(index_.key())});
  }

  std::size_t size() const { return index_.size(); }

  std::vector<Order> newest(std::size_t count) const { return with_details(index_.highest(count)); }

  /// The orders between both times, newest first. The first page is 0.
  std::vector<Order> page_between(double from_ms, double to_ms, std::size_t page) const {
    const dht::RangeOptions part{.is_reversed = true, .offset = page * kPageOrders, .limit = kPageOrders};
    return with_details(index_.range_by_score(from_ms, to_ms, part));
  }

  /// Returns the number of erased orders.
  std::size_t erase_oldest(std::size_t count) const {
    return dht::transact(table_, [&](dht::Transaction& t) {
      const std::vector<dht::ScoredMember> oldest = index_.in(t).pop_lowest(count);
      for (const auto& [id, time_ms] : oldest)
        t.erase(record_key(id));
      return oldest.size();
    });
  }

  static constexpr std::size_t kPageOrders = 20;

 private:
  /// Leaves out an order that was erased after the read of the index.
  std::vector<Order> with_details(const std::vector<dht::ScoredMember>& ids) const {
    std::vector<std::string> keys;
    keys.reserve(ids.size());
    for (const auto& [id, time_ms] : ids)
      keys.push_back(record_key(id));
    const std::vector<std::optional<dht::Entry>> records = table_.multi_get(keys);
    std::vector<Order> orders;
    for (std::size_t i = 0; i < ids.size(); ++i) {
      if (const auto& record = records[i])
        orders.push_back({ids[i].first, static_cast<std::int64_t>(ids[i].second), record->value});
    }
    return orders;
  }

  std::string record_key(std::string_view id) const { return tag_ + "order:" + std::string(id); }

  dht::Table& table_;
  std::string tag_;
  dht::SortedSet index_;
};
