#include "routes/program_routes.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <stdexcept>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "admin/gate.h"
#include "base/accounting/log_budget.h"
#include "base/letter_case.h"
#include "http/target.h"
#include "http/text.h"

std::optional<std::string> dht::HttpRequest::parameter(std::string_view name) const {
  return dhtd::http::query_value(query, name);
}

std::optional<std::string> dht::HttpRequest::header(std::string_view name) const {
  std::optional<std::string> joined;
  for (std::string_view rest = header_lines; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find("\r\n"));
    rest.remove_prefix(std::min(rest.size(), line.size() + 2));
    const std::size_t colon = line.find(':');
    if (colon == std::string_view::npos || !dhtd::http::equal_ignoring_case(line.substr(0, colon), name)) continue;
    joined = joined ? *joined + ", " : "";
    joined->append(dhtd::http::trim(line.substr(colon + 1)));
  }
  return joined;
}

namespace dhtd {
namespace {

/// Returns no method at all for a name that a route cannot have.
PathMethods methods_named(std::string_view name) noexcept {
  using enum http::Method;
  if (name == "GET") return {.reads = PathMethods::set_of(get, head)};
  if (name == "PUT") return {.changes = PathMethods::set_of(put)};
  if (name == "POST") return {.changes = PathMethods::set_of(post)};
  return {.changes = name == "DELETE" ? PathMethods::set_of(del) : 0};
}

bool is_made_of(std::string_view text, std::string_view signs) noexcept {
  return std::ranges::all_of(text,
                             [signs](char c) { return dht::base::is_alphanumeric(c) || signs.find(c) != signs.npos; });
}

std::string_view fault_of(const dht::HttpRoute& route) {
  const PathMethods methods = methods_named(route.method);
  if ((methods.reads | methods.changes) == 0) return "the method must be GET, PUT, POST or DELETE";
  if (!route.path.starts_with('/') || !is_made_of(route.path, "/-._~:@"))
    return "the path must begin with a slash, and have only letters, digits and /-._~:@";
  for (const std::string_view reserved : {"/db/", "/kv/", "/dht/"}) {
    if (route.path.starts_with(reserved)) return "paths below /db/, /kv/ and /dht/ are reserved";
  }
  return route.handler ? "" : "it has no handler";
}

/// Throws std::invalid_argument if the field could change where the head or the body of the answer ends.
std::string header_line(std::string_view name, std::string_view value) {
  const auto is_name = [name](std::string_view other) { return http::equal_ignoring_case(name, other); };
  const auto is_control = [](char c) { return c != '\t' && (static_cast<unsigned char>(c) < 0x20 || c == 0x7f); };
  if (name.empty() || !is_made_of(name, "!#$%&'*+-.^_`|~") || std::ranges::any_of(value, is_control) ||
      is_name("content-length") || is_name("transfer-encoding") || is_name("connection"))
    throw std::invalid_argument(fmt::format("the header field \"{}\" cannot be sent", name));
  return fmt::format("{}: {}\r\n", name, value);
}

std::string header_lines(const dht::HttpResponse& response) {
  if (response.status < 200 || response.status > 599)
    throw std::invalid_argument(fmt::format("the status {} is not from 200 to 599", response.status));
  const bool has_own_type = std::ranges::any_of(
      response.headers, [](const auto& field) { return http::equal_ignoring_case(field.first, "content-type"); });
  std::string lines =
      response.content_type.empty() || has_own_type ? "" : header_line("Content-Type", response.content_type);
  for (const auto& [name, value] : response.headers)
    lines += header_line(name, value);
  return lines;
}

}  // namespace

/// Owns the responders of unanswered requests, because a responder must not outlive the server's connections.
class ProgramRoutes::Waiting {
 public:
  explicit Waiting(dht::LogSink log) : log_(std::move(log)) { gate_.open(*this); }

  std::uint64_t add(std::string_view path, http::Responder responder) {
    const std::lock_guard lock(mutex_);
    requests_.emplace(++last_id_, Request{path, std::move(responder)});
    return last_id_;
  }
  void answer(std::uint64_t id, const dht::HttpResponse& response) try {
    const std::string lines = header_lines(response);
    finish(id, [&](Request& request) {
      request.responder.send({response.status, http::ContentType::none, 0, lines, response.body});
    });
  } catch (const std::invalid_argument& error) {
    fail(id, error.what());
  }
  /// The cause goes only to the log, because the client may have no right to see it.
  void fail(std::uint64_t id, std::string_view cause) {
    finish(id, [&](Request& request) {
      failures_.write(log_, std::chrono::steady_clock::now().time_since_epoch(), dht::LogLevel::error,
                      fmt::format("the handler of {} has failed: {}", request.path, cause));
      request.responder.fail({500, "handler_failed", "The handler of this path has failed. The log has the cause."});
    });
  }
  void close() {
    gate_.close();
    std::map<std::uint64_t, Request> dropped;  // each responder answers with 503 after the lock is released
    const std::lock_guard lock(mutex_);
    dropped.swap(requests_);
  }

 private:
  struct Request {
    std::string_view path;  ///< of the route
    http::Responder responder;
  };

  template <typename Answer>
  void finish(std::uint64_t id, Answer answer) {
    const auto pass = gate_.enter();
    if (!pass) return;
    std::unique_lock lock(mutex_);
    auto request = requests_.extract(id);
    lock.unlock();
    if (request) answer(request.mapped());
  }

  const dht::LogSink log_;
  dht::base::LogBudget failures_;
  Gate<Waiting> gate_;
  std::mutex mutex_;  // guards the members below
  std::map<std::uint64_t, Request> requests_;
  std::uint64_t last_id_ = 0;
};

/// Fails its request if the last owner has given no answer.
class ProgramRoutes::Ticket {
 public:
  Ticket(std::shared_ptr<Waiting> waiting, std::uint64_t id) noexcept : waiting_(std::move(waiting)), id_(id) {}
  ~Ticket() { fail("it gave no answer"); }
  Ticket(const Ticket&) = delete;
  Ticket& operator=(const Ticket&) = delete;

  void answer(const dht::HttpResponse& response) { waiting_->answer(id_, response); }
  void fail(std::string_view cause) { waiting_->fail(id_, cause); }

 private:
  const std::shared_ptr<Waiting> waiting_;
  const std::uint64_t id_;
};

void check_program_routes(std::span<const dht::HttpRoute> routes) {
  for (const dht::HttpRoute& route : routes) {
    const auto is_same = [&](const dht::HttpRoute& one) {
      return one.method == route.method && one.path == route.path;
    };
    const std::string_view fault = std::ranges::count_if(routes, is_same) > 1 ? "it is listed twice" : fault_of(route);
    if (!fault.empty())
      throw std::invalid_argument(fmt::format("the route \"{} {}\" is invalid: {}", route.method, route.path, fault));
  }
}

ProgramRoutes::ProgramRoutes(std::span<const dht::HttpRoute> routes, dht::Table& table, access::AuditLog& audit,
                             dht::LogSink log)
    : given_(routes), table_(table), audit_(audit), waiting_(std::make_shared<Waiting>(std::move(log))) {
  static_assert(static_cast<int>(dht::HttpRole::operate) == static_cast<int>(access::Role::operate));
  static_assert(static_cast<int>(dht::HttpRole::observe) == static_cast<int>(access::Role::observe));
  for (const dht::HttpRoute& route : routes) {
    PathMethods methods;  // of all routes with this path, for the Allow field
    for (const dht::HttpRoute& other : routes) {
      const PathMethods more = other.path == route.path ? methods_named(other.method) : PathMethods{};
      methods = {.reads = methods.reads | more.reads, .changes = methods.changes | more.changes};
    }
    const auto role = route.role.value_or(route.method == "GET" ? dht::HttpRole::read : dht::HttpRole::write);
    routes_.push_back({route.path, HttpOperation::other, static_cast<access::Role>(role), methods, true});
  }
}

const Route* ProgramRoutes::find(std::string_view path, http::Method method) const {
  // Match the path that the handler will see. Otherwise an escape could lead past a route with a higher role.
  std::string space;
  const std::string_view decoded = http::percent_decode(path, space).value_or(path);
  const Route* best = nullptr;
  std::pair<bool, std::size_t> best_rank;
  for (std::size_t i = 0; i < routes_.size(); ++i) {
    const std::pair rank(methods_named(given_[i].method).takes(method), routes_[i].path.size());
    if (!routes_[i].matches(decoded) || rank <= best_rank) continue;
    best = &routes_[i];
    best_rank = rank;
  }
  return best;
}

void ProgramRoutes::handle(const Route& route, const http::Request& request, http::Responder responder) {
  std::string space;
  const auto path = http::percent_decode(request.path, space);
  if (!path) return responder.fail({400, "bad_request", "The path has a % without two hexadecimal digits after it."});
  const auto ticket = std::make_shared<Ticket>(waiting_, waiting_->add(route.path, std::move(responder)));
  try {
    given_[static_cast<std::size_t>(&route - routes_.data())].handler(
        {*path, request.query, request.body, table_for(*request.account), request.account->token().name,
         request.account->token().prefix, request.header_lines},
        [ticket](const dht::HttpResponse& response) { ticket->answer(response); });
  } catch (const std::exception& error) {
    ticket->fail(error.what());
  } catch (...) {
    ticket->fail("it threw something that is no std::exception");
  }
}

dht::Table& ProgramRoutes::table_for(const access::Account& client) {
  const std::lock_guard lock(mutex_);
  return accounts_.try_emplace(&client, table_, audit_, client.token(), client.refusal_reason()).first->second.table();
}

void ProgramRoutes::close() { waiting_->close(); }

}  // namespace dhtd
