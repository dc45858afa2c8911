// Shipping: an order and its job are written in one transaction, and a worker books each parcel exactly once.
//
//   shipping.order("order-7", "tea");   // in the web server
//   shipping.work(stop);                // in each worker, on a thread of its own
//
// "order:ID" has the item, "parcels:ITEM" counts its parcels, and the queue "shipping" has the ids of the open orders.
//
// Errors of the table are thrown, as std::system_error. After any of them, call again with the same order.
//
// Thread rule: as for dht::Table.
#pragma once

#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include <dht/queue.h>
#include <dht/transact.h>
#include <dht/typed_table.h>

class Shipping {
 public:
  explicit Shipping(dht::Table& table)
      : orders_(table, "order:"), parcels_(table, "parcels:"), jobs_(table, "shipping") {}

  /// There is no order without its job, and a repeated call adds no second job.
  void order(const std::string& id, const std::string& item) const {
    dht::transact(jobs_.table(), [&](dht::Transaction& t) {
      if (orders_.get(t, id)) return;
      orders_.put(t, id, item);
      jobs_.push(t, id);
    });
  }

  /// Returns after the stop. The transaction also acknowledges the job, so a parcel counts once, whoever crashes.
  void work(std::stop_token stop) const {
    const auto ship = [this](dht::Transaction& t, const dht::Job<std::string>& job) {
      const std::string item = orders_.get(t, job.body).value();
      parcels_.put(t, item, parcels_.get(t, item).value_or(0) + 1);
    };
    jobs_.work(ship, {.stop = std::move(stop)});
  }

  int parcels_of(std::string_view item) const { return parcels_.get(item).value_or(0); }

 private:
  dht::TypedTable<std::string> orders_;
  dht::TypedTable<int> parcels_;
  dht::Queue<std::string> jobs_;
};
