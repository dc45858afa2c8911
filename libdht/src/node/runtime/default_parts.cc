#include "node/runtime/default_parts.h"

#include <stdexcept>
#include <utility>

#include <asio/ip/address.hpp>
#include <fmt/format.h>

#include "base/url_scheme.h"
#include "node/runtime/disk_member_file.h"

namespace dht::node {

Address parse_listen_address(std::string_view text) {
  constexpr std::string_view kAnyPort = ":0";
  const bool any_port = text.ends_with(kAnyPort);
  // `parse_address` refuses port 0, so parse port 1 instead and set port 0 afterwards.
  std::string with_port(any_port ? text.substr(0, text.size() - 1) : text);
  if (any_port) with_port += '1';
  auto address = parse_address(with_port);
  if (!address) {
    throw std::invalid_argument(
        fmt::format("\"{}\" is no address to listen on; it must be HOST:PORT, for example localhost:9876", text));
  }
  if (any_port) address->port = 0;
  return *address;
}

bool is_wildcard(const Address& address) {
  std::error_code not_numeric;
  const auto ip = asio::ip::make_address(address.host, not_numeric);
  return not_numeric ? address.host == "*" || address.host == "0" : ip.is_unspecified();
}

DefaultParts::DefaultParts(const NodeOptions& options, const NodeParts& given)
    : is_plaintext_(given.transport == nullptr && !options.security.tls) {
  if (options.threads == 0 || options.threads > kMostThreads) {
    throw std::invalid_argument(
        fmt::format("threads cannot be {}; it must be from 1 to {}", options.threads, kMostThreads));
  }
  for (const Status& refusal :
       {check_scheme("NodeOptions::listen", options.listen), check_scheme("NodeOptions::advertise", options.advertise),
        check_scheme("NodeOptions::join", options.join)}) {
    if (refusal) throw std::invalid_argument(refusal.message);
  }
  if (given.scheduler == nullptr || given.transport == nullptr)
    threads_ = std::make_unique<net::OwnThreads>("dht-loop", options.threads);
  if (given.scheduler == nullptr) {
    for (asio::io_context* const loop : threads_->loops())
      schedulers_.push_back(std::make_unique<AsioScheduler>(*loop));
  }
  if (given.scheduler == nullptr && given.control_scheduler == nullptr && given.membership == nullptr) {
    control_thread_ = std::make_unique<net::OwnThreads>("dht-control", 1);
    control_scheduler_ = std::make_unique<AsioScheduler>(*control_thread_->loops().front());
  }
  if (given.transport == nullptr) {
    TcpTransportOptions tcp;
    tcp.listen = parse_listen_address(options.listen);
    tcp.max_queue_bytes = queue_bytes_for(options.max_value_bytes);
    tcp.security = options.security;
    tcp.log = options.log;
    if (control_thread_) tcp.control_loop = control_thread_->loops().front();
    transport_ = make_tcp_transport(threads_->loops(), std::move(tcp));
  }
  if (given.partitioner == nullptr) partitioner_ = std::make_unique<HashSlotPartitioner>();
}

DefaultParts::~DefaultParts() { stop(); }

NodeParts DefaultParts::parts(const NodeParts& given) const {
  NodeParts all = given;
  for (const auto& scheduler : schedulers_) {
    if (all.scheduler != nullptr) all.watched_loops.push_back(scheduler.get());
    if (all.scheduler == nullptr) all.scheduler = scheduler.get();
  }
  if (control_scheduler_) all.control_scheduler = control_scheduler_.get();
  if (all.membership != nullptr) all.control_scheduler = nullptr;
  if (transport_) all.transport = transport_.get();
  if (!all.storage) all.storage = make_memory_storage();
  if (partitioner_) all.partitioner = partitioner_.get();
  return all;
}

Address DefaultParts::advertised(const NodeOptions& options) const {
  if (!options.advertise.empty()) {
    if (auto address = parse_address(options.advertise)) return *address;
    throw std::invalid_argument(
        fmt::format("\"{}\" is no address to advertise; it must be HOST:PORT", options.advertise));
  }
  if (transport_) {
    if (auto address = transport_->listening()) return *address;
  }
  return parse_listen_address(options.listen);
}

Status DefaultParts::check_scheme(std::string_view subject, std::string_view addresses) const {
  if (!is_plaintext_ || !base::has_https_scheme(addresses)) return {};
  return {Errc::invalid_argument,
          fmt::format("{} has an address with https://, but this node has no TLS; nothing was sent. Set "
                      "NodeOptions::security.tls, or remove https://",
                      subject)};
}

std::shared_ptr<detail::MemberFile> DefaultParts::open_member_file(const NodeOptions& options,
                                                                   const NodeParts& given) const {
  if (given.server.member_file) return given.server.member_file;
  // Other transports may have addresses that mean nothing to the next process, and report no refused connection.
  const auto* const tcp = transport_ ? transport_.get() : dynamic_cast<const TcpTransport*>(given.transport);
  const bool has_lasting_address = tcp != nullptr && !tcp->is_on_random_port();
  return DiskMemberFile::open(options.member_file,
                              has_lasting_address ? std::optional(advertised(options)) : std::nullopt);
}

void DefaultParts::start() {
  if (threads_) threads_->start();
  if (control_thread_) control_thread_->start();
}

void DefaultParts::stop() {
  if (control_thread_) control_thread_->stop();
  if (threads_) threads_->stop();
}

}  // namespace dht::node
