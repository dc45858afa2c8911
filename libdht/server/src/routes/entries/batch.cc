#include "routes/entries/batch.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "http/text.h"
#include "model/transaction_run.h"
#include "routes/entries/batch_answer.h"
#include "routes/entries/batch_line.h"
#include "routes/entries/batch_source.h"
#include "routes/long_answer.h"
#include "routes/parameter_reader.h"
#include "routes/table_errors.h"

namespace dhtd {
namespace {

/// A batch that is carried out as one transaction.
struct AtomicBatch {
  std::vector<BatchLine> lines;
  http::Responder responder;

  void fail(http::HttpFailure failure, std::size_t index) {
    failure.message = fmt::format("Request {} of the batch: {}", index + 1, failure.message);
    send_failure(responder, failure);
  }
};

http::HttpFailure transaction_too_large() {
  return {413, "too_large",
          "Nothing was changed: an atomic batch reads or writes at most 8 MiB. Send it without 'atomic', or in parts."};
}

/// True if the body is compressed or UTF-16. Its first bytes count, too, because curl sets no Content-Encoding.
bool is_encoded(const http::Request& request) noexcept {
  const auto is_named = [&](std::string_view coding) {
    return http::list_contains(request.field(http::Field::content_encoding).value_or(""), coding);
  };
  const auto begins_with = [&](std::string_view signature) { return request.body.starts_with(signature); };
  return std::ranges::any_of(std::array{"gzip", "x-gzip", "deflate", "br", "zstd", "compress"}, is_named) ||
         std::ranges::any_of(std::array{"\x1f\x8b", "\xff\xfe", "\xfe\xff"}, begins_with);
}

bool is_json_array(std::string_view body) noexcept {
  const std::size_t first = body.find_first_not_of(" \t\r\n\xef\xbb\xbf");  // blanks, and a byte order mark
  return first != std::string_view::npos && body[first] == '[' && body[body.find_last_not_of(" \t\r\n")] == ']';
}

void run_atomic_batch(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits,
                      access::Database database, std::string_view body, http::Responder responder) {
  auto batch = std::make_unique<AtomicBatch>(AtomicBatch{.lines = {}, .responder = std::move(responder)});
  dht::base::TransactionSize size;
  for (skip_blank_lines(body); !body.empty(); skip_blank_lines(body)) {
    if (batch->lines.size() == dht::kMaxTransactionSteps) {
      return batch->responder.fail(
          {413, "too_large",
           fmt::format("Nothing was changed: with 'atomic' a batch has at most {} lines. Send it without 'atomic', or "
                       "in several parts.",
                       dht::kMaxTransactionSteps)});
    }
    if (auto failure = parse_batch_line(take_line(body), limits, batch->lines.emplace_back())) {
      failure->message.insert(0, "Nothing was changed: ");
      return batch->fail(*std::move(failure), batch->lines.size() - 1);
    }
    size.add(batch->lines.back().step());
    if (size.is_too_large()) return batch->responder.fail(transaction_too_large());
  }
  if (batch->lines.empty()) return batch->responder.send({200, http::ContentType::json_lines, 0, {}, {}});
  std::vector<dht::TransactionStep> steps;
  for (const BatchLine& line : batch->lines)
    steps.push_back(line.step());
  table.transact(
      steps, {admin.deadline()},
      [&admin, database, batch = std::move(batch)](std::error_code error, const dht::TransactionResult& result) {
        if (error) {
          const KeyGroup group = KeyLocator(admin, database).group_of(batch->lines.front().key);
          const http::HttpFailure failure =
              error == dht::Errc::too_large ? transaction_too_large() : describe_table_error(error, admin, group);
          if (result.failed_step) return batch->fail(failure, *result.failed_step);
          return send_failure(batch->responder, failure);
        }
        std::string answer;
        for (std::size_t i = 0; i < result.steps.size(); ++i)
          append_batch_answer(answer, batch->lines[i].action, result.steps[i]);
        batch->responder.send({200, http::ContentType::json_lines, 0, {}, answer});
      });
}

}  // namespace

void run_batch(dht::Table& table, const ClusterAdmin& admin, const http::Limits& limits, const http::Request& request,
               http::Responder responder) {
  ParameterReader reader(request.query);
  const bool is_atomic = reader.flag("atomic");
  reader.refuse_others();
  if (reader.failure()) return responder.fail(*reader.failure());
  if (is_encoded(request)) {
    return responder.fail(
        {415, "unsupported_encoding",
         "No line of the batch was carried out: the body is compressed, or UTF-16. Send plain UTF-8."},
        "Accept-Encoding: identity\r\n");
  }
  if (is_json_array(request.body)) {
    return responder.fail({400, "bad_request",
                           "No line of the batch was carried out: the body is a JSON array. Send one object in each "
                           "line, as jq -c '.[]' prints them."});
  }
  const access::Database database = request.database.value_or(access::Database());
  if (is_atomic) return run_atomic_batch(table, admin, limits, database, request.body, std::move(responder));
  send_long_answer(std::move(responder), http::ContentType::json_lines,
                   std::make_unique<BatchSource>(table, admin, limits, database, request.take_body()));
}

}  // namespace dhtd
