#include "client/server_pool.h"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>

#include "base/backoff.h"

namespace dht::client {
namespace {

using std::chrono::milliseconds;
using State = Link::State;

constexpr milliseconds kShortestBackOff{20};
constexpr milliseconds kLongestBackOff{1000};
/// A server that does not answer delays the attempt at the next one by this time.
constexpr milliseconds kHeadStart{100};
/// Longer than the transport's own limits, whose diagnosis is more exact.
constexpr milliseconds kLongestGreeting{7000};
/// Behind a load balancer, the next attempt may reach another server.
constexpr std::uint32_t kRefusalsBeforeGivingUp = 4;
constexpr std::size_t kMostNamedServers = 3;
constexpr const char* kIsNoMember = "leads to a node that is down, or has left the cluster";

/// The higher the rank, the more a failure tells. Above zero, waiting is unlikely to help.
int rank_of(std::error_code failure) {
  if (failure == Errc::access_denied) return 3;
  if (failure == Errc::conflict) return 2;
  return failure == Errc::incompatible ? 1 : 0;
}

}  // namespace

ServerPool::ServerPool(const ClientOptions& options, Transport& transport, const Partitioner& partitioner,
                       std::uint64_t seed)
    : options_(options),
      transport_(transport),
      partitioner_(partitioner),
      random_(static_cast<std::minstd_rand::result_type>(seed % std::minstd_rand::modulus)) {
  std::string bad_item;
  const auto seeds = parse_peer_list(options.servers, &bad_item);
  if (!seeds) throw std::invalid_argument(fmt::format("\"{}\" in ClientOptions::servers is not HOST:PORT", bad_item));
  if (seeds->empty()) throw std::invalid_argument("ClientOptions::servers is empty; it needs at least one HOST:PORT");
  for (const NamedAddress& server : *seeds)
    links_.try_emplace(server.address, Link{.peer = {server.address}, .is_seed = true});
}

// Choosing and sending.

PartitionId ServerPool::partition_of(std::string_view key) const noexcept {
  const auto partitions = static_cast<std::uint32_t>(routes_.primaries.size());
  return partitioner_.partition_of(key, partitions) % partitions;
}

Link* ServerPool::choose(std::string_view key, Instant now) {
  if (!key.empty() && !routes_.primaries.empty()) {
    const std::uint32_t primary = routes_.primaries[partition_of(key)];
    Link* const direct = primary == wire::Routes::kNoPrimary ? nullptr : by_member_[primary];
    if (direct != nullptr && direct->state == State::ready) return direct;
    if (direct != nullptr) open(*direct, now);
    // A node that is not ready may be cut off, and would leave the outcome of a write open.
    const bool is_coming =
        direct != nullptr && direct->state == State::greeting && now < direct->probed_at + kHeadStart;
    if (is_coming && !ready_.empty() && !ready_.front()->is_node_ready) return nullptr;
  }
  if (!ready_.empty()) return ready_.front();
  open_next(now);
  return nullptr;
}

Link* ServerPool::find(const Address& address) {
  const auto found = links_.find(address);
  return found == links_.end() ? nullptr : &found->second;
}

std::error_code ServerPool::send(Link& link, wire::MessageType type, std::string_view payload, Instant now) {
  const SendResult sent = transport_.send(link.peer, Lane::request, {static_cast<std::uint16_t>(type), payload});
  if (sent.error || sent.connection == link.connection) return sent.error;
  // The transport has opened a new connection, on which the server refuses everything before a greeting.
  drain(link, {Errc::unreachable, "has closed the connection"}, now);
  return Errc::unreachable;
}

void ServerPool::release(Link& link) {
  if (--link.in_flight == 0 && link.state == State::draining) close(link);
}

// Opening and closing.

void ServerPool::open(Link& link, Instant now) {
  if (link.state != State::closed || (link.failures > 0 && now < link.retry_at)) return;
  link.state = State::greeting;
  link.node = {};
  link.has_other_cluster = false;
  opened_at_ = now;
  ask_for_routes(link, now);
}

/// Opens the link that has failed least often, and of these a random one, so that clients spread over the seeds.
void ServerPool::open_next(Instant now) {
  const auto is_greeting = [](const auto& item) { return item.second.state == State::greeting; };
  if (now < opened_at_ + kHeadStart && std::ranges::any_of(links_, is_greeting)) return;
  Link* best = nullptr;
  std::pair<std::uint32_t, std::uint64_t> best_rank;
  for (auto& [address, link] : links_) {
    if (link.state != State::closed || (link.failures > 0 && now < link.retry_at)) continue;
    const std::pair<std::uint32_t, std::uint64_t> rank{link.failures, random_()};
    if (best != nullptr && rank >= best_rank) continue;
    best = &link;
    best_rank = rank;
  }
  if (best != nullptr) open(*best, now);
}

Instant ServerPool::next_attempt(Instant now) const {
  Instant next = now + kHeadStart;
  for (const auto& [address, link] : links_) {
    if (link.state == State::closed && link.retry_at > now) next = std::min(next, link.retry_at);
  }
  return next;
}

void ServerPool::drain(Link& link, Status cause, Instant now) {
  if (link.state == State::closed || link.state == State::draining) return;
  if (options_.log) {
    const bool is_news = link.failures == 0 || cause.message != link.failure.message;
    options_.log(is_news ? LogLevel::warning : LogLevel::debug, to_string(link.peer.address) + " " + cause.message);
  }
  // Another address may have failed long ago. So all get a new chance before the client gives its cluster up.
  if (link.state == State::ready && ready_.size() == 1) {
    for (auto& [address, other] : links_)
      other.failures = 0;
  }
  link.state = State::draining;
  link.failure = std::move(cause);
  link.retry_at = now + base::backoff_delay(++link.failures, kShortestBackOff, kLongestBackOff, random_());
  index_links();
  if (link.in_flight == 0) close(link);
  if (ready_.empty()) consider_new_cluster();
}

void ServerPool::close(Link& link) {
  transport_.disconnect(link.peer);
  link.state = State::closed;
  link.connection = 0;
  link.greeting = link.probe = 0;
}

// Routes.

void ServerPool::ask_for_routes(Link& link, Instant now) {
  link.probe = ++probes_;
  link.probed_at = now;
  const std::string payload =
      wire::encode(wire::RoutesRequest{{.request = link.probe, .revision = revision_}, cluster_});
  if (link.state == State::ready) {
    if (send(link, wire::MessageType::routes, payload, now)) link.probe = 0;
    return;
  }
  link.greeting = link.probe;
  const SendResult sent =
      transport_.send(link.peer, Lane::request, {static_cast<std::uint16_t>(wire::MessageType::routes), payload});
  link.connection = sent.connection;
  if (sent.error) drain(link, {Errc::unreachable, "cannot be reached"}, now);
}

void ServerPool::probe(Link& link, Duration pause, Instant now) {
  if (link.state == State::ready && link.probe == 0 && now - link.probed_at >= pause) ask_for_routes(link, now);
}

void ServerPool::get_second_opinion(const Link& suspect, Duration pause, Instant now) {
  std::vector<Link*> others = ready_;
  std::erase_if(others, [&](const Link* link) { return link == &suspect || link->probe != 0; });
  others.empty() ? open_next(now) : probe(*others[random_() % others.size()], pause, now);
}

void ServerPool::check(Instant now) {
  for (auto& [address, link] : links_) {
    if (std::exchange(link.has_new_input, false)) link.heard_at = now;
    if (link.state == State::greeting && now - link.probed_at >= kLongestGreeting)
      drain(link, {Errc::unreachable, "has not answered in time"}, now);
  }
}

Duration ServerPool::silence_of(const Link& link, Instant now) {
  return link.probe == 0 ? Duration::zero() : now - std::max(link.probed_at, link.heard_at);
}

Status ServerPool::judge(const wire::RoutesReply& reply) const {
  using enum wire::ServerState;
  if (reply.state == stopping) return {Errc::unreachable, "is stopping"};
  if (reply.state == no_cluster) return {Errc::no_cluster, "is still looking for its cluster"};
  if (reply.state == has_left)
    return {Errc::conflict, "has left its cluster, and has at most an old copy of some entries"};
  if (!cluster_ || reply.table == cluster_) return {};
  return {Errc::conflict,
          "belongs to another cluster than at first: it has joined one, or was restarted without its entries. Make a "
          "new client, or set ClientOptions::on_new_cluster"};
}

void ServerPool::on_routes(Link& link, std::string_view payload, Instant now) {
  auto reply = wire::decode_routes_reply(payload);
  if (!reply) return drain(link, {Errc::incompatible, "has sent a malformed reply"}, now);
  if (link.state == State::draining || reply->header.request != link.probe) return;
  link.probe = 0;
  link.node = reply->node;
  link.has_other_cluster = reply->state <= wire::ServerState::not_ready && cluster_ && reply->table != cluster_;
  if (Status refusal = judge(*reply)) return drain(link, std::move(refusal), now);
  if (!cluster_) {
    cluster_ = reply->table;
    has_new_cluster_ = former_cluster_ && std::exchange(former_cluster_, {}) != cluster_;
  }
  link.is_node_ready = reply->state == wire::ServerState::ready;
  if (std::exchange(link.state, State::ready) == State::greeting) {
    link.failures = 0;
    link.failure = {};
    index_links();
  }
  if (reply->routes && reply->header.revision > revision_) {
    revision_ = reply->header.revision;
    adopt(*std::move(reply->routes), now);
  }
  // A node that is down by the routes is used only while there is no other.
  while (!ready_.empty() && is_member(*ready_.front()) && !is_member(*ready_.back()))
    drain(*ready_.back(), {Errc::unreachable, kIsNoMember}, now);
}

void ServerPool::adopt(wire::Routes routes, Instant now) {
  std::vector<Link*> former_members = ready_;
  std::erase_if(former_members, [this](const Link* link) { return !is_member(*link); });
  routes_ = std::move(routes);
  if (routes_.partitioner != partitioner_.name()) routes_.primaries.clear();
  has_terms_ = !routes_.primaries.empty() && std::ranges::any_of(routes_.terms, [](Epoch term) { return term != 0; });
  std::map<Address, Link> kept;
  for (const wire::Routes::Member& member : routes_.members) {
    if (!options_.use_advertised_addresses) break;
    auto known = links_.extract(member.address);
    known ? void(kept.insert(std::move(known)))
          : void(kept.try_emplace(member.address, Link{.peer = {member.address}}));
  }
  std::erase_if(links_, [](const auto& item) { return !item.second.is_seed && item.second.state == State::closed; });
  links_.merge(kept);
  index_links();
  for (Link* const link : former_members) {
    if (!is_member(*link)) drain(*link, {Errc::unreachable, kIsNoMember}, now);
  }
}

bool ServerPool::is_member(const Link& link) const {
  return std::ranges::binary_search(routes_.members, link.node, {}, &wire::Routes::Member::id);
}

void ServerPool::index_links() {
  ready_.clear();
  for (auto& [address, link] : links_) {
    if (link.state == State::ready) ready_.push_back(&link);
  }
  std::shuffle(ready_.begin(), ready_.end(), random_);
  std::stable_partition(ready_.begin(), ready_.end(), [this](const Link* link) { return is_member(*link); });
  by_member_.clear();
  for (const wire::Routes::Member& member : routes_.members) {
    const auto to_node = std::ranges::find(ready_, member.id, &Link::node);
    by_member_.push_back(to_node != ready_.end() ? *to_node : find(member.address));
  }
}

/// Gives the client's cluster up if that is allowed, every address has failed, and one of them has another cluster.
void ServerPool::consider_new_cluster() {
  if (!options_.on_new_cluster || !cluster_) return;
  bool has_other_cluster = false;
  for (const auto& [address, link] : links_) {
    if (link.failures == 0 || link.in_flight > 0) return;
    has_other_cluster = has_other_cluster || link.has_other_cluster;
  }
  if (!has_other_cluster) return;
  // These servers no longer count as refusing the client.
  for (auto& [address, link] : links_) {
    if (!link.has_other_cluster) continue;
    link.failures = 0;
    link.failure = {};
  }
  former_cluster_ = std::exchange(cluster_, {});
  revision_ = 0;
  routes_ = {};
  has_terms_ = false;
  index_links();
}

// Failures.

Status ServerPool::failure() const {
  std::vector<const Link*> tried;
  for (const auto& [address, link] : links_) {
    if (link.failure || link.state == State::greeting) tried.push_back(&link);
  }
  std::ranges::stable_sort(tried, std::greater(), [](const Link* link) { return rank_of(link->failure.code); });
  Status result{.code = Errc::unreachable, .message = {}};
  if (!tried.empty() && tried.front()->failure) result.code = tried.front()->failure.code;
  tried.resize(std::min(tried.size(), kMostNamedServers));
  for (const Link* link : tried) {
    result.message += fmt::format("{}{} {}", result.message.empty() ? "" : "; ", to_string(link->peer.address),
                                  link->failure ? link->failure.message : "has not answered");
  }
  return result;
}

bool ServerPool::is_refused_everywhere() const {
  return std::ranges::all_of(links_, [](const auto& item) {
    const Link& link = item.second;
    return link.state == State::closed && link.failures >= kRefusalsBeforeGivingUp && rank_of(link.failure.code) > 0;
  });
}

}  // namespace dht::client
