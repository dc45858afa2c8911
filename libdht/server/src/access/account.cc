#include "access/account.h"

#include <algorithm>
#include <vector>

#include <dht/prefixed_table.h>

#include "access/account_broker.h"
#include "access/shown_text.h"
#include "base/accounting/flow.h"

namespace dhtd::access {
namespace {

template <typename Result>
dht::OperationId deny(dht::Function<void(std::error_code, Result)>& handler, Result result = {}) {
  handler(dht::Errc::access_denied, std::move(result));
  return 0;
}

/// An account's table in which the prefix of a listing or watch applies to each database. The results have the whole
/// keys of the table. It reads all entries and drops those without the prefix, because a snapshot of one instant needs
/// a single watch.
/// Thread rule: as for dht::Table.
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

/// Logs the writes and deletes of one account below the prefixes of --audit-prefix, with their results.
/// A refused one has only the line of any refusal, so that a client without the right cannot flood the log.
/// Thread rule: as for any dht::Table.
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

std::string AuditedTable::subject_of(std::string_view action, std::string_view key) const {
  // HTTP clients reach the other databases with their prefixes.
  const Database database = database_.has_prefix() ? database_ : Database::of(key);
  if (!database_.has_prefix()) key.remove_prefix(database.prefix_bytes());
  if (std::ranges::none_of(audit_.prefixes(), [key](const std::string& prefix) { return key.starts_with(prefix); }))
    return {};
  std::string what = std::string(action) + " of " + quoted_for_log(key);
  if (database.has_prefix()) what += " in database " + std::to_string(database.number());
  const dht::base::Flow* const flow = dht::base::Flow::current();
  return AuditLog::subject_of(what, account_.client_name(flow != nullptr ? flow->address : ""));
}

void AuditedTable::log_change(std::string_view key, bool is_erased, std::error_code error) const {
  if (const std::string subject = subject_of(is_erased ? "delete" : "write", key); !subject.empty())
    audit_.log_result(subject, error ? error.message() : "");
}

dht::OperationId AuditedTable::do_write(const dht::WriteRequest& request, const dht::WriteOptions& options,
                                        dht::WriteHandler handler) {
  std::string subject = subject_of(request.kind == dht::WriteRequest::Kind::put ? "write" : "delete", request.key);
  if (subject.empty()) return TableDecorator::do_write(request, options, std::move(handler));
  return TableDecorator::do_write(request, options,
                                  [&audit = audit_, subject = std::move(subject), handler = std::move(handler)](
                                      std::error_code error, dht::WriteResult result) mutable {
                                    if (error != dht::Errc::access_denied)
                                      audit.log_result(subject, error ? error.message() : "");
                                    handler(error, result);
                                  });
}

dht::OperationId AuditedTable::do_transact(std::span<const dht::TransactionStep> steps,
                                           const dht::TransactionOptions& options, dht::TransactionHandler handler) {
  std::vector<std::pair<std::size_t, std::string>> subjects;
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (!steps[i].may_write()) continue;
    const bool erases = steps[i].action == dht::TransactionStep::Action::erase;
    if (std::string subject = subject_of(erases ? "delete" : "write", steps[i].key); !subject.empty())
      subjects.emplace_back(i, std::move(subject));
  }
  if (subjects.empty()) return TableDecorator::do_transact(steps, options, std::move(handler));
  return TableDecorator::do_transact(
      steps, options,
      [&audit = audit_, subjects = std::move(subjects), handler = std::move(handler)](
          std::error_code error, dht::TransactionResult result) mutable {
        for (const auto& [step, subject] : subjects) {
          if (error == dht::Errc::access_denied) break;
          audit.log_result(subject, error ? error.message() : result.steps[step].is_done ? "" : "it was skipped");
        }
        handler(error, std::move(result));
      });
}

}  // namespace

struct Account::InDatabase {
  InDatabase(const Account& outer, Database database)
      : table(outer.inner(), database.prefix()),
        account(table, outer.audit_, outer.token_, outer.reason_, database, outer.is_revoked_) {}

  dht::PrefixedTable table;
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
  std::call_once(has_own_table_,
                 [&] { own_table_.reset(new Account(table, audit_, token_, reason_, {}, is_revoked_)); });
  return *own_table_;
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
