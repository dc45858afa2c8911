#include "client/request.h"

#include <algorithm>
#include <utility>

#include "base/integer_text.h"
#include "base/transaction_run.h"
#include "wire/client.h"
#include "wire/transaction.h"
#include "wire/watch.h"

namespace dht::client {
namespace {

using wire::MessageType;

/// Callers index their steps by the result, and parse the sum of an `add`, without a check.
bool fits_steps(const wire::TransactReply& reply, std::string_view request) {
  const auto steps = wire::decode_steps(request.substr(wire::kRequestHeaderBytes));
  if (!steps || reply.result.failed_step.value_or(0) >= steps->size()) return false;
  if (reply.header.error_code()) return true;
  return std::ranges::equal(*steps, reply.result.steps, [](const TransactionStep& step, const StepResult& result) {
    const bool has_sum = step.action == TransactionStep::Action::add && !step.skips &&
                         step.returns == TransactionStep::Returns::value_after;
    return !has_sum || (result.value && base::parse_integer(result.value->view()));
  });
}

// Each of these returns false if the reply is not one for this handler.

bool pass_reply(Request::ReadyHandler& /*handler*/, Frame /*frame*/, std::string_view /*request*/) { return false; }

bool pass_reply(GetHandler& handler, Frame frame, std::string_view /*request*/) {
  if (MessageType{frame.type} != MessageType::get_reply) return false;
  const auto reply = wire::decode_get_reply(frame.payload);
  if (!reply) return false;
  std::optional<Entry> entry;
  if (reply->found) entry = Entry{.value = Value(reply->value), .version = reply->version, .ttl = reply->ttl};
  handler(reply->header.error_code(), std::move(entry));
  return true;
}

bool pass_reply(WriteHandler& handler, Frame frame, std::string_view /*request*/) {
  if (MessageType{frame.type} != MessageType::write_reply) return false;
  const auto reply = wire::decode_write_reply(frame.payload);
  if (reply) handler(reply->header.error_code(), reply->result);
  return reply.has_value();
}

bool pass_reply(TablePageHandler& handler, Frame frame, std::string_view /*request*/) {
  if (MessageType{frame.type} != MessageType::list_reply) return false;
  auto reply = wire::decode_list_reply(frame.payload);
  if (!reply) return false;
  handler(reply->header.error_code(), {std::move(reply->page.entries), reply->page.next, reply->page.count});
  return true;
}

bool pass_reply(TransactionHandler& handler, Frame frame, std::string_view request) {
  if (MessageType{frame.type} != MessageType::transact_reply) return false;
  auto reply = wire::decode_transact_reply(frame.payload);
  if (!reply || !fits_steps(*reply, request)) return false;
  handler(reply->header.error_code(), std::move(reply->result));
  return true;
}

bool pass_reply(ChangePageHandler& handler, Frame frame, std::string_view /*request*/) {
  const auto reply =
      MessageType{frame.type} == MessageType::changes_reply ? wire::decode_body_reply(frame.payload) : std::nullopt;
  auto page = reply ? wire::decode_change_page(reply->body) : std::nullopt;
  if (!page) return false;
  handler(reply->header.error_code(), *std::move(page));
  return true;
}

bool pass_reply(Request::BodyHandler& handler, Frame frame, std::string_view /*request*/) {
  const auto reply =
      MessageType{frame.type} == MessageType::body_reply ? wire::decode_body_reply(frame.payload) : std::nullopt;
  if (reply) handler(reply->header.error_code(), reply->body);
  return reply.has_value();
}

void pass_error(ChangePageHandler& handler, std::error_code error) {
  handler(error, {.refusal = error == Errc::incompatible ? "The server has no watches. Upgrade all members." : ""});
}

void pass_error(Request::ReadyHandler& handler, std::error_code error) { handler(error); }

template <typename Handler>
void pass_error(Handler& handler, std::error_code error) {
  handler(error, {});
}

std::string with_empty_header(std::string_view body) {
  return std::string(wire::encode_briefly(wire::BodyMessage{.body = body}));
}

}  // namespace

void Request::fail(std::error_code error) {
  std::visit([error](auto& any) { pass_error(any, error); }, handler);
}

void Request::complete(Frame reply) {
  if (std::visit([&](auto& any) { return pass_reply(any, reply, payload); }, handler)) return;
  const auto refusal =
      MessageType{reply.type} == MessageType::done_reply ? wire::decode_done_reply(reply.payload) : std::nullopt;
  if (refusal && refusal->header.error_code()) return fail(refusal->header.error_code());
  fail(may_write ? Errc::outcome_unknown : Errc::corrupt);
}

Request make_get(std::string_view key, const ReadOptions& options, GetHandler handler) {
  return {.type = MessageType::get,
          .payload = wire::encode(wire::GetMessage{.key = key, .changed_from = options.changed_from}),
          .key = std::string(key),
          .time = options.deadline,
          .waits_for_change = options.changed_from.has_value(),
          .handler = std::move(handler)};
}

Request make_write(const WriteRequest& write, const WriteOptions& options, WriteHandler handler) {
  return {.type = MessageType::write,
          .payload = wire::encode(
              wire::WriteMessage{.request = write, .precondition = options.precondition, .ttl = options.ttl}),
          .key = std::string(write.key),
          .time = options.deadline,
          .may_write = true,
          .handler = std::move(handler)};
}

Request make_transaction(std::span<const TransactionStep> steps, const TransactionOptions& options,
                         TransactionHandler handler) {
  return {.type = MessageType::transact,
          .payload = with_empty_header(wire::encode(steps)),
          .key = std::string(steps.front().key),
          .time = options.deadline,
          .may_write = !base::only_reads(steps),
          .handler = std::move(handler)};
}

Request make_listing(TableCursor from, const ListOptions& options, TablePageHandler handler) {
  const wire::ListRequest listing{
      .from = from,
      .page_bytes = static_cast<std::uint32_t>(std::min(options.page_bytes, kMaxValueBytes)),
      .page_entries = options.page_entries,
      .with_values = options.with_values,
      .only_counts = options.only_counts,
      .prefix = options.prefix};
  return {.type = MessageType::list,
          .payload = with_empty_header(wire::encode(listing)),
          .time = options.deadline,
          .handler = std::move(handler)};
}

/// The prefix selects the server, so that the watchers of a prefix share that server's polls.
Request make_change_request(const ChangeQuery& query, ChangePageHandler handler) {
  return {.type = MessageType::changes,
          .payload = with_empty_header(wire::encode(query)),
          .key = std::string(query.prefix),
          .time = std::max(query.deadline, query.wait),
          .waits_for_change = true,
          .handler = std::move(handler)};
}

Request make_body_request(MessageType type, std::string_view body, std::chrono::milliseconds time,
                          Request::BodyHandler handler) {
  return {.type = type, .payload = with_empty_header(body), .time = time, .handler = std::move(handler)};
}

}  // namespace dht::client
