// The commands about this node: INFO, CONFIG, ROLE, TIME and WAIT.

#include <algorithm>
#include <chrono>
#include <memory>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <sys/utsname.h>

#include "redis/command_table.h"
#include "redis/commands/support/key_census.h"
#include "redis/topology/sentinel_port.h"

namespace dhtd::redis {
namespace {

constexpr std::size_t kMostSettingPatterns = 256;
constexpr std::string_view kNotificationSetting = "notify-keyspace-events";
/// All notifications are on. A includes the classes after it, but some programs look for their single letters.
constexpr std::string_view kNotificationClasses = "Ag$xeKE";

std::string_view eviction_policy(const dht::ClusterMap& map) noexcept {
  return map.settings.when_full == dht::WhenFull::evict ? "allkeys-lru" : "noeviction";
}

/// Redisson takes a server without this field for Windows, and then decodes the events of its caches wrongly.
std::string operating_system() {
  utsname names{};
  if (::uname(&names) != 0) return "unknown";
  return fmt::format("{} {} {}", std::data(names.sysname), std::data(names.release), std::data(names.machine));
}

/// Writes the sections of INFO that the client has named.
class InfoText {
 public:
  explicit InfoText(Arguments wanted) noexcept : wanted_(wanted) {}

  void section(std::string_view title) {
    is_wanted_ =
        wanted_.empty() || std::ranges::any_of(wanted_, [name = to_lower(title)](std::string_view word) {
          return is_word(word, name) || is_word(word, "all") || is_word(word, "everything") || is_word(word, "default");
        });
    if (is_wanted_) text_ += fmt::format("{}# {}\r\n", text_.empty() ? "" : "\r\n", title);
  }
  template <typename Value>
  void field(std::string_view name, const Value& value) {
    if (is_wanted_) text_ += fmt::format("{}:{}\r\n", name, value);
  }
  const std::string& text() const noexcept { return text_; }

 private:
  const Arguments wanted_;
  bool is_wanted_ = false;
  std::string text_;
};

/// Other members' counts are from their last heartbeats. So INFO answers at once, even without a majority.
KeyCensus::Count entries_in(const dht::NodeStatus& status, View view) noexcept {
  if (view == View::cluster) return {status.statistics.entries, status.expiring_entries};
  return {status.statistics.entries + status.entries_elsewhere, status.expiring_entries + status.expiring_elsewhere};
}

/// Only GET counts as a hit or a miss.
void add_request_counts(InfoText& info, const metrics::RequestMetrics& requests) {
  std::uint64_t all = 0;
  std::uint64_t errors = 0;
  for (std::size_t i = 0; i < requests.operations().size(); ++i) {
    const metrics::RequestMetrics::Counts counts = requests.counts(i);
    const std::uint64_t hits = counts[static_cast<std::size_t>(metrics::RequestResult::ok)];
    const std::uint64_t misses = counts[static_cast<std::size_t>(metrics::RequestResult::not_found)];
    const std::uint64_t calls = std::reduce(counts.begin(), counts.end());
    all += calls;
    errors += calls - hits - misses;
    if (requests.operations()[i].name != "get") continue;
    info.field("keyspace_hits", hits);
    info.field("keyspace_misses", misses);
  }
  info.field("total_commands_processed", all);
  info.field("total_error_replies", errors);
}

void add_command_counts(InfoText& info, const metrics::RequestMetrics& requests) {
  for (std::size_t i = 0; i < all_commands().size(); ++i) {
    const metrics::RequestMetrics::Counts counts = requests.counts(i);
    const std::uint64_t calls = std::reduce(counts.begin(), counts.end());
    if (calls == 0) continue;
    const std::int64_t time_us = requests.time_of(i) / std::chrono::microseconds(1);
    info.field(fmt::format("cmdstat_{}", all_commands()[i].name),
               fmt::format("calls={},usec={},usec_per_call={:.2f}", calls, time_us,
                           static_cast<double>(time_us) / static_cast<double>(calls)));
  }
}

/// Clients need all three fields, but `avg_ttl` is always 0.
void add_keyspace(InfoText& info, const KeyCensus::Counts& counts) {
  info.section("Keyspace");
  for (std::size_t number = 0; number < counts.size(); ++number) {
    const auto [keys, expiring] = counts[number];
    if (keys != 0) info.field(fmt::format("db{}", number), fmt::format("keys={},expires={},avg_ttl=0", keys, expiring));
  }
}

void add_masters(InfoText& info, const SentinelPort& sentinel, const std::vector<std::string>& names) {
  const std::string address = to_string(redis_address_of(sentinel.master()));
  const std::size_t sentinels = sentinel.other_sentinels().size() + 1;
  info.section("Sentinel");
  info.field("sentinel_masters", names.size());
  for (std::size_t i = 0; i < names.size(); ++i) {
    info.field(fmt::format("master{}", i),
               fmt::format("name={},status=ok,address={},slaves=0,sentinels={}", names[i], address, sentinels));
  }
}

void info(const CommandCall& call, ReplyWriter& out) {
  const RedisService& service = call.service;
  const ProcessFacts process = service.process_facts();
  const dht::NodeStatus status = service.admin.status();
  const dht::Duration uptime = service.now() - service.started;
  InfoText info(call.arguments.subspan(1));
  info.section("Server");
  info.field("redis_version", kRedisVersion);
  info.field("dhtd_version", process.version);
  info.field("dht_ready", int{process.is_ready});
  info.field("redis_mode", mode_of(call.client.view));
  info.field("os", operating_system());
  info.field("arch_bits", sizeof(void*) * 8);
  info.field("process_id", process.process_id);
  info.field("run_id", redis_id_of(status.id));
  info.field("tcp_port", call.client.port);
  info.field("uptime_in_seconds", uptime / std::chrono::seconds(1));
  info.field("uptime_in_days", uptime / std::chrono::days(1));
  info.section("Clients");
  info.field("connected_clients", process.clients);
  info.field("maxclients", process.max_clients);
  info.field("blocked_clients", service.blocked_clients.load());
  if (call.client.view == View::sentinel) {
    add_masters(info, *service.sentinel_port, service.sentinel.listed_names());
    out.verbatim(info.text());
    return;
  }
  info.section("Memory");
  info.field("used_memory", process.memory_bytes);
  info.field("used_memory_human", fmt::format("{:.2f}M", static_cast<double>(process.memory_bytes) / (1 << 20)));
  info.field("used_memory_rss", process.usage.resident_bytes);
  if (process.memory_bytes != 0)
    info.field("mem_fragmentation_ratio", fmt::format("{:.2f}", process.usage.resident_ratio(process.memory_bytes)));
  info.field("maxmemory", process.max_memory_bytes);
  info.field("maxmemory_policy", eviction_policy(*service.admin.map()));
  info.section("Persistence");
  info.field("loading", int{status.map == nullptr});  // so clients wait until the node has a cluster
  info.field("rdb_bgsave_in_progress", 0);
  info.field("aof_enabled", int{process.is_durable});
  info.field("aof_rewrite_in_progress", 0);
  info.section("Stats");
  info.field("total_connections_received", service.connections.load());
  add_request_counts(info, service.requests);
  info.field("rejected_connections", process.rejected_connections);
  info.field("expired_keys", process.expired);
  info.field("evicted_keys", process.evicted);
  info.field("unknown_commands", service.unsupported.commands());
  info.field("unknown_scripts", service.unsupported.scripts());
  info.section("Replication");
  info.field("role", "master");
  info.field("connected_slaves", 0);
  info.section("CPU");
  info.field("used_cpu_sys", fmt::format("{:.6f}", process.usage.system_seconds));
  info.field("used_cpu_user", fmt::format("{:.6f}", process.usage.user_seconds));
  info.section("Commandstats");
  add_command_counts(info, service.requests);
  info.section("Cluster");
  info.field("cluster_enabled", int{call.client.view == View::cluster});
  add_keyspace(info, {entries_in(status, call.client.view)});
  out.verbatim(info.text());
}

/// Only INFO keyspace tells the databases apart, because that reads all keys, and clients send INFO when they connect.
class KeyspaceWalk final : public KeyCensus {
 public:
  explicit KeyspaceWalk(const CommandCall& call)
      : KeyCensus(call, {call.service, call.host, call.service.unchecked_table}), view_(call.client.view) {}

 private:
  void begin_without_marker() override {
    report({entries_in(context_.service.admin.status(), view_)});
    finish();
  }
  void report(const Counts& counts) override {
    InfoText info({});
    add_keyspace(info, view_ == View::cluster ? Counts{counts.front()} : counts);
    reply().verbatim(info.text());
  }

  const View view_;
};

bool asks_only_for_keyspace(const CommandCall& call) {
  return call.size() == 2 && is_word(call[1], "keyspace") && call.client.view != View::sentinel;
}

SlotUse slots_of_info(const CommandCall& call) {
  return asks_only_for_keyspace(call) && !call.client.queued ? SlotUse::several() : SlotUse();
}

bool run_info_keyspace(const CommandCall& call, Replier& replier) {
  if (!asks_only_for_keyspace(call)) return false;
  run_walk(*std::make_shared<KeyspaceWalk>(call), replier);
  return true;
}

void config_get(const CommandCall& call, ReplyWriter& out) {
  if (call.size() > kMostSettingPatterns) throw wrong_number_of_arguments(call.command.name);
  const ProcessFacts process = call.service.process_facts();
  std::vector<std::pair<std::string_view, std::string>> settings{
      {"appendonly", process.is_durable ? "yes" : "no"},
      {"cluster-enabled", call.client.view == View::cluster ? "yes" : "no"},
      {"cluster-require-full-coverage", "no"},
      {"databases", call.client.view == View::cluster ? "1" : std::to_string(access::Database::kCount)},
      {"maxclients", std::to_string(process.max_clients)},
      {"maxmemory", std::to_string(process.max_memory_bytes)},
      {"maxmemory-policy", std::string(eviction_policy(*call.service.admin.map()))},
      {kNotificationSetting, std::string(kNotificationClasses)},
      {"proto-max-bulk-len", std::to_string(call.service.limits.max_value_bytes)},
      {"save", ""},
      {"slowlog-log-slower-than",
       std::to_string(call.host.client().activity().slow_threshold() / std::chrono::microseconds(1))},
      {"slowlog-max-len", std::to_string(activity::Activity::kMostSlowRequests)},
      {"timeout", "0"},
  };
  std::vector<GlobPattern> patterns;
  for (const std::string_view word : call.arguments.subspan(2))
    patterns.push_back(to_pattern(to_lower(word)));
  std::erase_if(settings, [&](const auto& setting) {
    return std::ranges::none_of(patterns, [&](const GlobPattern& pattern) { return pattern.matches(setting.first); });
  });
  out.map(settings.size());
  for (const auto& [name, value] : settings)
    out.bulk(name).bulk(value);
}

/// Changes nothing, because keyspace notifications need no setting. Programs turn them on before they subscribe.
void config_set(const CommandCall& call, ReplyWriter& out) {
  constexpr std::string_view kClassesOfRedis = "Ag$lshzxeKEtmdn";
  if (call.size() % 2 != 0) throw CommandError(kSyntaxError);
  for (std::size_t i = 2; i < call.size(); i += 2) {
    if (!is_word(call[i], kNotificationSetting)) {
      call.service.unsupported.note_command(call.command.name);
      throw CommandError(fmt::format(
          "ERR dhtd has no CONFIG SET for '{}', so nothing was changed. Its settings are flags: see configuration.md.",
          excerpt_of(call[i])));
    }
    if (call[i + 1].find_first_not_of(kClassesOfRedis) == std::string_view::npos) continue;
    throw CommandError(fmt::format(
        "ERR CONFIG SET failed (possibly related to argument '{}') - Invalid event class character. Use '{}'.",
        kNotificationSetting, kClassesOfRedis));
  }
  out.ok();
}

void time_of_day(const CommandCall& call, ReplyWriter& out) { write_time(call.service, out); }

/// Clients of Sentinel check the node that it has named.
void role(const CommandCall& call, ReplyWriter& out) {
  if (call.client.view != View::sentinel) {
    out.array(3).bulk("master").integer(0).array(0);
    return;
  }
  const std::vector<std::string>& names = call.service.sentinel.listed_names();
  out.array(2).bulk("sentinel").array(names.size());
  for (const std::string& name : names)
    out.bulk(name);
}

/// Every answered write is on all backups already. So WAIT only tells the least number of backups of a partition.
void wait_for_backups(const CommandCall& call, ReplyWriter& out) {
  to_integer(call[1]);
  if (to_integer(call[2], "ERR timeout is not an integer or out of range") < 0)
    throw CommandError("ERR timeout is negative");
  const dht::ClusterMapPtr map = call.service.admin.map();
  std::size_t least = dht::kMostReplicas;
  for (const dht::PartitionRecord& partition : map->partitions)
    least = std::min(least, partition.backups.size());
  out.integer(least);
}

constexpr Command kServerCommands[] = {
    {.name = "config", .arity = -2},
    {.name = "config|get", .arity = -3, .answer = config_get},
    {.name = "config|set", .arity = -4, .answer = config_set},
    {.name = "info", .arity = -1, .answer = info, .run = run_info_keyspace, .slots = slots_of_info},
    {.name = "role", .arity = 1, .answer = role},
    {.name = "time", .arity = 1, .answer = time_of_day},
    {.name = "wait", .arity = 3, .answer = wait_for_backups},
};

}  // namespace

void write_time(const RedisService& service, ReplyWriter& out) {
  const std::int64_t now_us = service.wall_us();
  out.array(2).bulk(std::to_string(now_us / 1'000'000)).bulk(std::to_string(now_us % 1'000'000));
}

std::span<const Command> server_commands() { return kServerCommands; }

}  // namespace dhtd::redis
