// The command `doctor`: prints what is unsafe in the cluster. The rules are in the server.
#include <string>

#include <fmt/format.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "output.h"

namespace dht_tool {

void run_doctor(const Invocation& call) {
  HttpClient client(call.server);
  const Json report = client.get_json("/dht/doctor");
  const Json& findings = report.at("findings");
  if (call.json) {
    print_line(report.dump());
  } else {
    for (const Json& finding : findings)
      print_line(
          fmt::format("{}: {}\n", finding.at("kind").get<std::string>(), finding.at("message").get<std::string>()));
    for (const Json& message : report.at("not_checked"))
      print_line("Not checked: " + message.get<std::string>());
  }
  const std::string checked = counted(report.at("checked").size(), "member", "members");
  if (!findings.empty()) {
    throw CommandError(ExitCode::negative_answer,
                       fmt::format("Checked {}, and found {}.", checked, counted(findings.size(), "risk", "risks")));
  }
  if (report.at("safe") != true) {
    throw CommandError(
        ExitCode::unavailable,
        "A part of the cluster is not checked, so its risks are unknown. Check again when all members are "
        "ready.");
  }
  if (!call.quiet && !call.json) print_line(fmt::format("Checked {}, and found nothing unsafe.", checked));
}

}  // namespace dht_tool
