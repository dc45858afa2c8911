#include "lifecycle/service.h"

#include <chrono>
#include <filesystem>
#include <iterator>
#include <stdexcept>
#include <utility>

#include <asio/steady_timer.hpp>
#include <fmt/format.h>
#include <unistd.h>

#include <dht/rocksdb.h>
#include <dht/types.h>

#include "base/accounting/memory_budgets.h"
#include "base/handler_scope.h"
#include "base/threads.h"
#include "config/https_addresses.h"
#include "config/option_checks.h"
#include "http/http_protocol.h"
#include "lifecycle/own_facts.h"
#include "lifecycle/part_options.h"
#include "lifecycle/start_log.h"
#include "metrics/metrics_page.h"
#include "native/native_protocol.h"
#include "node/member_queries.h"
#include "redis/command_table.h"
#include "redis/scripts/script_messages.h"
#include "redis/session/redis_session.h"
#include "routes/readiness.h"

namespace dhtd {
namespace {

/// The destructor of Service waits at most this long until the last answers are sent.
constexpr std::chrono::milliseconds kLastAnswers{1000};

/// See SlotMapCache::current.
constexpr std::chrono::milliseconds kClusterViewInterval{100};

constexpr std::chrono::milliseconds kMembersInterval{250};

constexpr std::chrono::seconds kLargeValuesPeriod{30};

constexpr std::chrono::seconds kCollectionFillInterval{1};

dht::Instant steady_now() { return {std::chrono::steady_clock::now().time_since_epoch()}; }

std::int64_t wall_us() { return std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1); }
std::int64_t wall_ms() { return wall_us() / 1000; }

std::string why_no_join(const dht::ServerOptions& options, const listener::ListeningSockets& bound) {
  if (!options.advertise.empty() || !bound.has_wildcard()) return {};
  return fmt::format(
      "Nothing was changed: this node listens on '{}', which is no address that other nodes can connect to. Start the "
      "node with --advertise HOST:PORT.",
      options.host);
}

}  // namespace

Service::Service(const dht::ServerOptions& options, const dht::ServerParts& parts, LastingParts& lasting)
    : log_(options.log),
      defers_routes_(lasting.defers_routes),
      options_(options),
      has_random_port_(options.port == 0 && options.advertise.empty()),
      limits_(to_limits(options)),
      budget_(descriptor_budget(options, parts.storage ? parts.storage->is_durable() : !options.data_dir.empty())),
      request_memory_(std::make_shared<dht::RequestMemory>(options.max_request_memory_bytes,
                                                           options.max_connections * dht::kSmallRequestBytes)),
      credentials_(options, log_),
      audit_(log_, steady_now, options.audit_prefixes),
      http_requests_("http", http_operation_labels(), meter_options()),
      redis_requests_("redis", redis::command_labels(), meter_options()),
      native_requests_("client", native::operation_labels(), meter_options()),
      serving_(options.threads),
      scheduler_(std::in_place, serving_.front()),
      activity_({meter_options().now, wall_ms, log_, options.slow, options.logs_slow_keys}) {
  log_version_and_storage(options, parts);
  if (options.lua) script_threads_.emplace(dht::base::quick_script_threads(options.threads));
  // The ports stay closed while the storage replays its log, so that clients turn to another node at once. But a port
  // that is in use should fail the start before a directory is made.
  if (!options.data_dir.empty()) listener::bind_all(options.host, options.port, {&control_}, listener::BindMode::check);
  storage_ = open_storage(parts);
  if (!storage_) throw std::invalid_argument("ServerParts::open_data_dir has returned no storage");
  std::vector<listener::ListenerPort> ports = open_ports();
  const listener::ListeningSockets& bound = ports.front().sockets;
  transport_ = dht::make_tcp_transport(loops(), {.max_queue_bytes = dht::queue_bytes_for(options.max_value_bytes),
                                                 .security = credentials_.peer_security(),
                                                 .max_unauthenticated = budget_.peers / 2,
                                                 .log = log_,
                                                 .control_loop = membership_thread_.loops().front()});
  std::vector<dht::Scheduler*> other_loops;
  for (auto loop = std::next(serving_.begin()); loop != serving_.end(); ++loop)
    other_loops.push_back(&other_schedulers_.emplace_back(*loop));
  const std::optional<dht::Address> lasting_address = dht::parse_address(to_node_options(options_).advertise);
  member_file_ =
      dht::node::DiskMemberFile::open(options.member_file, has_random_port_ ? std::nullopt : lasting_address);
  const dht::detail::ServerParts shared{request_memory_, &lasting.placement, &lasting.metrics, member_file_};
  node_ = std::make_unique<dht::Node>(node_options(), dht::NodeParts{.scheduler = &*scheduler_,
                                                                     .transport = transport_.get(),
                                                                     .storage = storage_,
                                                                     .partitioner = parts.partitioner,
                                                                     .control_scheduler = &membership_scheduler_,
                                                                     .watched_loops = std::move(other_loops),
                                                                     .server = shared});
  auto admin = std::make_unique<NodeClusterAdmin>(*node_, why_no_join(options, bound),
                                                  std::bind_front(check_join_scheme, std::cref(options_)));
  admin->read_lease_from(inspection().lease);
  admin->set_partitioner(parts.partitioner);
  admin_ = std::move(admin);
  table_ = std::make_unique<ClosableTable>(*node_, state_);
  closable_own_table_.emplace(own_table_.emplace(*node_), state_);
  program_routes_.emplace(parts.routes, *table_, audit_, log_);
  ProgramRoutes* const added = parts.routes.empty() ? nullptr : &*program_routes_;
  limits_.keeps_header_lines = added != nullptr;
  if (added != nullptr)
    limits_.takes_value = [added](std::string_view path, http::Method method) {
      const Route* const route = added->find(path, method);
      return route != nullptr && route->methods.takes(method);
    };
  access_.emplace(*table_, audit_,
                  access::AccessPolicy{.has_tokens = !options.tokens_file.empty(),
                                       .insecure = options.insecure,
                                       .requires_tls = options.tls == dht::TlsMode::required});
  credentials_.watch_tokens(*access_);
  open_reports();
  router_ = std::make_unique<HttpRouter>(
      RouterParts{.admin = *admin_,
                  .limits = limits_,
                  .state = state_,
                  .audit = audit_,
                  .reporter = *reporter_,
                  .metrics_page = [this] { return metrics_page(); },
                  .hosts = allowed_hosts(options),
                  .program_routes = added,
                  .before_database_write = [this] { redis_->database_marker.note_write(*table_, steady_now()); },
                  .flush_needs_operate = options.flush_needs_operate,
                  .query_plus_is_blank = options.query_plus_is_blank,
                  .doctor = &*doctor_,
                  .own_table = own_table_parts(),
                  .defers_routes = &defers_routes_});
  redis_.emplace(redis_parts());
  redis_->accounts = &*access_;
  if (script_threads_) redis_->lua = &script_router_.emplace(*redis_, *script_threads_, inspection().queries);
  if (options.sentinel_port) {
    redis_->sentinel_port =
        &sentinel_port_.emplace(*admin_, inspection().queries, redis_->sentinel.listed_names(), steady_now, log_);
  }
  log_start(options_, parts, bound);
  log_(dht::LogLevel::info, fmt::format("listening on {} as \"{}\"", listen_address(options_), node_->name()));
  log_copies_and_page(options_, *node_, bound);

  listener::ListenerOptions serve;
  serve.tls = credentials_.peer_security().tls;
  serve.memory = request_memory_;
  serve.timeouts.idle = options.idle_timeout;
  serve.timeouts.header = options.header_timeout;
  serve.max_connections = budget_.clients;
  serve.spare_connections = budget_.spare;
  serve.max_batching_delay = options.max_batching_delay;
  serve.missed_time = inspection().missed_time;
  serve.log = log_;
  listener_ = std::make_unique<listener::Listener>(loops(), std::move(ports), std::move(serve), *access_, activity_,
                                                   std::bind_front(&dht::TcpTransport::adopt, transport_.get()));
  const std::chrono::seconds longest_copy_pause(
      options.move_bytes_per_s == 0 ? 0 : 2 * options.max_value_bytes / options.move_bytes_per_s);
  stop_sequence_ = std::make_unique<StopSequence>(
      StopSequence::Parts{*admin_, *scheduler_, state_, log_, [this] { listener_->finish(); },
                          [this] { return listener_->has_finished() && redis_->blocked_clients == 0; },
                          [this] { return listener_->connections(); },
                          [this](dht::Status result) { end(std::move(result)); },
                          storage_->is_durable() || storage_->replacement().is_unreadable,
                          [this] { return node_->metrics().copied_bytes.load(); }, longest_copy_pause,
                          [this] { give_back_scripts(); }, options.stop_waits_for_members},
      options.stop_timeout);
}

void Service::end(std::optional<dht::Status> result, bool may_reopen) {
  must_return_ = true;
  asio::post(control_, [this, result = std::move(result), may_reopen] {
    result_ = result;
    may_reopen_ = may_reopen;
    control_.stop();
  });
}

/// A failed storage is opened again only with a minimum of copies, because only then are its copies compared with
/// others before they serve (`Storage::stopped_uncleanly`).
void Service::on_node_failure(std::string_view cause) {
  if (node_->may_start_again()) return end(std::nullopt);
  const std::uint32_t minimum =
      node_->has_cluster() ? node_->map()->copies.wanted_minimum : options_.min_copies.value_or(1);
  const bool may_reopen = inspection().has_storage_failed && !options_.data_dir.empty() && minimum > 1;
  end(dht::Status{std::make_error_code(std::errc::io_error), std::string(cause)}, may_reopen);
}

Service::~Service() {
  // Stop the loops first: no task may run while the objects that it uses are destroyed.
  membership_thread_.stop();
  busy_.clear();
  for (auto& loop : serving_)
    loop.stop();
  for (auto& thread : threads_)
    thread.join();
  listener_->stop_taking_requests();
  is_ending_ = true;
  if (script_router_) script_router_->stop();
  if (script_threads_) script_threads_->stop();
  admin_->detach();
  state_ = ServiceState::left;  // the table now refuses the further steps of unfinished commands
  node_.reset();                // the node answers all unfinished requests
  transport_.reset();
  report_scheduler_.reset();
  scheduler_.reset();  // destroys waiting tasks; their requests get a 503
  program_routes_->close();
  listener_->write_last_answers(kLastAnswers);
}

std::vector<asio::io_context*> Service::loops() {
  std::vector<asio::io_context*> loops;
  for (auto& loop : serving_)
    loops.push_back(&loop);
  return loops;
}

/// The first port is the node's own. The port of cluster clients, if there is one, is the last.
std::vector<listener::ListenerPort> Service::open_ports() {
  const auto make_http = [this] { return std::make_unique<http::HttpProtocol>(*router_, limits_, http_requests_); };
  const auto make_redis = [this](redis::View view, std::uint16_t port) {
    return [this, view, port] { return std::make_unique<redis::RedisProtocol>(*redis_, view, port); };
  };
  const auto make_native = [this] {
    return std::make_unique<native::NativeProtocol>(
        native::NativeParts{*admin_, state_, limits_, &dht::detail::NodeHooks::outcome_finder(*node_)},
        native_requests_);
  };
  std::vector<listener::ListenerPort> ports;
  ports.push_back({bind(options_.port), {make_http, make_redis(redis::View::one_redis, options_.port), make_native}});
  const auto add = [&](std::uint16_t& port, redis::View view, std::string_view clients) {
    ports.push_back({bind(port), {make_redis(view, port)}});
    log_(dht::LogLevel::info, fmt::format("port {} is open for {}", port, clients));
  };
  if (options_.redis_port) add(*options_.redis_port, redis::View::one_redis, "Redis clients");
  if (options_.sentinel_port) add(*options_.sentinel_port, redis::View::sentinel, "Sentinel clients");
  if (options_.redis_cluster_port) add(*options_.redis_cluster_port, redis::View::cluster, "clients of Redis Cluster");
  return ports;
}

OwnTableParts Service::own_table_parts() {
  OwnTableParts parts{.table = &*closable_own_table_, .is_open = &inspection().keeps_table};
  if (!options_.refuse_after_leave) parts.leave = std::bind_front(&dht::detail::OwnTable::leave, &*own_table_);
  return parts;
}

redis::RedisParts Service::redis_parts() {
  return {.unchecked_table = *table_,
          .admin = *admin_,
          .limits = limits_,
          .exec_needs_one_slot = options_.exec_needs_one_slot,
          .exec_by_slot = options_.exec_by_slot,
          .flush_needs_operate = options_.flush_needs_operate,
          .full_collection_is_oom = options_.full_collection_is_oom,
          .cluster_port = cluster_address(options_).port,
          .now = steady_now,
          .wall_us = wall_us,
          .process_facts =
              [this] {
                return redis::ProcessFacts{
                    .version = DHTD_VERSION,
                    .process_id = static_cast<std::uint64_t>(getpid()),
                    .is_ready = !defers_routes_ && why_not_ready(*admin_, state_).empty(),
                    .is_durable = storage_->is_durable(),
                    .memory_bytes = storage_->memory_bytes(),
                    .max_memory_bytes = options_.max_memory_bytes,
                    .clients = listener_->clients(),
                    .max_clients = budget_.clients,
                    .rejected_connections = audit_.refusals(access::RefusalReason::too_many_connections),
                    .expired = node_->metrics().expired,
                    .evicted = node_->metrics().evicted,
                    .usage = metrics::read_process_usage()};
              },
          .requests = redis_requests_,
          .log_sink = log_,
          .sentinel_names = options_.sentinel_names};
}

/// The meters have the node's clock, because they compare their times with those of its operations.
metrics::MeterOptions Service::meter_options() {
  return {.now = [this] { return membership_scheduler_.now(); },
          .slow = options_.slow ? *options_.slow : dht::Duration::max(),
          .log = log_};
}

void Service::open_reports() {
  reporter_.emplace(activity_, inspection().large_values, *report_scheduler_,
                    [this](std::string question, std::optional<std::string> only, auto handler) {
                      inspection().queries.ask(node_->map(), std::move(question), std::move(only), std::move(handler));
                    });
  doctor_.emplace(doctor::Doctor::Parts{
      .admin = *admin_,
      .members = inspection().queries,
      .scheduler = *report_scheduler_,
      .own_facts =
          [this] {
            doctor::MemberFacts facts =
                own_facts(options_, credentials_, member_file_.get(), *storage_, admin_->status());
            facts.refused_calls = redis_->unsupported.collect_recent(steady_now());
            return facts;
          },
      .wall_clock = [] { return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now()); },
      .log = log_,
      .tls = {credentials_.peer_security().tls, options_.join, options_.expect},
      .intents = &admin_->intents(),
      .table = table_.get()});
  inspection().queries.set_answerer(std::bind_front(&Service::answer_member, this));
}

void Service::give_back_scripts() {
  if (script_router_) script_router_->give_back_calls();
}

void Service::answer_member(const std::string& question, dht::Function<void(std::string)> reply) {
  if (redis::is_sentinel_gossip(question)) return reply(sentinel_port_ ? sentinel_port_->answer(question) : "");
  if (doctor::is_doctor_message(question)) return doctor_->answer(question, std::move(reply));
  if (!redis::is_script_question(question)) return reporter_->answer(question, std::move(reply));
  script_router_ ? script_router_->answer(question, std::move(reply)) : reply({});
}

std::string Service::metrics_page() const {
  std::error_code has_no_disk;
  const std::uint64_t free_bytes = std::filesystem::space(options_.data_dir, has_no_disk).available;
  dht::DurationHistogram loop_steps;
  listener_->add_step_times_to(loop_steps);
  const std::size_t collection_bytes = inspection().large_values.largest_collection_bytes();
  dht::NodeStatus status = current_status(*admin_, state_);
  if (defers_routes_) status.ready = false;
  const doctor::Observations observed = doctor_->observations();
  return metrics::metrics_page({.version = DHTD_VERSION,
                                .status = status,
                                .node = node_->metrics(),
                                .storage_syncs = storage_syncs_,
                                .loop_steps = loop_steps,
                                .audit = audit_,
                                .protocols = {&http_requests_, &redis_requests_, &native_requests_},
                                .requests_by_token = activity_.requests_by_token(),
                                .unknown_commands = redis_->unsupported.commands(),
                                .unknown_scripts = redis_->unsupported.scripts(),
                                .blocked_clients = redis_->blocked_clients,
                                .lost_elements = redis_->lost_elements,
                                .memory_bytes = storage_->memory_bytes(),
                                .memory_limit_bytes = options_.max_memory_bytes,
                                .request_memory_bytes = request_memory_->used_bytes(),
                                .request_memory_limit_bytes = request_memory_->limit_bytes(),
                                .storage_free_bytes = has_no_disk ? std::nullopt : std::optional(free_bytes),
                                .certificate_expiry = credentials_.earliest_expiry(),
                                .has_refused_file = credentials_.has_refused_file(),
                                .process = metrics::read_process_usage(),
                                .open_descriptors = metrics::count_open_descriptors(),
                                .started = started_,
                                .collection_fill_ratio = collection_fill_.ratio(collection_bytes),
                                .certificate_warnings = observed.certificates,
                                .refused_call_warnings = observed.refused_calls,
                                .has_left = node_->has_left()});
}

void Service::repeat(std::chrono::milliseconds interval, std::function<void()> task) {
  task();
  const auto timer = std::make_shared<asio::steady_timer>(control_, interval);
  timer->async_wait([this, timer, interval, task = std::move(task)](std::error_code) { repeat(interval, task); });
}

/// Sets `port` to the port that is really used.
listener::ListeningSockets Service::bind(std::uint16_t& port) {
  listener::ListeningSockets bound = listener::bind_all(options_.host, port, loops());
  port = bound.port;
  for (const std::string& warning : bound.warnings)
    log_(dht::LogLevel::warning, warning);
  return bound;
}

void Service::keep_ports_in(dht::ServerOptions& options) const {
  options.port = options_.port;
  for (const auto& [port, flag] : kExtraPorts)
    options.*port = options_.*port;
}

dht::NodeStorage Service::open_storage(const dht::ServerParts& parts) {
  if (parts.storage) return parts.storage;
  if (options_.data_dir.empty()) return dht::make_memory_storage();
  dht::RocksdbOptions disk = to_disk_options(options_);
  disk.max_open_files = static_cast<int>(budget_.table_files);
  disk.sync_durations = &storage_syncs_;
  return parts.open_data_dir(disk);
}

dht::NodeOptions Service::node_options() {
  dht::NodeOptions node = to_node_options(options_);
  if (has_random_port_) node.greeting_wait = {};
  node.member_file = dht::node::kNoMemberFile;  // the service opens it
  // The node's last warning is about NodeOptions, and the stop sequence has said more exactly what is left behind.
  node.log = [this](dht::LogLevel level, std::string_view line) {
    if (!is_ending_) log_(level, line);
  };
  node.on_failure = std::bind_front(&Service::on_node_failure, this);
  return node;
}

void Service::start() {
  membership_thread_.start();
  for (auto& loop : serving_) {
    busy_.push_back(asio::make_work_guard(loop));
    threads_.push_back(dht::base::start_thread("dht-loop", [&loop] {
      const dht::base::HandlerScope scope;  // a blocking call in a program's route would hold up other clients
      loop.run();
    }));
  }
  listener_->start();
}

std::optional<dht::Status> Service::run() {
  if (redis_->cluster_port != 0) repeat(kClusterViewInterval, [this] { redis_->cluster.current(); });
  repeat(kMembersInterval, [this] {
    redis_->sentinel.watch_members();
    if (sentinel_port_) sentinel_port_->tick();
    give_back_scripts();
  });
  repeat(CredentialFiles::kPollInterval, [this] {
    credentials_.poll();
    doctor_->tick(admin_->status(), {.expiries = own_expiries(credentials_),
                                     .has_refused_file = credentials_.has_refused_file(),
                                     .has_new_certificate = credentials_.take_certificate_change(),
                                     .refused_calls = redis_->unsupported.collect_recent(steady_now()),
                                     .old_intents = inspection().old_intents()});
  });
  repeat(kLargeValuesPeriod, [this] { inspection().large_values.begin_period(); });
  repeat(kCollectionFillInterval,
         [this] { collection_fill_.check(inspection().large_values.largest_collection_bytes(), steady_now()); });
  const auto until_the_end = asio::make_work_guard(control_);
  control_.run();
  return result_;
}

void Service::begin_stop() {
  scheduler_->post([this] {
    if (state_ != ServiceState::serving) return;
    redis_->sentinel.announce_stop();
    if (sentinel_port_) sentinel_port_->begin_stop();
    if (script_router_) script_router_->begin_stop();
    stop_sequence_->begin();
  });
}

void Service::ping(std::function<void()> answer) {
  scheduler_->post([this, answer = std::move(answer)] {
    if (!must_return_) answer();
  });
}

void Service::abort(std::string reason) {
  asio::post(control_, [this, reason = std::move(reason)] {
    result_ = stop_sequence_->cut_short(reason);
    control_.stop();
  });
}

}  // namespace dhtd
