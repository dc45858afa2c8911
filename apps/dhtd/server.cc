#include "server.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <stdexcept>
#include <utility>

#include <asio/ip/host_name.hpp>
#include <fmt/format.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <dht/types.h>

#include "data_dir.h"
#include "http/http_protocol.h"
#include "redis/redis_session.h"

namespace dhtd {
namespace {

http::Limits to_limits(const Options& options) {
  http::Limits limits;
  limits.max_key_bytes = options.max_key_bytes;
  limits.max_value_bytes = options.max_value_bytes;
  limits.max_batch_bytes = options.max_batch_bytes;
  limits.max_in_flight = options.max_in_flight;
  return limits;
}

/// The destructor of Server waits at most this long until the last answers are sent.
constexpr std::chrono::milliseconds kLastAnswers{1000};

/// See SlotMapCache::current.
constexpr std::chrono::milliseconds kClusterViewInterval{100};

/// Two signals to stop within this time count as one.
constexpr std::chrono::milliseconds kOneSignal{100};

/// These signals usually mean: read the configuration again.
constexpr std::array<std::pair<int, const char*>, 3> kReloadSignals{
    {{SIGHUP, "SIGHUP"}, {SIGUSR1, "SIGUSR1"}, {SIGUSR2, "SIGUSR2"}}};

unsigned thread_count(const Options& options) {
  if (options.threads != 0) return options.threads;
  return std::max(1u, std::thread::hardware_concurrency());
}

/// Throws std::runtime_error if the limit of open files is too low.
DescriptorBudget descriptor_budget(const Options& options, const dht::LogSink& log) {
  rlimit limit{RLIM_INFINITY, RLIM_INFINITY};
  getrlimit(RLIMIT_NOFILE, &limit);
  const DescriptorNeeds needs{.threads = thread_count(options),
                              .is_durable = !options.data_dir.empty(),
                              .max_connections = options.max_connections,
                              .ports = 1U + options.redis_port.has_value() + options.redis_cluster_port.has_value()};
  const auto budget = divide_descriptors(limit.rlim_cur, needs);
  if (!budget) {
    throw std::runtime_error(fmt::format(
        "the limit of open files is {}, but this node needs {} with {} threads. Raise the limit (ulimit -n; "
        "LimitNOFILE= for systemd), or lower --threads",
        limit.rlim_cur, least_descriptors(needs), needs.threads));
  }
  if (budget->clients < options.max_connections) {
    log(dht::LogLevel::warning,
        fmt::format(
            "at most {} connections of clients, and not {} (option --max-connections), because the limit of open files "
            "is {}. Raise this limit for more (ulimit -n; LimitNOFILE= for systemd)",
            budget->clients, options.max_connections, limit.rlim_cur));
  }
  return *budget;
}

/// Returns the host without the brackets of an IPv6 address, because dht::Address stores it without them.
std::string bare_host(const std::string& host) {
  const bool bracketed = host.size() > 2 && host.front() == '[' && host.back() == ']';
  return bracketed ? host.substr(1, host.size() - 2) : host;
}

/// Returns the host names that clients may use. They include all names in the options, which clients and nodes use.
http::AllowedHosts allowed_hosts(const Options& options) {
  http::AllowedHosts hosts(options.allowed_hosts);
  std::error_code ignored;  // on an error `host_name` returns an empty name
  hosts.add(asio::ip::host_name(ignored));
  for (const std::string& name : {options.host, options.advertise, options.name})
    hosts.add(name);
  for (const dht::NamedAddress& peer : dht::parse_peer_list(options.join).value_or(std::vector<dht::NamedAddress>()))
    hosts.add(peer.address.host);
  return hosts;
}

std::string why_no_join(const Options& options, const listener::ListeningSockets& bound) {
  if (!options.advertise.empty() || !bound.has_wildcard()) return {};
  return fmt::format(
      "Nothing was changed: this node listens on '{}', which is no address that other nodes can connect to. Start the "
      "node with --advertise HOST:PORT.",
      options.host);
}

}  // namespace

Server::Server(const Options& options, dht::LogSink log)
    : log_(std::move(log)),
      limits_(to_limits(options)),
      budget_(descriptor_budget(options, log_)),
      serving_(thread_count(options)),
      signals_(control_),
      scheduler_(std::in_place, serving_.front()) {
  for (const int signal : {SIGTERM, SIGINT, SIGQUIT})
    signals_.add(signal);
  for (const auto& [signal, name] : kReloadSignals)
    signals_.add(signal);
  std::vector<listener::ListenerPort> ports = open_ports(options);
  const listener::ListeningSockets& bound = ports.front().sockets;
  const std::uint16_t cluster_port = options.redis_cluster_port ? ports.back().sockets.port : 0;
  transport_ =
      dht::make_tcp_transport(loops(), {.max_queue_bytes = dht::queue_bytes_for(options.max_value_bytes), .log = log_});
  storage_ = options.data_dir.empty() ? dht::make_memory_storage() : open_data_dir(options, budget_.table_files, log_);
  node_ = std::make_unique<dht::Node>(
      node_options(options, bound.port, cluster_port),
      dht::NodeParts{.scheduler = &*scheduler_, .transport = transport_.get(), .storage = storage_.get()});
  admin_ = std::make_unique<NodeClusterAdmin>(*node_, why_no_join(options, bound));
  table_ = std::make_unique<ClosableTable>(*node_, *admin_, state_);
  router_ = std::make_unique<HttpRouter>(*table_, *admin_, limits_, state_, allowed_hosts(options));
  redis_.emplace(redis_parts(options, cluster_port));
  announce(options, bound);

  listener::ListenerOptions serve;
  serve.timeouts.idle = options.idle_timeout;
  serve.timeouts.header = options.header_timeout;
  serve.max_connections = budget_.clients;
  serve.spare_connections = budget_.spare;
  serve.max_batching_delay = std::chrono::microseconds(options.max_batching_delay_us);
  serve.log = log_;
  listener_ = std::make_unique<listener::Listener>(loops(), std::move(ports), std::move(serve),
                                                   [this](asio::ip::tcp::socket socket, std::string_view leftover) {
                                                     transport_->adopt(std::move(socket), leftover);
                                                   });
  stop_sequence_ = std::make_unique<StopSequence>(
      StopSequence::Parts{*admin_, *scheduler_, state_, log_, [this] { listener_->finish(); },
                          [this] { return listener_->has_finished(); }, [this] { return listener_->connections(); },
                          [this](int exit_code) { end(exit_code); }, !options.data_dir.empty()},
      options.stop_timeout);
}

void Server::end(int exit_code) {
  asio::post(control_, [this, exit_code] {
    if (exit_code_ == 0) exit_code_ = exit_code;
    control_.stop();
  });
}

Server::~Server() {
  // Stop the loops first: no task may run while the objects that it uses are destroyed.
  busy_.clear();
  for (auto& loop : serving_)
    loop.stop();
  for (auto& thread : threads_)
    thread.join();
  listener_->stop_taking_requests();
  state_ = ServiceState::left;  // the table now refuses the further steps of unfinished commands
  node_.reset();                // the node answers all unfinished requests
  transport_.reset();
  scheduler_.reset();  // destroys waiting tasks; their requests get a 503
  listener_->write_last_answers(kLastAnswers);
}

std::vector<asio::io_context*> Server::loops() {
  std::vector<asio::io_context*> loops;
  for (auto& loop : serving_)
    loops.push_back(&loop);
  return loops;
}

/// The first port is the node's own. The port of cluster clients, if there is one, is the last.
std::vector<listener::ListenerPort> Server::open_ports(const Options& options) {
  const auto make_http = [this] { return std::make_unique<http::HttpProtocol>(*router_, limits_); };
  const auto make_redis = [this](redis::View view) {
    return [this, view] { return std::make_unique<redis::RedisProtocol>(*redis_, view); };
  };
  std::vector<listener::ListenerPort> ports;
  ports.push_back({bind(options.host, options.port), {make_http, make_redis(redis::View::one_redis)}});
  const auto add = [&](std::uint16_t port, redis::View view, std::string_view clients) {
    ports.push_back({bind(options.host, port), {make_redis(view)}});
    log_(dht::LogLevel::info, fmt::format("port {} is open for {}", ports.back().sockets.port, clients));
  };
  if (options.redis_port) add(*options.redis_port, redis::View::one_redis, "Redis clients");
  if (options.redis_cluster_port) add(*options.redis_cluster_port, redis::View::cluster, "clients of Redis Cluster");
  return ports;
}

redis::RedisParts Server::redis_parts(const Options& options, std::uint16_t cluster_port) {
  return {.table = *table_,
          .admin = *admin_,
          .limits = limits_,
          .exec_needs_one_slot = options.exec_needs_one_slot,
          .cluster_port = cluster_port,
          .now = [] { return dht::Instant{std::chrono::steady_clock::now().time_since_epoch()}; },
          .wall_ms = [] { return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1); },
          .process_facts =
              [this, max_memory_bytes = options.max_memory_bytes] {
                return redis::ProcessFacts{.version = DHTD_VERSION,
                                           .process_id = static_cast<std::uint64_t>(getpid()),
                                           .is_durable = storage_->is_durable(),
                                           .memory_bytes = storage_->memory_bytes(),
                                           .max_memory_bytes = max_memory_bytes,
                                           .clients = listener_->clients(),
                                           .max_clients = budget_.clients};
              }};
}

void Server::refresh_cluster_view() {
  redis_->cluster.current();
  cluster_view_timer_.expires_after(kClusterViewInterval);
  cluster_view_timer_.async_wait([this](std::error_code stopped) {
    if (!stopped) refresh_cluster_view();
  });
}

listener::ListeningSockets Server::bind(const std::string& host, std::uint16_t port) {
  listener::ListeningSockets bound = listener::bind_all(host, port, loops());
  for (const std::string& warning : bound.warnings)
    log_(dht::LogLevel::warning, warning);
  return bound;
}

dht::NodeOptions Server::node_options(const Options& options, std::uint16_t port, std::uint16_t cluster_port) {
  dht::NodeOptions node;
  node.listen = to_string(dht::Address{bare_host(options.host), port});
  node.advertise = options.advertise.empty() ? node.listen : options.advertise;
  node.name = options.name.empty() ? node.advertise : options.name;
  if (cluster_port != 0) node.metadata = redis::metadata_for(cluster_port);
  node.join = options.join;
  node.expect = options.expect;
  node.partitions = options.partitions;
  node.replicas = options.replicas;
  node.when_full = options.when_full;
  if (options.lease_ms) node.lease = std::chrono::milliseconds(*options.lease_ms);
  node.max_key_bytes = options.max_key_bytes;
  node.max_value_bytes = options.max_value_bytes;
  node.max_memory_bytes = options.max_memory_bytes;
  node.return_patience = options.return_patience;
  node.log = log_;
  node.on_failure = [this](std::string_view) { end(node_->may_start_again() ? kStartAgain : kStorageFailed); };
  return node;
}

void Server::announce(const Options& options, const listener::ListeningSockets& bound) const {
  const bool public_address = std::any_of(bound.endpoints.begin(), bound.endpoints.end(),
                                          [](const auto& endpoint) { return !endpoint.address().is_loopback(); });
  if (public_address) {
    log_(dht::LogLevel::warning,
         fmt::format("other machines may reach {}, and there is no authentication yet: keep the port behind a firewall",
                     options.host));
  }
  log_(dht::LogLevel::info, fmt::format("listening on {} as \"{}\"",
                                        to_string(dht::Address{bare_host(options.host), bound.port}), node_->name()));
}

int Server::run() {
  for (auto& loop : serving_) {
    busy_.push_back(asio::make_work_guard(loop));
    threads_.emplace_back([&loop] { loop.run(); });
  }
  listener_->start();
  if (redis_->cluster_port != 0) refresh_cluster_view();
  await_signal();
  control_.run();
  return exit_code_;
}

void Server::await_signal() {
  signals_.async_wait([this](std::error_code error, int signal) {
    if (!error) on_signal(signal);
  });
}

void Server::on_signal(int signal) {
  const auto reload = std::ranges::find(kReloadSignals, signal, &std::pair<int, const char*>::first);
  if (reload != kReloadSignals.end()) {
    log_(dht::LogLevel::info,
         fmt::format("{}: nothing was reread, and this node goes on. To apply changed options, restart it",
                     reload->second));
    return await_signal();
  }
  const auto now = std::chrono::steady_clock::now();
  // The command `timeout` and terminals may send one signal twice: to the process, and to its process group.
  if (stopping_since_ && now - *stopping_since_ < kOneSignal) return await_signal();
  if (stopping_since_) {
    exit_code_ = stop_sequence_->cut_short(signal);
    was_cut_short_ = true;
    return control_.stop();
  }
  stopping_since_ = now;
  await_signal();
  scheduler_->post([this] {
    table_->note_cluster();
    stop_sequence_->begin();
  });
}

}  // namespace dhtd
