#include "access/audited_table.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "access/shown_text.h"
#include "base/accounting/flow.h"

namespace dhtd::access {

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

}  // namespace dhtd::access
