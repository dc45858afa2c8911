#include "routes/entries/prefix_deletion.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "access/shown_text.h"
#include "admin/key_locator.h"
#include "base/borrowed_steps.h"
#include "routes/entries/entry_listing.h"
#include "routes/parameter_reader.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

/// Lists a page of keys, erases the keys, and then lists the next page. So its memory does not depend on the table.
/// Each result is handled in a new task of the connection, so that other clients get their turns.
class PrefixDeletion : public std::enable_shared_from_this<PrefixDeletion> {
 public:
  PrefixDeletion(const ClusterAdmin& admin, const http::Request& request, std::string prefix, http::Responder responder)
      : admin_(admin),
        account_(*request.account),
        database_(request.database.value_or(access::Database())),
        prefix_(std::move(prefix)),
        responder_(std::move(responder)) {}

  void start(std::string_view client_name) {
    subject_ = account_.audit().log_request(
        fmt::format("flush of prefix {} in database {}", access::quoted_for_log(prefix_), database_.number()),
        client_name);
    responder_.when_unwanted([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->cancel();
    });
    go_on();
  }

 private:
  /// A further transaction begins only while fewer erases than this are in flight.
  static constexpr std::size_t kEraseWindow = 64;

  /// Returns a handler for the table, which calls `take` and `go_on` on the connection's thread.
  auto in_later_task(auto take) {
    return [self = shared_from_this(), take, sink = responder_.sink()](std::error_code error, auto result) {
      sink->post([self, take, error, result = std::move(result)]() mutable {
        self->note_error(error);
        take(std::move(result));
        self->go_on();
      });
    };
  }

  void go_on() {
    if (account_.is_revoked()) note_error(dht::Errc::access_denied);
    // After a join or leave, the table belongs to a cluster that the client has not meant.
    if (cluster_id() != cluster_) note_error(dht::Errc::no_cluster);
    while (!error_ && !erases_.empty() && erases_in_flight_ < kEraseWindow)
      erase_next_group();
    if (erases_in_flight_ != 0) return;
    if (error_ || (page_ && page_->next == 0)) return finish();
    read_page();
  }

  void read_page() {
    table_.list(page_ ? page_->next : 0, {.prefix = prefix_, .with_values = false, .deadline = admin_.deadline()},
                in_later_task([this](dht::TablePage page) { take_page(std::move(page)); }));
  }

  void take_page(dht::TablePage page) {
    page_ = std::move(page);
    if (page_->entries.empty()) return;
    const KeyLocator locator(admin_, database_);
    for (const dht::ListedEntry& listed : page_->entries) {
      if (database_.has_prefix() || !access::Database::is_reserved(listed.key))
        erases_[locator.group_of(listed.key)].push_back(dht::borrowed::erase(listed.key));
    }
  }

  void erase_next_group() {
    std::vector<dht::TransactionStep>& group = erases_.begin()->second;
    const std::size_t count = std::min(group.size(), dht::kMaxTransactionSteps);
    erases_in_flight_ += count;
    table_.transact(std::span(group).last(count), {admin_.deadline()},
                    in_later_task([this, count](const dht::TransactionResult& result) {
                      erases_in_flight_ -= count;
                      deleted_ += std::ranges::count_if(result.steps, &dht::StepResult::existed);
                    }));
    group.resize(group.size() - count);
    if (group.empty()) erases_.erase(erases_.begin());
  }

  /// An unknown outcome replaces other errors, because the answer must not claim that nothing was deleted.
  void note_error(std::error_code error) noexcept {
    if (!error_ || error == dht::Errc::outcome_unknown) error_ = error;
  }

  std::string cause() const {
    if (error_ == dht::Errc::cancelled) return "the client has disconnected, or the node closes the connection";
    if (error_ == dht::Errc::access_denied) return "the token was revoked";
    if (error_ == dht::Errc::no_cluster) return "this node has no cluster, or has joined or left one";
    if (error_ == dht::Errc::not_applied) return "a partition was not served in time";
    // The rest of the message describes only one operation, as in "; nothing was changed".
    const std::string message = error_.message();
    return message.substr(0, message.find(';'));
  }

  /// Answers at once, because the responder owns the connection, whose pending tasks own this object.
  void cancel() {
    note_error(dht::Errc::cancelled);
    answer();
  }

  void finish() {
    account_.audit().log_result(subject_, error_ ? cause() : "",
                                fmt::format("deleted keys: {}{}", error_ ? "at least " : "", deleted_));
    answer();
  }

  void answer() {
    if (!responder_.sink()) return;
    if (!error_)
      return responder_.send({200, http::ContentType::json, 0, {}, fmt::format("{{\"deleted\":{}}}\n", deleted_)});
    // Any other status than 504 promises that nothing was changed.
    if (deleted_ != 0 || erases_in_flight_ != 0 || error_ == dht::Errc::outcome_unknown) {
      return responder_.fail({504, "outcome_unknown",
                              fmt::format("The deletion is incomplete: {}. Deleted entries: at least {}. Repeat the "
                                          "request to delete the others.",
                                          cause(), deleted_)});
    }
    if (cluster_id() != cluster_)
      return send_failure(responder_, {503, "cluster_changed", "Nothing was deleted: " + cause() + "."});
    send_failure(responder_, account_.is_revoked() ? token_revoked() : describe_table_error(error_, admin_));
  }

  dht::ClusterId cluster_id() const { return admin_.map()->cluster; }

  const ClusterAdmin& admin_;
  access::Account& account_;  ///< is in `database_` already
  dht::Table& table_ = account_.unaudited_table({});
  const access::Database database_;
  const std::string prefix_;
  const dht::ClusterId cluster_ = cluster_id();
  http::Responder responder_;
  std::string subject_;
  std::optional<dht::TablePage> page_;
  std::map<KeyGroup, std::vector<dht::TransactionStep>> erases_;  ///< not begun yet; the keys are in `page_`
  std::size_t erases_in_flight_ = 0;
  std::int64_t deleted_ = 0;
  std::error_code error_;
};

/// Refuses an ambiguous request, which could delete other keys than its sender has meant.
std::string read_prefix_to_delete(ParameterReader& reader, const http::Limits& limits, const http::Request& request) {
  std::string prefix = read_prefix(reader, limits);
  reader.refuse_others();
  if (prefix.empty()) reader.refuse("'prefix' is missing or empty. To empty a database, use Redis' FLUSHDB.");
  if (!request.database.value_or(access::Database()).has_prefix() && access::Database::is_reserved(prefix))
    reader.refuse("'prefix' begins like the stored keys of the databases 1 to 15. Select a database with 'db'.");
  if (request.field(http::Field::if_match) || request.field(http::Field::if_none_match))
    reader.refuse("a prefix has no version. Send neither If-Match nor If-None-Match.");
  return prefix;
}

}  // namespace

void delete_prefix(const ClusterAdmin& admin, const http::Limits& limits, access::AuditLog& audit,
                   bool flush_needs_operate, const http::Request& request, http::Responder responder) {
  const access::Account& account = *request.account;
  const auto forbid = [&](access::RefusalReason reason, const std::string& cause) {
    audit.log_refusal(reason, request.client_name(), "a flush of a prefix");
    responder.fail({403, "forbidden", "Nothing was deleted, because " + cause});
  };
  if (flush_needs_operate && !account.has_role(access::Role::operate)) {
    return forbid(access::RefusalReason::role,
                  "this node runs with --flush-role operate: " + account.explain_refusal(access::Role::operate));
  }
  ParameterReader reader(request.query);
  std::string prefix = read_prefix_to_delete(reader, limits, request);
  if (reader.failure()) return responder.fail(*reader.failure());
  // A listing would narrow a shorter prefix to that of the token, and all entries of the token would be deleted.
  if (!account.may_use(prefix)) {
    return forbid(access::RefusalReason::prefix,
                  fmt::format("the prefix must begin with the token's prefix '{}'.", account.token().prefix));
  }
  std::make_shared<PrefixDeletion>(admin, request, std::move(prefix), std::move(responder))
      ->start(request.client_name());
}

}  // namespace dhtd
