#include "access/account.h"

#include <dht/prefixed_table.h>

#include "access/account_broker.h"
#include "access/all_databases_table.h"
#include "access/audited_table.h"
#include "coordination/wait_lines.h"

namespace dhtd::access {
namespace {

template <typename Result>
dht::OperationId deny(dht::Function<void(std::error_code, Result)>& handler, Result result = {}) {
  handler(dht::Errc::access_denied, std::move(result));
  return 0;
}

}  // namespace

struct Account::InDatabase {
  InDatabase(const Account& outer, Database database)
      : table(outer.inner(), database.prefix()),
        account(table, outer.audit_, outer.token_, outer.reason_, database, outer.is_revoked_) {}

  dht::PrefixedTable table;
  Account account;
};

struct Account::InOwnTable {
  InOwnTable(const Account& outer, dht::Table& table)
      : account(table, outer.audit_, outer.token_, outer.reason_, {}, outer.is_revoked_) {}

  Account account;
};

Account::Account(dht::Table& table, AuditLog& audit, Token token, RefusalReason reason)
    : Account(table, audit, std::move(token), reason, {}, std::make_shared<std::atomic<bool>>(false)) {}

Account::Account(dht::Table& table, AuditLog& audit, Token token, RefusalReason reason, Database database,
                 std::shared_ptr<std::atomic<bool>> is_revoked)
    : TableDecorator(table),
      audit_(audit),
      token_(std::move(token)),
      reason_(reason),
      audited_(audit.prefixes().empty() ? nullptr
                                        : std::make_unique<AuditedTable>(checked_table(), *this, audit, database)),
      is_revoked_(std::move(is_revoked)) {}

Account::~Account() = default;

Account& Account::prefixed(Database database) {
  std::unique_ptr<InDatabase>& made = databases_.at(database.number());
  std::call_once(has_database_.at(database.number()), [&] { made = std::make_unique<InDatabase>(*this, database); });
  return made->account;
}

Account& Account::in_own_table(dht::Table& table) {
  std::call_once(has_own_table_, [&] { own_table_ = std::make_unique<InOwnTable>(*this, table); });
  return own_table_->account;
}

const std::shared_ptr<dht::coordination::WaitLines>& Account::wait_lines() {
  std::call_once(has_wait_lines_,
                 [this] { wait_lines_ = dht::base::TableUser::make<dht::coordination::WaitLines>(table()); });
  return wait_lines_;
}

std::unique_ptr<dht::Table> Account::make_all_databases_table() {
  return std::make_unique<AllDatabasesTable>(*this, inner());
}

void Account::audit_change(std::string_view key, bool is_erased, std::error_code error) const {
  if (audited_) static_cast<const AuditedTable&>(*audited_).log_change(key, is_erased, error);
}

std::string Account::explain_refusal(Role needed) const {
  switch (reason_) {
    case RefusalReason::not_loopback:
      return "this node has no tokens, so it serves only clients on its own machine, over loopback. Start it with "
             "--tokens FILE (dhtd make-token writes the file), or with --insecure if everybody who reaches the port "
             "may do everything.";
    case RefusalReason::tls_required:
      return "this node requires TLS. Connect to the same port with https:// or rediss://.";
    case RefusalReason::no_token:
      return "this node requires a token. Send it as 'Authorization: Bearer TOKEN', or as the password.";
    case RefusalReason::unknown_token:
      return "this node does not know the token, or the token has another name. Ask the operator for a valid token.";
    default:
      return "the token '" + token_.name + "' has the role " + std::string(to_string(token_.role)) +
             ". Use a token with the role " + std::string(to_string(needed)) +
             (needed == Role::observe ? " or the role operate." : ".");
  }
}

std::string Account::client_name(std::string_view address) const {
  std::string name = token_.name.empty() ? "a client" : "token \"" + token_.name + '"';
  return address.empty() ? name : name.append(" at ").append(address);
}

bool Account::authorize(Role needed, std::string_view key) const {
  if (has_role(needed) && may_use(key)) return true;
  audit_.log_refusal(has_role(needed) ? RefusalReason::prefix : reason_, client_name({}),
                     needed == Role::read ? "a read" : "a write");
  return false;
}

dht::OperationId Account::do_get(std::string_view key, const dht::ReadOptions& options, dht::GetHandler handler) {
  return authorize(Role::read, key) ? inner().get(key, options, std::move(handler)) : deny(handler);
}

dht::OperationId Account::do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                                   dht::WriteHandler handler) {
  return authorize(Role::write, request.key) ? inner().write(request, options, std::move(handler)) : deny(handler);
}

dht::OperationId Account::do_transact(std::span<const dht::TransactionStep> steps,
                                      const dht::TransactionOptions& options, dht::TransactionHandler handler) {
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const Role needed = steps[i].may_write() ? Role::write : Role::read;
    if (!authorize(needed, steps[i].key)) return deny(handler, {.failed_step = i});
  }
  return inner().transact(steps, options, std::move(handler));
}

dht::OperationId Account::do_list(dht::TableCursor from, const dht::ListOptions& options,
                                  dht::TablePageHandler handler) {
  dht::ListOptions narrowed = options;
  if (token_.prefix.starts_with(options.prefix)) narrowed.prefix = token_.prefix;
  return authorize(Role::read, narrowed.prefix) ? inner().list(from, narrowed, std::move(handler)) : deny(handler);
}

dht::OperationId Account::do_read_changes(const dht::ChangeQuery& query, dht::ChangePageHandler handler) {
  dht::ChangeQuery narrowed = query;
  if (token_.prefix.starts_with(query.prefix)) narrowed.prefix = token_.prefix;
  return authorize(Role::read, narrowed.prefix) ? inner().read_changes(narrowed, std::move(handler)) : deny(handler);
}

std::shared_ptr<dht::pubsub::Broker> Account::do_broker() {
  return std::make_shared<AccountBroker>(*this, dht::pubsub::broker_of(inner()));
}

}  // namespace dhtd::access
