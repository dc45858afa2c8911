#include "routes/entries/entry.h"

#include <limits>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "base/borrowed_steps.h"
#include "http/target.h"
#include "http/text.h"
#include "http/write_queue.h"
#include "model/tree/head.h"
#include "routes/entries/element_request.h"
#include "routes/entries/entry_json.h"
#include "routes/entries/etag.h"
#include "routes/entries/fields.h"
#include "routes/entries/path_key.h"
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
constexpr std::chrono::milliseconds kTtlReadDeadline{500};
constexpr const char* kMalformedCondition =
    "If-Match and If-None-Match take * without quotes, or a version in quotes, as in If-Match: \"123\".";
constexpr const char* kTtlWithoutBody =
    "Nothing was changed: without a body, this request would store an empty value. To change only the TTL, use PATCH "
    "/kv/KEY?ttl=TIME. For an empty value, send Content-Length: 0.";

struct EntryParameters {
  dht::Ttl ttl{};
  std::optional<std::int64_t> add{};
  dht::Bounds bounds{};
  std::optional<std::chrono::milliseconds> wait{};
  bool wants_summary = false;
};

bool has_conditions(const http::Request& request) noexcept {
  return request.field(Field::if_match) || request.field(Field::if_none_match);
}

/// True for a write that names a TTL and has no body at all, so that it is probably meant to keep the value.
bool empties_value_by_mistake(const http::Request& request) noexcept {
  if (request.method != Method::put && request.method != Method::post) return false;
  if (request.has_length || request.field(Field::transfer_encoding)) return false;
  if (request.field(Field::if_none_match) == "*") return false;
  bool names_ttl = false;
  for (std::string_view rest = request.query; !rest.empty();) {
    const auto [name, value] = http::take_query_item(rest);
    if (name == "add" || name == "member") return false;
    if (name == "ttl" || (name == "keep-ttl" && !http::equal_ignoring_case(value, "false"))) names_ttl = true;
  }
  return names_ttl;
}

/// Sets `parameters`, or returns a failure.
std::optional<http::HttpFailure> read_parameters(const http::Request& request, bool is_strict,
                                                 EntryParameters& parameters) {
  using Integer = std::numeric_limits<std::int64_t>;
  ParameterReader reader(request.query);
  if (http::is_read(request.method)) parameters.wait = reader.seconds("wait", kLongestWait);
  if (http::is_read(request.method) && is_strict) parameters.wants_summary = reader.flag("summary");
  if (request.method == Method::put || request.method == Method::post) {
    const auto ttl = reader.seconds("ttl", dht::Ttl::kLongest);
    const bool keeps_ttl = reader.flag("keep-ttl");
    if (ttl && keeps_ttl) reader.refuse("'ttl' and 'keep-ttl' exclude each other.");
    if (ttl) parameters.ttl = *ttl;
    if (keeps_ttl) parameters.ttl = dht::Ttl::keep();
  }
  if (request.method == Method::post) {
    parameters.add = reader.integer("add", Integer::min(), Integer::max());
    const auto min = reader.integer("min", Integer::min(), Integer::max());
    const auto max = reader.integer("max", Integer::min(), Integer::max());
    parameters.bounds = {min.value_or(Integer::min()), max.value_or(Integer::max())};
    if ((min || max) && !parameters.add) reader.refuse("'min' and 'max' bound the sum of 'add', which is missing.");
    if (parameters.bounds.min > parameters.bounds.max) reader.refuse("'min' is above 'max'.");
  }
  if (!is_strict && http::is_read(request.method)) return reader.failure();
  // A request with one of these comes here only as fields=false, but the message for a misspelt one names them.
  for (const std::string_view name : kElementSelectors) {
    if (is_strict) reader.text(name);
  }
  reader.refuse_others();
  return reader.failure();
}

/// The same for a PATCH.
std::optional<http::HttpFailure> read_new_ttl(const http::Request& request, EntryParameters& parameters) {
  ParameterReader reader(request.query);
  const auto ttl = reader.seconds("ttl", dht::Ttl::kLongest);
  reader.refuse_others();
  if (!ttl || !request.body.empty())
    reader.refuse("PATCH changes only the TTL, so it needs ?ttl=SECONDS and takes no body. PUT stores a value.");
  if (ttl) parameters.ttl = *ttl;
  return reader.failure();
}

/// True for an addition or a new TTL.
bool is_update(const dht::TransactionStep& step) noexcept {
  return step.action != dht::TransactionStep::Action::put && step.action != dht::TransactionStep::Action::erase;
}

void send_written(Responder& responder, dht::WriteResult result, bool is_strict) {
  const bool is_erase = result.version == 0;
  const unsigned strict_status = is_erase ? 204 : result.existed ? 200 : 201;
  responder.send({is_strict ? strict_status : 200, ContentType::none, result.version, {}, {}});
}

/// The end of a wait has no TTL, so this reads it, without the value.
void send_unchanged(dht::Table& table, std::string_view key, dht::Version version, Responder responder) {
  const dht::TransactionStep check{.key = key};
  table.transact(
      {&check, 1}, {kTtlReadDeadline},
      [version, responder = std::move(responder)](std::error_code error, const dht::TransactionResult& read) mutable {
        const auto ttl = !error && read.steps[0].version == version ? read.steps[0].ttl : std::nullopt;
        responder.send({304, ContentType::none, version, ttl_header(ttl).append(http::kNoCache), {}});
      });
}

}  // namespace

void EntryHandler::handle(const http::Request& request, Responder&& responder) {
  std::string space;
  const auto key = checked_key(request, kPrefixBytes, {admin_, limits_, audit_}, space);
  if (!key) return responder.fail(key.error());
  if (has_conditions(request) && has_empty_condition(request)) {
    return responder.fail({400, "bad_request", "If-Match or If-None-Match is empty. Both take * or entity tags."});
  }
  const AnswerContext context{KeyLocator(admin_, request.database.value_or(access::Database())).group_of(*key),
                              request.path[1] == kStrictPrefix[1]};
  if (request.write_queue->fails_at_once(context.group, !http::is_read(request.method), admin_))
    return send_failure(responder, describe_table_error(dht::Errc::not_applied, admin_, context.group));
  EntryParameters parameters;
  if (request.method == Method::patch) {
    if (const auto failure = read_new_ttl(request, parameters)) return responder.fail(*failure);
  } else if (!request.query.empty()) {
    if (empties_value_by_mistake(request)) return responder.fail({400, "bad_request", kTtlWithoutBody});
    if (context.is_strict && asks_for_elements(request.query))
      return serve_elements(*key, admin_, limits_.max_value_bytes, request, std::move(responder));
    const auto failure = read_parameters(request, context.is_strict, parameters);
    if (failure) return responder.fail(*failure);
  }
  if (http::is_read(request.method)) {
    if (request.field(Field::if_match) && !EntityConditions(request).is_well_formed())
      return responder.fail({400, "bad_request", kMalformedCondition});
    const bool is_head = request.method == Method::head;
    if (!parameters.wait && !parameters.wants_summary && !is_head && !has_conditions(request))
      return get(request.account->table(), *key, context, std::move(responder));
    Read read{request.account->table(), std::string(*key), EntityConditions(request), context, is_head,
              parameters.wants_summary};
    if (parameters.wait) return wait(std::move(read), *parameters.wait, std::move(responder));
    return get(std::move(read), /*summarizes=*/true, std::move(responder));
  }
  if (request.method != Method::del && request.field(Field::content_range)) {
    return responder.fail({400, "bad_request",
                           "Nothing was changed: a value cannot be written in parts. Send it without Content-Range."});
  }
  using Step = dht::TransactionStep;
  Step step = parameters.bounds != dht::Bounds() ? Step::add(*key, *parameters.add, parameters.bounds, parameters.ttl)
              : parameters.add                   ? dht::borrowed::add(*key, *parameters.add, parameters.ttl)
              : request.method == Method::del    ? dht::borrowed::erase(*key)
              : request.method == Method::patch  ? dht::borrowed::expire(*key, parameters.ttl)
                                                 : dht::borrowed::put(*key, request.body, {}, parameters.ttl);
  dht::Table& table = request.account->table();
  if (has_conditions(request)) {
    EntityConditions conditions(request);
    if (!conditions.is_well_formed()) return responder.fail({400, "bad_request", kMalformedCondition});
    const std::optional<dht::Precondition> precondition = conditions.as_precondition();
    if (!precondition) return read_then_write(table, step, std::move(conditions), context, std::move(responder));
    step.condition = *precondition;
  }
  if (request.write_queue->try_begin()) return write(table, step, context, std::move(responder));
  queue(*request.write_queue, table, step, context, std::move(responder));
}

bool EntryHandler::reads_before_write(const http::Request& request) {
  return has_conditions(request) && !EntityConditions(request).as_precondition();
}

/// Keeps no copy of the key, because that would cost each read an allocation.
void EntryHandler::get(dht::Table& table, std::string_view key, AnswerContext context, Responder&& responder) {
  table.get(key, {admin_.deadline()},
            [this, context, responder = std::move(responder)](std::error_code error,
                                                              std::optional<dht::Entry> entry) mutable {
              if (error) return send_failure(responder, describe_collection_error(error, {}, admin_, context.group));
              send_entry(responder, entry, context);
            });
}

void EntryHandler::get(Read read, bool summarizes, Responder&& responder) {
  dht::Table& table = read.table;
  const std::string key = read.key;
  table.get(key, {.deadline = admin_.deadline(), .summarizes = summarizes},
            [this, read = std::move(read), responder = std::move(responder)](
                std::error_code error, const std::optional<dht::Entry>& entry) mutable {
              finish_read(std::move(read), error, entry, std::move(responder));
            });
}

void EntryHandler::wait(Read read, std::chrono::milliseconds time, Responder&& responder) {
  const auto known = parse_known_version(read.conditions.if_none_match);
  if (!known) {
    return responder.fail({400, "bad_request",
                           "A request with 'wait' needs the version that you know: If-None-Match: \"VERSION\", as an "
                           "ETag field gave it. If you know that the key does not exist, send \"0\"."});
  }
  dht::Table& table = read.table;
  const std::string key = read.key;
  // A client that has gone must not occupy the table until the time is over.
  const auto operation = std::make_shared<dht::OperationId>(0);
  responder.when_unwanted([&table, operation] { table.cancel(*operation); });
  const dht::ReadOptions options{
      .deadline = time, .changed_from = *known, .summarizes = read.is_head || read.wants_summary};
  *operation = table.get(key, options,
                         [this, version = *known, read = std::move(read), responder = std::move(responder)](
                             std::error_code error, const std::optional<dht::Entry>& entry) mutable {
                           if (error == dht::Errc::unchanged && version != 0)
                             return send_unchanged(read.table, read.key, version, std::move(responder));
                           // A node that stops cancels the wait. The client then asks another member, and misses no
                           // change.
                           const bool is_over = error == dht::Errc::unchanged || error == dht::Errc::cancelled;
                           if (is_over) return responder.send({304, ContentType::none, version, http::kNoCache, {}});
                           finish_read(std::move(read), error, entry, std::move(responder));
                         });
}

/// A 404 ignores the conditions (RFC 9110, 13.2.1).
void EntryHandler::finish_read(Read read, std::error_code error, const std::optional<dht::Entry>& entry,
                               Responder&& responder) {
  if (error) return send_failure(responder, describe_collection_error(error, read.key, admin_, read.context.group));
  const dht::Version version = entry ? entry->version : 0;
  if ((entry || !read.context.is_strict) && !read.conditions.does_match(version))
    return responder.fail(read.conditions.failure());
  if (!entry) return send_entry(responder, entry, read.context);
  if (read.conditions.is_known(version))
    return responder.send({304, ContentType::none, version, ttl_header(entry->ttl).append(http::kNoCache), {}});
  const std::optional<dht::base::Head> head = dht::base::head_in(*entry);
  if (!head) return send_entry(responder, entry, read.context);
  if (read.wants_summary)
    return responder.send({200, ContentType::json, version, ttl_header(entry->ttl), summary_to_json(*head) + '\n'});
  if (read.is_head && !head->is_incomplete)
    return responder.send({200, ContentType::bytes, version, ttl_header(entry->ttl), {}, head->flat_bytes});
  get(std::move(read), /*summarizes=*/false, std::move(responder));
}

void EntryHandler::read_then_write(dht::Table& table, const dht::TransactionStep& step, EntityConditions conditions,
                                   AnswerContext context, Responder&& responder) {
  const dht::TransactionStep read_version{.key = step.key};
  table.transact({&read_version, 1}, {admin_.deadline()},
                 [this, &table, context, kept = dht::TransactionStep(step), key = std::string(step.key),
                  value = std::string(step.value), conditions = std::move(conditions),
                  responder = std::move(responder)](std::error_code error, const dht::TransactionResult& read) mutable {
                   if (error) return send_error(responder, error, context);
                   const auto precondition = conditions.precondition_at(read.steps[0].version);
                   if (!precondition) return responder.fail(conditions.failure());
                   kept.key = key;
                   kept.value = value;
                   kept.condition = *precondition;
                   write(table, kept, context, std::move(responder));
                 });
}

void EntryHandler::write(dht::Table& table, const dht::TransactionStep& step, AnswerContext context,
                         Responder&& responder) {
  if (is_update(step)) return update(table, step, context, std::move(responder));
  const bool is_put = step.action == dht::TransactionStep::Action::put;
  table.write(
      {is_put ? dht::WriteRequest::Kind::put : dht::WriteRequest::Kind::erase, step.key, step.value},
      {.deadline = admin_.deadline(), .precondition = step.condition, .ttl = step.ttl},
      [this, context, responder = std::move(responder)](std::error_code error, dht::WriteResult result) mutable {
        if (error) return send_error(responder, error, context);
        send_written(responder, result, context.is_strict);
      });
}

void EntryHandler::update(dht::Table& table, const dht::TransactionStep& step, AnswerContext context,
                          Responder&& responder) {
  table.transact(
      {&step, 1}, {admin_.deadline()},
      [this, context, responder = std::move(responder)](std::error_code error, dht::TransactionResult result) mutable {
        if (error) return send_error(responder, error, context);
        send_updated(responder, std::move(result.steps.front()), context);
      });
}

void EntryHandler::queue(http::WriteQueue& writes, dht::Table& table, const dht::TransactionStep& step,
                         AnswerContext context, Responder&& responder) {
  auto answer = [this, context, updates = is_update(step)](Responder& late, std::error_code error,
                                                           dht::StepResult result) {
    if (error) return send_error(late, error, context);
    if (updates) return send_updated(late, std::move(result), context);
    send_written(late, {.version = result.version, .existed = result.existed}, context.is_strict);
  };
  writes.add({table, admin_, context.group, dht::OwnedSteps({&step, 1}), std::move(responder), std::move(answer)});
}

void EntryHandler::send_updated(Responder& responder, dht::StepResult updated, AnswerContext context) {
  if (updated.version == 0) return responder.fail(no_such_key());
  send_entry(responder, dht::Entry{std::move(updated.value).value_or(dht::Value()), updated.version, updated.ttl},
             context);
}

void EntryHandler::send_error(Responder& responder, std::error_code error, AnswerContext context) const {
  send_failure(responder, describe_table_error(error, admin_, context.group));
}

void EntryHandler::send_entry(Responder& responder, const std::optional<dht::Entry>& entry, AnswerContext context) {
  if (!entry) {
    if (context.is_strict) return responder.fail(no_such_key());
    return responder.send({200, ContentType::bytes, 0, {}, {}});
  }
  responder.send({200, ContentType::bytes, entry->version, ttl_header(entry->ttl), entry->value.view()});
}

}  // namespace dhtd
