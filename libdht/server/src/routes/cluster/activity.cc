#include "routes/cluster/activity.h"

#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/units.h>

#include "access/shown_text.h"
#include "routes/parameter_reader.h"

namespace dhtd {
namespace {

using activity::ClusterReport;
using activity::Question;

std::uint32_t read_limit(ParameterReader& reader, std::int64_t usual, std::int64_t most) {
  return static_cast<std::uint32_t>(reader.integer("limit", 1, most).value_or(usual));
}

Question::Order read_order(ParameterReader& reader) {
  const std::string order = reader.text("sort").value_or("requests");
  if (order == "bytes") return Question::Order::bytes;
  if (order == "cpu") return Question::Order::cpu;
  if (order != "requests") reader.refuse("'sort' must be requests, bytes or cpu.");
  return Question::Order::requests;
}

std::optional<std::chrono::microseconds> read_time(ParameterReader& reader, std::string_view name) {
  const std::optional<std::string> text = reader.text(name);
  if (!text) return std::nullopt;
  const auto time = dht::parse_duration(*text, std::chrono::seconds(1));
  if (!time || *time > std::chrono::hours(1))
    reader.refuse(fmt::format("'{}' must be a time from 0 to an hour, such as 0.05 or 50ms.", name));
  return time;
}

void send_report(http::Responder& responder, const ClusterReport& report) {
  if (report.json.empty()) return responder.fail({502, "bad_report", "No report: " + report.failures.front() + "."});
  responder.send({200, http::ContentType::json, 0, {}, report.json});
}

/// Returns the question of a GET.
Question read_question(HttpOperation operation, ParameterReader& reader) {
  if (operation == HttpOperation::top)
    return {.kind = Question::Kind::top, .limit = read_limit(reader, 10, 100), .order = read_order(reader)};
  if (operation == HttpOperation::slow) {
    return {.kind = Question::Kind::slow,
            .limit = read_limit(reader, 20, 1000),
            .threshold = read_time(reader, "over").value_or(std::chrono::microseconds(0))};
  }
  return {.kind = Question::Kind::clients,
          .limit = read_limit(reader, 100, 1000),
          .order = read_order(reader),
          .match = reader.text("match").value_or("")};
}

void set_slow_threshold(activity::Reporter& reporter, const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  const auto threshold = read_time(reader, "threshold");
  reader.refuse_others();
  if (!threshold) reader.refuse("name the time, as in POST /dht/slow?threshold=50ms.");
  if (reader.failure()) return responder.fail(*reader.failure());
  const access::AuditLog& audit = request.account->audit();
  std::string subject = access::AuditLog::subject_of(
      fmt::format("a threshold of {} us for slow requests", threshold->count()), request.client_name());
  if (!request.account->token().prefix.empty()) {
    audit.log_result(subject, "the token has a prefix");
    return responder.fail(
        {403, "forbidden", "Nothing was changed: the threshold is that of all clients. Use a token without a prefix."});
  }
  reporter.ask(
      {.kind = Question::Kind::set_slow_threshold, .threshold = *threshold}, std::nullopt,
      [&audit, subject = std::move(subject), responder = std::move(responder)](const ClusterReport& report) mutable {
        audit.log_result(subject, {}, fmt::format("{}", fmt::join(report.failures, ", ")));
        send_report(responder, report);
      });
}

void close_client(activity::Reporter& reporter, const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  const std::string id = reader.text("close").value_or("");
  const std::size_t slash = id.rfind('/');
  const auto number = slash == std::string::npos ? std::nullopt : dht::parse_count(id.substr(slash + 1));
  reader.refuse_others();
  if (!number) reader.refuse("name the connection by its id in the list of clients, such as a/17.");
  if (reader.failure()) return responder.fail(*reader.failure());
  const Question question{
      .kind = Question::Kind::close, .prefix = request.account->token().prefix, .connection = *number};
  reporter.ask(
      question, id.substr(0, slash),
      [&audit = request.account->audit(), responder = std::move(responder),
       subject = access::AuditLog::subject_of("closing the connection " + access::quoted_for_log(id),
                                              request.client_name())](const ClusterReport& report) mutable {
        if (!report.closed.empty()) {
          audit.log_result(subject, {}, "of " + report.closed);
          return send_report(responder, report);
        }
        audit.log_result(subject, report.failures.empty() ? "no such connection" : report.failures.front());
        if (report.failures.empty())
          return responder.fail({404, "no_such_client", "Nothing was closed: no connection has this id."});
        responder.fail({503, "unreachable", "The connection may be open, because " + report.failures.front() + "."});
      });
}

}  // namespace

void serve_activity(activity::Reporter& reporter, HttpOperation operation, const http::Request& request,
                    http::Responder responder) {
  if (reporter.is_busy()) {
    return responder.fail({503, "overloaded", "This node is making too many reports. Try again in a second."},
                          http::kTryAgainSoon);
  }
  if (request.method == http::Method::post)
    return (operation == HttpOperation::slow ? set_slow_threshold : close_client)(reporter, request,
                                                                                  std::move(responder));
  ParameterReader reader(request.query);
  Question question = read_question(operation, reader);
  reader.refuse_others();
  if (reader.failure()) return responder.fail(*reader.failure());
  question.prefix = request.account->token().prefix;
  reporter.ask(
      std::move(question), std::nullopt,
      [responder = std::move(responder)](const ClusterReport& report) mutable { send_report(responder, report); });
}

}  // namespace dhtd
