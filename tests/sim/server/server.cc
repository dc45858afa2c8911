#include "server.h"

#include <algorithm>
#include <utility>

#include <dht/detail/node_hooks.h>

#include "node/member_queries.h"
#include "redis/command_table.h"
#include "redis/scripts/script_messages.h"

namespace sim::server {

Server::Server(Parts parts, std::uint64_t seed)
    : parts_(std::move(parts)),
      dice_(seed),
      scripts_(parts_.scheduler, dice_.roll()),
      audit_(parts_.log, clock()),
      http_requests_("http", dhtd::http_operation_labels(), {.now = clock()}),
      redis_requests_("redis", dhtd::redis::command_labels(), {.now = clock()}),
      admin_(parts_.node, ""),
      observed_table_(parts_.node, parts_.seen),
      table_(observed_table_, state_),
      access_(table_, audit_, {.has_tokens = true}),
      activity_({.now = clock(), .wall_ms = [this] { return static_cast<std::int64_t>(parts_.scheduler.wall_ms()); }}),
      reporter_(activity_, dht::detail::NodeHooks::inspection(parts_.node).large_values, parts_.scheduler, {}),
      router_({admin_, limits_, state_, audit_, reporter_, {}}),
      redis_(redis_parts()),
      http_protocol_(router_, limits_, http_requests_),
      redis_protocol_(redis_, dhtd::redis::View::one_redis),
      script_router_(redis_, scripts_, dht::detail::NodeHooks::inspection(parts_.node).queries),
      stop_sequence_(stop_parts(), std::nullopt) {
  if (dice_.percent(25)) limits_.max_in_flight = 1 + dice_.below(8);
  std::vector<dhtd::access::Token> tokens;
  for (const char* const name : kTokens)
    tokens.push_back({name, dhtd::access::Role::write, "", dhtd::access::sha256_of(name)});
  access_.set_tokens(tokens);
  admin_.read_lease_from(dht::detail::NodeHooks::inspection(parts_.node).lease);
  redis_.exec_by_slot = parts_.runs_by_slot;
  redis_.accounts = &access_;
  redis_.lua = &script_router_;
  dht::detail::NodeHooks::inspection(parts_.node).queries.set_answerer(std::bind_front(&Server::answer_member, this));
  give_back_scripts_regularly();
}

Server::~Server() {
  has_crashed_ = parts_.scheduler.is_crashed();
  const std::vector<std::shared_ptr<Connection>> last = connections();
  parts_.scheduler.crash();  // destroys the waiting tasks
  for (const auto& connection : last)
    connection->end(has_crashed_);
}

std::function<Instant()> Server::clock() const {
  return [this] { return parts_.scheduler.now(); };
}

dhtd::redis::RedisParts Server::redis_parts() {
  return {.unchecked_table = table_,
          .admin = admin_,
          .limits = limits_,
          .now = clock(),
          .wall_us = [this] { return static_cast<std::int64_t>(parts_.scheduler.wall_ms()) * 1000; },
          .process_facts = [] { return dhtd::redis::ProcessFacts{}; },
          .requests = redis_requests_,
          .log_sink = std::bind_front(&Server::log_for_redis, this)};
}

void Server::log_for_redis(dht::LogLevel level, std::string_view line) {
  parts_.log(level, line);
  if (has_crashed_ || !line.starts_with("an element of")) return;
  parts_.seen.logged_losses.emplace_back(line);
  if (parts_.seen.is_healed) parts_.seen.wrong("no element lost", fmt::format("without a fault, {}", line));
}

dhtd::StopSequence::Parts Server::stop_parts() {
  return {.admin = admin_,
          .scheduler = parts_.scheduler,
          .state = state_,
          .log = parts_.log,
          .finish_connections = [this] { std::ranges::for_each(open_, &Connection::finish); },
          .connections_have_finished = [this] { return open_connections() == 0 && redis_.blocked_clients == 0; },
          .open_connections = [this] { return open_connections(); },
          .end = parts_.on_stopped,
          .comes_back = parts_.is_durable,
          .copied_bytes = [this] { return parts_.node.metrics().copied_bytes.load(); },
          .after_hand_over = [this] { script_router_.give_back_calls(); }};
}

void Server::answer_member(const std::string& question, dht::Function<void(std::string)> reply) {
  script_router_.answer(question, [this, reply = std::move(reply)](std::string answer) mutable {
    const auto outcome = dhtd::redis::decode_script_outcome(answer);
    if (outcome && !outcome->error) parts_.seen.reach("forwarded_script");
    reply(std::move(answer));
  });
}

void Server::give_back_scripts_regularly() {
  script_router_.give_back_calls();
  members_timer_ = parts_.scheduler.call_later(250ms, [this] { give_back_scripts_regularly(); });
}

std::shared_ptr<Connection> Server::accept(Protocol protocol, Connection::Receiver receiver) {
  dhtd::listener::Protocol& http = http_protocol_;
  auto connection = std::make_shared<Connection>(
      Connection::Parts{parts_.scheduler, protocol == Protocol::http ? http : redis_protocol_, access_, parts_.memory,
                        recorder_, scripts_, parts_.seen},
      std::move(receiver), dice_.roll());
  free_closed_connections();
  open_.push_back(connection);
  accepted_.push_back(connection);
  flows_.push_back(connection->client().weak_from_this());
  return connection;
}

void Server::begin_stop() {
  script_router_.begin_stop();
  stop_sequence_.begin();
}

void Server::detach() {
  std::ranges::for_each(open_, &Connection::stop_taking_requests);
  script_router_.stop();
  scripts_.stop();
  admin_.detach();
  state_ = dhtd::ServiceState::left;
}

void Server::free_closed_connections() {
  std::erase_if(open_, [](const auto& connection) { return !connection->is_open(); });
}

std::size_t Server::open_connections() {
  free_closed_connections();
  return open_.size();
}

std::vector<std::shared_ptr<Connection>> Server::connections() const {
  std::vector<std::shared_ptr<Connection>> alive;
  for (const auto& connection : accepted_) {
    if (!connection.expired()) alive.push_back(connection.lock());
  }
  return alive;
}

std::string Server::remains() {
  if (open_connections() != 0) return "an open connection";
  if (redis_.blocked_clients != 0) return "a blocked client";
  if (!connections().empty()) return "a request of a closed connection";
  if (!std::ranges::all_of(flows_, [](const auto& flow) { return flow.expired(); })) return "an operation of a flow";
  if (!scripts_.is_idle()) return "a script";
  return parts_.memory.used_bytes() != 0 ? "request memory" : "";
}

}  // namespace sim::server
