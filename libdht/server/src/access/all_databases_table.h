// AllDatabasesTable: an account's table in which the prefix of a listing or watch applies to each database. The results
// have the whole keys of the table. It reads all entries and drops those without the prefix, because a snapshot of one
// instant needs a single watch. The keys of its results can be read by transactions.
//
// Thread rule: as for dht::Table.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <dht/table_decorator.h>

#include "access/account.h"
#include "access/database.h"

namespace dhtd::access {

class AllDatabasesTable final : public dht::TableDecorator {
 public:
  /// `unchecked` is the table below the account. Both must outlive this object.
  AllDatabasesTable(Account& account, dht::Table& unchecked) noexcept
      : TableDecorator(account.table()), account_(account), unchecked_(unchecked) {}

 private:
  /// Other requests go to the account's table, which narrows or refuses them.
  bool may_widen(std::string_view prefix) const noexcept {
    return !prefix.empty() && account_.has_role(Role::read) && account_.may_use(prefix);
  }

  template <typename Item>
  static void keep_prefix(std::vector<Item>& items, std::string_view prefix) {
    std::erase_if(items, [prefix](const Item& item) {
      return !std::string_view(item.key).substr(Database::of(item.key).prefix_bytes()).starts_with(prefix);
    });
  }

  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override {
    const bool only_reads_listed_keys = std::ranges::all_of(steps, [this](const dht::TransactionStep& step) {
      return !step.may_write() && may_widen(step.key.substr(Database::of(step.key).prefix_bytes()));
    });
    return (only_reads_listed_keys ? unchecked_ : inner()).transact(steps, options, std::move(handler));
  }

  dht::OperationId do_list(dht::TableCursor from, const dht::ListOptions& options,
                           dht::TablePageHandler handler) override {
    // A count cannot be filtered.
    if (!may_widen(options.prefix) || options.only_counts) return inner().list(from, options, std::move(handler));
    dht::ListOptions whole = options;
    whole.prefix = {};
    return unchecked_.list(from, whole,
                           [prefix = std::string(options.prefix), handler = std::move(handler)](
                               std::error_code error, dht::TablePage page) mutable {
                             keep_prefix(page.entries, prefix);
                             handler(error, std::move(page));
                           });
  }

  dht::OperationId do_read_changes(const dht::ChangeQuery& query, dht::ChangePageHandler handler) override {
    if (!may_widen(query.prefix)) return inner().read_changes(query, std::move(handler));
    dht::ChangeQuery whole = query;
    whole.prefix = {};
    return unchecked_.read_changes(whole, [prefix = std::string(query.prefix), handler = std::move(handler)](
                                              std::error_code error, dht::ChangePage page) mutable {
      keep_prefix(page.events, prefix);
      handler(error, std::move(page));
    });
  }

  const Account& account_;
  dht::Table& unchecked_;
};

}  // namespace dhtd::access
