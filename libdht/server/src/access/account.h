// Account: what a client may do, and the table as this client may use it. Routes and commands get their table only from
// here, so none of them can forget to check the role or the prefix. Only Lua scripts check the prefix by themselves.
//
// Routes and commands also declare a role, so that a request is refused before its body is read, and a command on
// several slots is refused as a whole. No role travels to another node: the client's node checks the role, and sends
// only the prefix.
//
// Thread rule: may be used from any thread; the table is used as any dht::Table.
#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <mutex>
#include <span>
#include <string>
#include <string_view>

#include <dht/table_decorator.h>

#include "access/audit_log.h"
#include "access/database.h"
#include "access/token.h"

namespace dht::coordination {
class WaitLines;
}

namespace dhtd::access {

class Account final : private dht::TableDecorator {
 public:
  /// `table` and `audit` must outlive this object. For `reason` see `refusal_reason`.
  Account(dht::Table& table, AuditLog& audit, Token token, RefusalReason reason = RefusalReason::role);
  ~Account() override;

  const Token& token() const noexcept { return token_; }
  bool is_authenticated() const noexcept { return token_.role != Role::nobody; }
  bool has_role(Role role) const noexcept { return role_includes(token_.role, role); }
  bool may_use(std::string_view key) const noexcept { return key.starts_with(token_.prefix); }
  /// True while the token is removed, or has other rights. An answer that does not end by itself must check this.
  bool is_revoked() const noexcept { return *is_revoked_; }
  void set_revoked(bool is_revoked) noexcept { *is_revoked_ = is_revoked; }
  std::shared_ptr<const std::atomic<bool>> revocation() const noexcept { return is_revoked_; }
  /// Returns false, and logs the refusal, if the token lacks the role or may not use `key`.
  bool authorize(Role needed, std::string_view key) const;

  /// An operation that is not allowed fails with Errc::access_denied. A listing or watch has only the allowed keys.
  dht::Table& table() noexcept { return *table_; }
  /// The same for the keys of a database. The token's prefix applies to the keys without that of the database.
  dht::Table& table(Database database) { return in(database).table(); }
  /// This account as one whose `table()` is that database.
  Account& in(Database database) { return database.has_prefix() ? prefixed(database) : *this; }
  /// This account as one whose `table()` is that of a node that has left. `table` must be the same in each call.
  Account& in_own_table(dht::Table& table);
  /// Returns an AllDatabasesTable, which must not outlive this object.
  std::unique_ptr<dht::Table> make_all_databases_table();
  /// Like `table`, but --audit-prefix does not apply. For a flush, which has audit lines of its own.
  dht::Table& unaudited_table(Database database) { return in(database).checked_table(); }
  /// The clients of this account that wait for keys of `table()`.
  const std::shared_ptr<dht::coordination::WaitLines>& wait_lines();
  /// Never null. Unlike that of `table()`, it always ends its subscriptions when the token is revoked.
  using dht::Table::broker;

  const AuditLog& audit() const noexcept { return audit_; }
  /// Applies --audit-prefix to a change that a script has made, perhaps on another node.
  void audit_change(std::string_view key, bool is_erased, std::error_code error) const;
  /// Why a request is refused if `has_role` is false.
  RefusalReason refusal_reason() const noexcept { return reason_; }
  /// Tells the client why the request is refused and what to do. The text begins in lower case.
  std::string explain_refusal(Role needed) const;
  /// Names a client of this account for the log. `address` may be empty.
  std::string client_name(std::string_view address) const;

 private:
  Account(dht::Table& table, AuditLog& audit, Token token, RefusalReason reason, Database database,
          std::shared_ptr<std::atomic<bool>> is_revoked);

  dht::OperationId do_get(std::string_view key, const dht::ReadOptions& options, dht::GetHandler handler) override;
  dht::OperationId do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                            dht::WriteHandler handler) override;
  dht::OperationId do_transact(std::span<const dht::TransactionStep> steps, const dht::TransactionOptions& options,
                               dht::TransactionHandler handler) override;
  dht::OperationId do_list(dht::TableCursor from, const dht::ListOptions& options,
                           dht::TablePageHandler handler) override;
  dht::OperationId do_read_changes(const dht::ChangeQuery& query, dht::ChangePageHandler handler) override;
  std::shared_ptr<dht::pubsub::Broker> do_broker() override;
  /// Empty, because the cause describes the cluster, which the token may have no right to see.
  std::string do_explain(std::error_code /*error*/) const override { return {}; }

  dht::Table& checked_table() noexcept { return has_role(Role::write) && token_.prefix.empty() ? inner() : *this; }
  Account& prefixed(Database database);

  struct InDatabase;
  struct InOwnTable;

  AuditLog& audit_;
  const Token token_;
  const RefusalReason reason_;
  const std::unique_ptr<dht::Table> audited_;  ///< null without --audit-prefix
  dht::Table* const table_ = audited_ ? audited_.get() : &checked_table();
  const std::shared_ptr<std::atomic<bool>> is_revoked_;
  std::array<std::once_flag, Database::kCount> has_database_;
  std::array<std::unique_ptr<InDatabase>, Database::kCount> databases_;
  std::once_flag has_own_table_;
  std::unique_ptr<InOwnTable> own_table_;
  std::once_flag has_wait_lines_;
  std::shared_ptr<dht::coordination::WaitLines> wait_lines_;
};

}  // namespace dhtd::access
