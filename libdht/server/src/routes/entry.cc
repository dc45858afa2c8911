#include "routes/entry.h"

#include <limits>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include <dht/partitioner.h>

#include "http/target.h"
#include "routes/etag.h"
#include "routes/parameter_reader.h"
#include "routes/seconds.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

using http::ContentType;
using http::Field;
using http::Method;
using http::Responder;

constexpr std::string_view kStrictPrefix = "/kv/";
constexpr std::chrono::milliseconds kLongestWait = std::chrono::hours(1);

struct EntryParameters {
  dht::Ttl ttl{};
  std::optional<std::int64_t> add{};
  std::optional<std::chrono::milliseconds> wait{};
};

/// Sets `parameters`, or returns a failure.
std::optional<http::HttpFailure> read_parameters(const http::Request& request, bool is_strict,
                                                 EntryParameters& parameters) {
  using Integer = std::numeric_limits<std::int64_t>;
  ParameterReader reader(request.query);
  if (http::is_read(request.method)) parameters.wait = reader.seconds("wait", kLongestWait);
  if (request.method == Method::put || request.method == Method::post) {
    const auto ttl = reader.seconds("ttl", dht::Ttl::kLongest);
    const bool keeps_ttl = reader.flag("keep-ttl");
    if (ttl && keeps_ttl) reader.refuse("'ttl' and 'keep-ttl' exclude each other.");
    if (ttl) parameters.ttl = *ttl;
    if (keeps_ttl) parameters.ttl = dht::Ttl::keep();
  }
  if (request.method == Method::post) parameters.add = reader.integer("add", Integer::min(), Integer::max());
  if (is_strict) reader.refuse_others();
  return reader.failure();
}

}  // namespace

void EntryHandler::handle(const http::Request& request, Responder responder) {
  std::string space;
  const auto key = http::percent_decode(key_in(request.path), space);
  if (!key) return responder.fail({400, "bad_request", "A % in the key is not followed by two hexadecimal digits."});
  if (key->empty()) return responder.fail({400, "bad_request", "The key is empty."});
  if (key->size() > limits_.max_key_bytes) {
    return responder.fail({414, "key_too_long",
                           fmt::format("The key is over the limit of {} bytes (option "
                                       "--max-key-bytes).",
                                       limits_.max_key_bytes)});
  }
  // The account's table would refuse the key, too, but cannot log the client's address.
  if (!request.account->may_use(*key)) {
    audit_.log_refusal(access::RefusalReason::prefix, request.client_name(), request.path.substr(0, kPrefixBytes));
    return responder.fail(describe_table_error(dht::Errc::access_denied, admin_));
  }
  if (has_empty_condition(request)) {
    return responder.fail({400, "bad_request", "If-Match or If-None-Match is empty. Both take * or entity tags."});
  }
  const AnswerContext context{dht::hash_slot(*key), request.path.starts_with(kStrictPrefix)};
  EntryParameters parameters;
  if (!request.query.empty()) {
    const auto failure = read_parameters(request, context.is_strict, parameters);
    if (failure) return responder.fail(*failure);
  }
  if (http::is_read(request.method)) {
    if (parameters.wait) return wait(*key, *parameters.wait, request, context, std::move(responder));
    return get(*key, request, context, std::move(responder));
  }
  const auto condition = write_precondition(request);
  if (const auto* failure = std::get_if<http::HttpFailure>(&condition)) return responder.fail(*failure);
  const auto& precondition = std::get<dht::Precondition>(condition);
  if (parameters.add) {
    dht::TransactionStep step = dht::TransactionStep::add(*key, *parameters.add, parameters.ttl);
    step.condition = precondition;
    return add(request.account->table(), step, context, std::move(responder));
  }
  const bool is_erase = request.method == Method::del;
  const auto kind = is_erase ? dht::WriteRequest::Kind::erase : dht::WriteRequest::Kind::put;
  write(request.account->table(), {kind, *key, is_erase ? std::string_view() : request.body},
        {.precondition = precondition, .ttl = parameters.ttl}, context, std::move(responder));
}

void EntryHandler::get(std::string_view key, const http::Request& request, AnswerContext context, Responder responder) {
  dht::Table& table = request.account->table();
  const auto if_none_match = request.field(Field::if_none_match);
  if (!if_none_match) {
    table.get(key, [this, context, responder = std::move(responder)](std::error_code error,
                                                                     std::optional<dht::Entry> entry) mutable {
      send_entry(responder, error, entry, context);
    });
    return;
  }
  table.get(key, [this, context, responder = std::move(responder), known = std::string(*if_none_match)](
                     std::error_code error, std::optional<dht::Entry> entry) mutable {
    if (!error && entry && is_known_to_reader(known, entry->version)) {
      return responder.send({304, ContentType::none, entry->version, {}, {}});
    }
    send_entry(responder, error, entry, context);
  });
}

void EntryHandler::wait(std::string_view key, std::chrono::milliseconds time, const http::Request& request,
                        AnswerContext context, Responder responder) {
  const auto known = parse_known_version(request.field(Field::if_none_match).value_or(""));
  if (!known) {
    return responder.fail({400, "bad_request",
                           "A request with 'wait' needs the version that you know: If-None-Match: \"VERSION\", as an "
                           "ETag field gave it. If you know that the key does not exist, send \"0\"."});
  }
  dht::Table& table = request.account->table();
  // A client that has gone must not occupy the table until the time is over.
  const auto operation = std::make_shared<dht::OperationId>(0);
  responder.when_unwanted([&table, operation] { table.cancel(*operation); });
  const auto answer = [this, context, known = *known](Responder& to, std::error_code error,
                                                      const std::optional<dht::Entry>& entry) {
    // A node that stops cancels the wait. The client then asks another member, and misses no change.
    const bool is_over = error == dht::Errc::unchanged || error == dht::Errc::cancelled;
    if (is_over) return to.send({304, ContentType::none, known, {}, {}});
    send_entry(to, error, entry, context);
  };
  *operation = table.wait_for_change(
      key, *known, time,
      [answer, responder = std::move(responder)](
          std::error_code error, const std::optional<dht::Entry>& entry) mutable { answer(responder, error, entry); });
}

void EntryHandler::write(dht::Table& table, const dht::WriteRequest& write, const dht::WriteOptions& options,
                         AnswerContext context, Responder responder) {
  table.write(
      write, options,
      [this, context, responder = std::move(responder)](std::error_code error, dht::WriteResult result) mutable {
        if (error) return send_error(responder, error, context);
        const bool is_erase = result.version == 0;
        const unsigned strict_status = is_erase ? 204 : result.existed ? 200 : 201;
        responder.send({context.is_strict ? strict_status : 200, ContentType::none, result.version, {}, {}});
      });
}

void EntryHandler::add(dht::Table& table, const dht::TransactionStep& step, AnswerContext context,
                       Responder responder) {
  table.transact(
      {&step, 1}, {},
      [this, context, responder = std::move(responder)](std::error_code error, dht::TransactionResult result) mutable {
        if (error) return send_error(responder, error, context);
        dht::StepResult& added = result.steps.front();
        send_entry(responder, {}, dht::Entry{*std::move(added.value), added.version, added.ttl}, context);
      });
}

void EntryHandler::send_error(Responder& responder, std::error_code error, AnswerContext context) const {
  send_failure(responder, describe_table_error(error, admin_, context.slot));
}

void EntryHandler::send_entry(Responder& responder, std::error_code error, const std::optional<dht::Entry>& entry,
                              AnswerContext context) const {
  if (error) return send_error(responder, error, context);
  if (!entry) {
    if (context.is_strict) return responder.fail(no_such_key());
    return responder.send({200, ContentType::bytes, 0, {}, {}});
  }
  std::string ttl_line;
  if (entry->ttl) {
    ttl_line = "DHT-TTL: ";
    append_seconds(ttl_line, *entry->ttl);
    ttl_line += "\r\n";
  }
  responder.send({200, ContentType::bytes, entry->version, ttl_line, entry->value.view()});
}

}  // namespace dhtd
