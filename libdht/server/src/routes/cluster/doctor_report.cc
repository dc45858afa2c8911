#include "routes/cluster/doctor_report.h"

#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "routes/parameter_reader.h"

namespace dhtd {
namespace {

std::string doctor_report_to_json(const doctor::Report& report) {
  auto findings = nlohmann::ordered_json::array();
  for (const doctor::Finding& finding : report.findings)
    findings.push_back({{"kind", finding.kind}, {"members", finding.members}, {"message", finding.message}});
  const nlohmann::ordered_json json{{"safe", report.is_safe()},
                                    {"findings", findings},
                                    {"checked", report.checked},
                                    {"not_checked", report.not_checked}};
  return json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace) + "\n";
}

}  // namespace

void send_doctor_report(doctor::Doctor& doctor, const http::Request& request, http::Responder responder) {
  ParameterReader reader(request.query);
  reader.refuse_others();
  if (reader.failure()) return responder.fail(*reader.failure());
  if (!request.account->token().prefix.empty()) {
    return responder.fail(
        {403, "forbidden",
         "The report names the access tokens and prefixes of all clients. Use a token without a prefix."});
  }
  if (doctor.is_busy()) {
    return responder.fail({503, "overloaded", "This node is making too many reports. Try again in a second."},
                          http::kTryAgainSoon);
  }
  doctor.make_report([responder = std::move(responder)](const doctor::Report& report) mutable {
    responder.send({200, http::ContentType::json, 0, {}, doctor_report_to_json(report)});
  });
}

}  // namespace dhtd
