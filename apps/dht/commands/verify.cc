// The command `verify`: asks all members for a pass of the scrub, waits for them, and prints the findings.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "interrupt_notice.h"
#include "output.h"
#include "progress_bar.h"
#include "stopwatch.h"

namespace dht_tool {
namespace {

/// Throws unless `status` has the members' reports, with their scrubs.
void require_scrub_reports(const ClusterStatus& status) {
  if (!status.has_majority() || status.json().at("has_statistics") != true)
    throw CommandError(ExitCode::unavailable, "The cluster is not verified. " + status.why_not_healthy());
}

bool serves_request(const ScrubRow& scrub) { return scrub.running && scrub.requested != 0; }

bool may_hold_copies(const MemberRow& member) { return !member.dispensable && member.state != "joining"; }

/// Follows one request until each running member has served it.
class Verification {
 public:
  Verification(HttpClient& client, const ClusterStatus& status)
      : client_(client),
        cluster_(status.json().at("cluster").get<std::string>()),
        lease_s_(status.json().at("lease_ms").get<double>() / 1000),
        request_(ask()) {}

  /// Returns a status that has the findings.
  ClusterStatus wait(const Invocation& call) {
    ProgressBar bar("Verifying", "MiB", call.quiet);
    const Stopwatch waited;
    for (;; std::this_thread::sleep_for(kPollInterval)) {
      const std::optional<ClusterStatus> status = poll();
      if (status && status->json().at("cluster") != cluster_) throw cluster_changed_error(call.server);
      if (!status || is_any_awaited_) since_all_done_ = {};
      // The findings reach the asked node with the answer to a later heartbeat.
      if (status && since_all_done_.seconds() >= lease_s_) return *status;
      if (call.server.timeout_s && waited.seconds() >= *call.server.timeout_s) {
        const std::vector<CopyFaultRow> damage = status ? status->copy_faults("damaged") : std::vector<CopyFaultRow>();
        if (!damage.empty())
          throw CommandError(ExitCode::negative_answer, "The scrub continues. " + damage.front().message);
        throw CommandError(
            ExitCode::unavailable,
            fmt::format("Gave up after {} s. The members continue, and 'dht status' shows what they find.",
                        *call.server.timeout_s));
      }
      show_progress(bar);
    }
  }

  bool is_done(const MemberRow& member) const {
    const auto found = passes_.find(member.id);
    return found != passes_.end() && found->second.is_done;
  }

  std::uint64_t compared_partitions() const {
    std::uint64_t sum = 0;
    for (const auto& [id, pass] : passes_)
      sum += pass.compared_partitions;
    return sum;
  }

 private:
  struct Pass {
    bool is_done = false;
    std::uint64_t done_bytes = 0;
    std::uint64_t total_bytes = 0;
    std::uint64_t compared_partitions = 0;
  };

  std::uint64_t ask() {
    return parse_json(client_.send({.method = "POST", .target = "/dht/verify", .is_repeatable = true}).body)
        .at("request");
  }

  /// Returns nullopt during an outage that may be an election or a restart.
  std::optional<ClusterStatus> poll() try {
    ClusterStatus status = ClusterStatus::fetch(client_);
    if (!status.has_majority()) client_.give_up_node();
    require_scrub_reports(status);
    if (status.json().at("cluster") == cluster_) take_reports(status);
    since_answer_ = {};
    return status;
  } catch (const CommandError& error) {
    if (!error.is_temporary() || since_answer_.seconds() >= kDefaultTimeoutS + 2 * lease_s_) throw;
    return std::nullopt;
  }

  void take_reports(const ClusterStatus& status) {
    is_any_awaited_ = false;
    bool is_repeated = false;
    bool is_any_idle = false;
    for (const MemberRow& member : status.members()) {
      const ScrubRow scrub = member.scrub.value_or(ScrubRow{});
      is_repeated = is_repeated || scrub.requested >= request_;
      if (!member.lease || !may_hold_copies(member)) continue;
      Pass& pass = passes_[member.id];
      if (!pass.is_done) advance(pass, scrub);
      // A new leader has a member's findings only with its next report.
      if (!pass.is_done || !member.scrub) is_any_awaited_ = true;
      is_any_idle = is_any_idle || (!pass.is_done && !serves_request(scrub));
    }
    // A restarted member has forgotten the request. Any later one serves as well.
    if (is_repeated || !is_any_idle) since_request_seen_ = {};
    if (since_request_seen_.seconds() < 2 * lease_s_) return;
    request_ = std::min(request_, ask());
    since_request_seen_ = {};
  }

  void advance(Pass& pass, const ScrubRow& scrub) const {
    if (scrub.completed >= request_) {
      pass = {true, pass.total_bytes, pass.total_bytes, scrub.compared_partitions};
    } else if (serves_request(scrub)) {
      pass = {.done_bytes = scrub.done_bytes, .total_bytes = scrub.total_bytes};
    }
  }

  void show_progress(ProgressBar& bar) const {
    std::uint64_t done_bytes = 0;
    std::uint64_t total_bytes = 0;
    for (const auto& [id, pass] : passes_) {
      done_bytes += pass.done_bytes;
      total_bytes += pass.total_bytes;
    }
    bar.show(done_bytes >> 20U, total_bytes >> 20U);
  }

  HttpClient& client_;
  const std::string cluster_;
  const double lease_s_;
  std::uint64_t request_;
  std::map<std::string, Pass> passes_;  ///< by the member's id
  bool is_any_awaited_ = true;
  Stopwatch since_answer_;
  Stopwatch since_request_seen_;
  Stopwatch since_all_done_;
};

std::vector<std::string> list_unverified(const ClusterStatus& status, const Verification& verification) {
  std::vector<std::string> messages;
  for (const MemberRow& member : status.members()) {
    // The status has only the findings of running members.
    if (!may_hold_copies(member) || (member.lease && verification.is_done(member))) continue;
    messages.push_back(fmt::format("\"{}\" is down or does not answer.", member.name));
  }
  const std::uint64_t total = status.partitions("total");
  if (const std::uint64_t compared = verification.compared_partitions(); compared < total) {
    messages.push_back(
        fmt::format("{} of {} partitions were not compared, because they moved, or a holder was away or damaged.",
                    total - compared, total));
  }
  return messages;
}

}  // namespace

void run_verify(const Invocation& call) {
  const Stopwatch time;
  InterruptNotice notice("Nothing was verified.");
  HttpClient client(call.server);
  const ClusterStatus before = ClusterStatus::fetch(client);
  require_scrub_reports(before);
  notice.set("The members continue to verify, and 'dht status' shows what they find.");
  Verification verification(client, before);
  const ClusterStatus status = verification.wait(call);
  const std::vector<CopyFaultRow> faults = status.copy_faults();
  const std::vector<std::string> unverified = list_unverified(status, verification);
  const bool is_verified = faults.empty() && unverified.empty();
  if (call.json) {
    print_line(
        Json{{"verified", is_verified}, {"copy_faults", status.json().at("copy_faults")}, {"not_verified", unverified}}
            .dump());
  } else {
    for (const CopyFaultRow& fault : faults)
      print_line(fault.message);
    for (const std::string& message : unverified)
      print_line("Not verified: " + message);
  }
  if (faults.size() > status.copy_faults("suspect").size())
    throw CommandError(ExitCode::negative_answer,
                       "A file is damaged, or copies differ. 'dht status' shows the next step.");
  if (!is_verified) {
    throw CommandError(
        ExitCode::unavailable,
        "No damage was found, but a part of the cluster is not verified. Verify again when the cluster is healthy.");
  }
  if (call.quiet || call.json) return;
  print_line(fmt::format("Verified {} in {:.1f} s. No file is damaged, and no copies differ.",
                         counted(status.partitions("total"), "partition", "partitions"), time.seconds()));
}

}  // namespace dht_tool
