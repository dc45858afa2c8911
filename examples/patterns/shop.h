// sell: takes one item from the stock, at most once for each order, however often the call is repeated.
//
//   const bool is_sold = sell(table, "order-7", "tea");
//
// "stock:ITEM" counts the items. The id of the order is an idempotency key: "order:ID" has the result for a day.
//
// Errors of the table are thrown, as std::system_error. After any of them, call again with the same order.
//
// Thread rule: as for dht::Table.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

#include <dht/transact.h>
#include <dht/typed_table.h>

/// Returns false if the item is sold out.
inline bool sell(dht::Table& table, std::string_view order, std::string_view item) {
  const dht::TypedTable<int> stock{table, "stock:"};
  const dht::TypedTable<bool> results{table, "order:"};
  return dht::transact(table, [&](dht::Transaction& t) {
    if (const std::optional<bool> earlier = results.get(t, order)) return *earlier;
    const int left = stock.get(t, item).value_or(0);
    const bool is_sold = left > 0;
    if (is_sold) stock.put(t, item, left - 1);
    results.put(t, order, is_sold, std::chrono::hours(24));
    return is_sold;
  });
}
