#include "metrics/metrics_page.h"

#include <algorithm>

#include <fmt/format.h>

#include <dht/text.h>

#include "admin/diagnosis.h"

namespace dhtd::metrics {
namespace {

std::string label(std::string_view name, std::string_view value) { return fmt::format("{}=\"{}\"", name, value); }

/// Prometheus refuses the whole page for a label that is not UTF-8.
std::string label_value_of(std::string_view text) {
  std::string value;
  for (const char c : dht::escape_as_text(text)) {
    if (c == '\\' || c == '"') value += '\\';
    value += c;
  }
  return value;
}

/// `gauge`, `counter` and `histogram` begin a metric. `value` and `buckets` add samples to it.
class PageWriter {
 public:
  PageWriter& gauge(std::string_view name, std::string_view help) { return begin(name, "gauge", help); }
  PageWriter& counter(std::string_view name, std::string_view help) { return begin(name, "counter", help); }
  PageWriter& histogram(std::string_view name, std::string_view help) { return begin(name, "histogram", help); }

  template <typename Number>
  PageWriter& value(Number number, const std::string& labels = {}, std::string_view suffix = {}) {
    text_ += fmt::format("{}{}{} {}\n", name_, suffix, labels.empty() ? "" : '{' + labels + '}',
                         static_cast<double>(number));
    return *this;
  }

  void buckets(const dht::DurationHistogram& durations, const std::string& labels = {}) {
    constexpr auto& kBounds = dht::DurationHistogram::kBoundsUs;
    std::uint64_t count = 0;
    for (std::size_t i = 0; i < dht::DurationHistogram::kBuckets; ++i) {
      count += durations.count_in(i);
      const std::string bound = i < kBounds.size() ? fmt::format("{}", static_cast<double>(kBounds[i]) / 1e6) : "+Inf";
      value(count, labels + (labels.empty() ? "" : ",") + label("le", bound), "_bucket");
    }
    value(static_cast<double>(durations.sum_us()) / 1e6, labels, "_sum").value(count, labels, "_count");
  }

  const std::string& text() const noexcept { return text_; }

 private:
  PageWriter& begin(std::string_view name, std::string_view type, std::string_view help) {
    name_ = name;
    text_ += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n", name, help, type);
    return *this;
  }

  std::string_view name_;
  std::string text_;
};

void write_cluster(PageWriter& page, const MetricsSources& sources) {
  using enum dht::NodeState;
  const dht::NodeStatus& status = sources.status;
  page.gauge("dhtd_cluster_info", "The id of the cluster, while this node is ready.");
  if (status.ready && status.map && !sources.has_left) page.value(1, label("id", to_string(status.map->cluster)));
  page.gauge("dhtd_partitions",
             "Partitions of the cluster as this node sees them. A moving one may have a second state.")
      .value(status.healthy, label("state", "healthy"))
      .value(status.under_replicated, label("state", "under_replicated"))
      .value(status.unserved, label("state", "unserved"))
      .value(status.moving, label("state", "moving"));
  page.gauge("dhtd_partitions_without_durable_copy", "Partitions of which no member with a data directory has a copy.")
      .value(status.no_durable_copy);
  page.gauge("dhtd_partitions_below_minimum", "Unserved partitions with a living primary, but too few copies.")
      .value(status.below_minimum);
  page.gauge("dhtd_replicas", "Copies that each entry should have.").value(status.map ? status.map->replicas() : 0);
  page.gauge("dhtd_min_copies", "Copies that an entry needs to be served.")
      .value(status.map ? status.map->copies.minimum : 0);
  page.gauge("dhtd_members", "Members in this node's cluster map.");
  for (const dht::NodeState state : {joining, active, leaving, down})
    page.value(std::ranges::count(status.members, state, &dht::MemberStatus::state), label("state", to_string(state)));
  page.gauge("dhtd_ready", "1 if /readyz says ready.").value(status.ready);
  page.gauge("dhtd_lease_held", "1 if this node holds its lease.").value(status.holds_lease);
  page.gauge("dhtd_has_leader", "1 if a leader has answered this node within the time of a lease.")
      .value(status.has_leader);
  page.counter("dhtd_leader_changes_total", "Changes of the leader that this node has seen.")
      .value(sources.node.leader_changes.load());
  page.gauge("dhtd_map_revision", "Revision of this node's cluster map.").value(status.map ? status.map->revision : 0);
  page.gauge("dhtd_voters", "Voters of the cluster.").value(status.map ? status.map->voters.size() : 0);
  page.gauge("dhtd_voters_reachable", "Voters that the leader hears from. 0 if this node holds no lease.")
      .value(std::ranges::count_if(status.members, [&](const dht::MemberStatus& member) {
        return member.lease && status.map->is_voter(member.id);
      }));
  page.gauge("dhtd_clock_offset_seconds", "How far this node's wall clock is ahead of the cluster's time.")
      .value(std::chrono::duration<double>(status.clock_offset).count());
}

void write_symptoms(PageWriter& page, const MetricsSources& sources) {
  using Kind = dht::Symptom::Kind;
  const dht::NodeStatus& status = sources.status;
  page.gauge("dhtd_symptoms", "Faults of running members, in the whole cluster as this node sees it.");
  for (int number = 0; number <= static_cast<int>(dht::Symptom::kLastKind); ++number) {
    const auto kind = static_cast<Kind>(number);
    page.value(std::ranges::count(status.symptoms, kind, &dht::Symptom::kind), label("kind", to_string(kind)));
  }
  page.gauge("dhtd_excluded", "1 while the leader excludes this node for a slow disk or a broken link.")
      .value(find_exclusion(status, status.id) != nullptr);
  const dht::Symptom* slow_disk = find_symptom(status, Kind::slow_disk, status.id);
  page.gauge("dhtd_storage_sync_pending_seconds",
             "The longest recent wait for a sync if this node's disk is slow, or 0.")
      .value(slow_disk == nullptr ? 0.0 : static_cast<double>(slow_disk->duration_ms) / 1000);
}

void write_warnings(PageWriter& page, const MetricsSources& sources) {
  using Kind = dht::Warning::Kind;
  const dht::NodeStatus& status = sources.status;
  page.gauge("dhtd_warnings",
             "Warnings about redundancy, room, clocks, certificates, intents and refusals, in the whole cluster.");
  const doctor::Findings warnings =
      doctor::all_warnings(status, sources.certificate_warnings, sources.refused_call_warnings);
  for (const std::string_view kind : doctor::warning_kinds())
    page.value(std::ranges::count(warnings, kind, &doctor::Finding::kind), label("kind", kind));
  const dht::Warning* waiting = find_warning(status, Kind::no_room_for_copies);
  page.gauge("dhtd_partitions_waiting_for_room", "Partitions that need a copy for which no member has room.")
      .value(waiting == nullptr ? 0 : waiting->count);
}

void write_integrity(PageWriter& page, const MetricsSources& sources) {
  using enum dht::CopyFault::Kind;
  const dht::NodeStatus& status = sources.status;
  page.gauge("dhtd_copy_faults", "Faults of copies, in the whole cluster as this node sees it.");
  for (const dht::CopyFault::Kind kind : {damaged, different, suspect})
    page.value(std::ranges::count(status.copy_faults, kind, &dht::CopyFault::kind), label("kind", to_string(kind)));
  page.gauge("dhtd_scrub_age_seconds", "Time since this node ended a pass of the scrub, or else since its first start.")
      .value(static_cast<double>(status.scrub.age_ms) / 1000);
  page.gauge("dhtd_scrub_interval_seconds",
             "Time between two passes of the scrub. 0 if this node begins none by itself.")
      .value(static_cast<double>(status.scrub.interval_ms) / 1000);
}

void write_request_counts(PageWriter& page, const RequestMetrics& protocol) {
  for (std::size_t operation = 0; operation < protocol.operations().size(); ++operation) {
    const RequestMetrics::Counts counts = protocol.counts(operation);
    if (counts == RequestMetrics::Counts{}) continue;
    // Write zeros, too: Prometheus sees no increase in the first sample of a series.
    const std::string labels =
        label("protocol", protocol.protocol()) + ',' + label("operation", protocol.operations()[operation].name) + ',';
    for (std::size_t result = 0; result < counts.size(); ++result)
      page.value(counts[result], labels + label("result", kResultNames[result]));
  }
}

void write_clients(PageWriter& page, const MetricsSources& sources) {
  page.counter("dhtd_requests_total", "Answered requests of this node's clients.");
  for (const RequestMetrics* protocol : sources.protocols)
    write_request_counts(page, *protocol);
  page.counter("dhtd_token_requests_total", "Requests that this node has received, by the name of their token.");
  for (const auto& [token, count] : sources.requests_by_token)
    page.value(count, label("token", label_value_of(token)));
  page.histogram("dhtd_request_duration_seconds",
                 "From a complete request to its answer. Without requests that are meant to take long.");
  for (const RequestMetrics* protocol : sources.protocols) {
    dht::DurationHistogram sum;
    protocol->add_durations_to(sum);
    page.buckets(sum, label("protocol", protocol->protocol()));
  }
  page.gauge("dhtd_connections", "Open connections of clients.");
  for (const RequestMetrics* protocol : sources.protocols)
    page.value(protocol->connections(), label("protocol", protocol->protocol()));
  page.counter("dhtd_refused_total", "Refused requests and connections of clients.");
  for (std::size_t i = 0; i < access::kRefusalReasonNames.size(); ++i)
    page.value(sources.audit.refusals(static_cast<access::RefusalReason>(i)),
               label("reason", access::kRefusalReasonNames[i]));
  page.counter("dhtd_forwarded_total", "Requests that this node has sent to a primary.")
      .value(sources.node.forwarded.load());
  page.counter("dhtd_backup_reads_total", "Reads that this node has answered from a backup copy.")
      .value(sources.node.backup_reads.load());
  page.counter("dhtd_forwarded_reads_total", "Reads that this node could not answer from a backup copy, by cause.");
  for (std::size_t i = 0; i < dht::kForwardCauseNames.size(); ++i)
    page.value(sources.node.forwarded_reads.at(i).load(), label("cause", dht::kForwardCauseNames.at(i)));
  page.counter("dhtd_writes_in_doubt_total", "Forwarded writes without a result, by what this node then found out.");
  page.value(sources.node.writes_in_doubt.applied.load(), label("outcome", "applied"));
  page.value(sources.node.writes_in_doubt.not_applied.load(), label("outcome", "not_applied"));
  page.value(sources.node.writes_in_doubt.unknown.load(), label("outcome", "unknown"));
  page.counter("dhtd_copied_bytes_total", "Bytes that this node has sent to make copies, or to bring them up to date.")
      .value(sources.node.copied_bytes.load());
  page.counter("dhtd_unknown_commands_total", "Redis commands that this node has refused, because it lacks them.")
      .value(sources.unknown_commands);
  page.counter("dhtd_unknown_scripts_total", "Redis scripts that this node has refused.")
      .value(sources.unknown_scripts);
  page.gauge("dhtd_blocked_clients", "Redis clients of this node that wait in a blocking command.")
      .value(sources.blocked_clients);
  page.counter("dhtd_lost_elements_total",
               "Pops for Redis clients that had gone, whose elements may not have been given back.")
      .value(sources.lost_elements);
}

void write_transactions(PageWriter& page, const MetricsSources& sources) {
  const dht::NodeMetrics::Transactions& counts = sources.node.transactions;
  page.counter("dhtd_transaction_commits_total", "Transactions over several partitions that this node has committed.")
      .value(counts.commits.load());
  page.counter("dhtd_transaction_wounds_total", "Attempts that this node has aborted, because they blocked a request.")
      .value(counts.wounds.load());
  page.counter("dhtd_transaction_waits_total", "How often a request has waited for an intent on this node.")
      .value(counts.waits.load());
  page.counter("dhtd_transactions_grouped_total", "Transactions that this node has sent together with others.")
      .value(counts.grouped.load());
  page.counter("dhtd_snapshot_reads_total", "Reads of several partitions at one moment that wrote nothing.")
      .value(counts.snapshots.load());
  page.counter("dhtd_snapshot_read_conflicts_total", "Attempts at such a read during which a key changed.")
      .value(counts.snapshot_conflicts.load());
  const dht::Duration age = sources.status.oldest_intent ? sources.status.oldest_intent->age : dht::Duration::zero();
  page.gauge("dhtd_oldest_intent_age_seconds", "Age of the oldest intent of which this node is the primary, or 0.")
      .value(std::chrono::duration<double>(age).count());
}

void write_room(PageWriter& page, const MetricsSources& sources) {
  page.gauge("dhtd_entries", "Entries of which this node is the primary.").value(sources.status.statistics.entries);
  const dht::Space& space = sources.status.space;
  page.gauge("dhtd_space_used_bytes", "Memory or disk space that this node's copies take.").value(space.used_bytes);
  if (space.put_level_bytes != 0)
    page.gauge("dhtd_space_free_bytes", "What this node can still store until it refuses puts.")
        .value(space.free_bytes());
  page.gauge("dhtd_memory_bytes", "Memory of this node's entries and their index. 0 with --data-dir.")
      .value(sources.memory_bytes);
  page.gauge("dhtd_memory_limit_bytes", "The option --max-memory. 0 if there is no limit.")
      .value(sources.memory_limit_bytes);
  page.gauge("dhtd_memory_fragmentation_ratio", "Resident memory divided by dhtd_memory_bytes. 0 if that is 0.")
      .value(sources.memory_bytes == 0 ? 0.0 : sources.process.resident_ratio(sources.memory_bytes));
  page.gauge("dhtd_request_memory_bytes", "Memory that is counted for requests and answers under way.")
      .value(sources.request_memory_bytes);
  page.gauge("dhtd_request_memory_limit_bytes", "The option --max-request-memory.")
      .value(sources.request_memory_limit_bytes);
  page.gauge("dhtd_collection_fill_ratio",
             "The largest hash, set or sorted set in recent use at this primary, divided by --max-value-bytes.")
      .value(sources.collection_fill_ratio);
  page.counter("dhtd_expired_total", "Entries that expired while this node was their primary.")
      .value(sources.node.expired.load());
  page.counter("dhtd_evicted_total", "Entries that this node has evicted as their primary.")
      .value(sources.node.evicted.load());
  page.counter("dhtd_published_messages_total", "Messages that the clients of this node have published.")
      .value(sources.node.published_messages.load());
  page.counter("dhtd_message_gaps_total", "How often this node has ended its subscriptions, which may miss messages.")
      .value(sources.node.message_gaps.load());
  if (sources.storage_free_bytes)
    page.gauge("dhtd_storage_free_bytes", "Free space on the disk of --data-dir.").value(*sources.storage_free_bytes);
}

void write_waits(PageWriter& page, const MetricsSources& sources) {
  page.histogram("dhtd_replication_wait_seconds", "How long writes waited at this primary for backups and disks.")
      .buckets(sources.node.replication_wait);
  page.histogram("dhtd_storage_sync_seconds", "Syncs of this node's disk.").buckets(sources.storage_syncs);
  page.histogram("dhtd_peer_round_trip_seconds", "From a heartbeat to the leader's answer. The leader measures none.")
      .buckets(sources.node.peer_round_trip);
  page.histogram("dhtd_loop_step_seconds", "CPU time of the steps in which the event loops serve their clients.")
      .buckets(sources.loop_steps);
  page.histogram("dhtd_loop_delay_seconds", "How long a task waits for an event loop, sampled four times in a lease.")
      .buckets(sources.node.loop_delay);
}

void write_process(PageWriter& page, const MetricsSources& sources) {
  if (sources.certificate_expiry) {
    page.gauge("dhtd_certificate_expiry_timestamp_seconds",
               "The earliest expiry of the chain in use and its authority.")
        .value(sources.certificate_expiry->time_since_epoch().count());
  }
  page.gauge("dhtd_credentials_refused", "1 while a changed file of tokens, secrets or certificates cannot be used.")
      .value(sources.has_refused_file);
  page.gauge("dhtd_build_info", "The version of dhtd.").value(1, label("version", sources.version));
  const ProcessUsage& process = sources.process;
  page.counter("process_cpu_seconds_total", "Processor time, in the program and in the kernel.")
      .value(process.user_seconds + process.system_seconds);
  page.gauge("process_resident_memory_bytes", "Resident memory.").value(process.resident_bytes);
  page.gauge("process_virtual_memory_bytes", "Virtual memory.").value(process.virtual_bytes);
  page.gauge("process_open_fds", "Open file descriptors.").value(sources.open_descriptors);
  page.gauge("process_max_fds", "The limit of open file descriptors.").value(process.max_descriptors);
  page.gauge("process_start_time_seconds", "When this node started.")
      .value(sources.started.time_since_epoch() / std::chrono::seconds(1));
}

}  // namespace

std::string metrics_page(const MetricsSources& sources) {
  PageWriter page;
  for (const auto write : {write_cluster, write_symptoms, write_warnings, write_integrity, write_clients,
                           write_transactions, write_room, write_waits, write_process})
    write(page, sources);
  return page.text();
}

}  // namespace dhtd::metrics
