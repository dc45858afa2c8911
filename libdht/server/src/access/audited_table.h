// AuditedTable: logs the writes and deletes of one account below the prefixes of --audit-prefix, with their results.
// A refused one has only the line of any refusal, so that a client without the right cannot flood the log.
//
// Thread rule: as for any dht::Table.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include <dht/table_decorator.h>

#include "access/account.h"

namespace dhtd::access {

class AuditedTable final : public dht::TableDecorator {
 public:
  /// `table` has the keys of `database`. All arguments must outlive this object.
  AuditedTable(dht::Table& table, const Account& account, const AuditLog& audit, Database database) noexcept
      : TableDecorator(table), account_(account), audit_(audit), database_(database) {}

  /// For a change that has not passed through this table.
  void log_change(std::string_view key, bool is_erased, std::error_code error) const;

 private:
  dht::OperationId do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                            dht::WriteHandler handler) override;
  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override;
  /// Empty if the key is not audited.
  std::string subject_of(std::string_view action, std::string_view key) const;

  const Account& account_;
  const AuditLog& audit_;
  const Database database_;
};

}  // namespace dhtd::access
