#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <dht/prefixed_table.h>
#include <dht/redis_database.h>

#include "pubsub/prefixed_broker.h"

namespace dht {
namespace {

/// Also drops the item whose key is only the prefix, because no key is empty.
template <typename Item>
void remove_prefixes(std::vector<Item>& items, std::size_t prefix_bytes) {
  for (Item& item : items)
    item.key.erase(0, prefix_bytes);
  std::erase_if(items, [](const Item& item) { return item.key.empty(); });
}

}  // namespace

/// An empty key stays empty, so that the inner table refuses it.
std::string PrefixedTable::full_key(std::string_view key) const {
  return key.empty() ? std::string() : std::string(prefix_).append(key);
}

OperationId PrefixedTable::do_get(std::string_view key, const ReadOptions& options, GetHandler handler) {
  return inner().get(full_key(key), options, std::move(handler));
}

OperationId PrefixedTable::do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) {
  const std::string key = full_key(request.key);
  return inner().write({request.kind, key, request.value}, options, std::move(handler));
}

OperationId PrefixedTable::do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                                       TransactionHandler handler) {
  std::vector<TransactionStep> full_steps(steps.begin(), steps.end());
  std::vector<std::string> keys;
  keys.reserve(steps.size());  // the strings must not move, because the steps have views of them
  for (TransactionStep& step : full_steps)
    step.key = keys.emplace_back(full_key(step.key));
  return inner().transact(full_steps, options, std::move(handler));
}

OperationId PrefixedTable::do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) {
  ListOptions full_options = options;
  full_options.prefix = std::string(prefix_).append(options.prefix);
  return inner().list(
      from, full_options,
      [bytes = prefix_.size(), handler = std::move(handler)](std::error_code error, TablePage page) mutable {
        remove_prefixes(page.entries, bytes);
        handler(error, std::move(page));
      });
}

OperationId PrefixedTable::do_read_changes(const ChangeQuery& query, ChangePageHandler handler) {
  ChangeQuery full_query = query;
  full_query.prefix = std::string(prefix_).append(query.prefix);
  return inner().read_changes(full_query, [bytes = prefix_.size(), handler = std::move(handler)](
                                              std::error_code error, ChangePage page) mutable {
    remove_prefixes(page.events, bytes);
    handler(error, std::move(page));
  });
}

std::shared_ptr<pubsub::Broker> PrefixedTable::do_broker() {
  std::shared_ptr<pubsub::Broker> broker = inner().broker();
  // A key needs one more byte to be in a database.
  std::string own = prefix_.substr(RedisDatabase::of(prefix_ + '-').prefix_bytes());
  if (!broker || own.empty()) return broker;
  return std::make_shared<pubsub::PrefixedBroker>(std::move(broker), std::move(own));
}

}  // namespace dht
