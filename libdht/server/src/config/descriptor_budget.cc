#include "config/descriptor_budget.h"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>
#include <sys/resource.h>

#include "config/option_checks.h"

namespace dhtd {
namespace {

/// Descriptors for standard input and output, signals, the main thread's loop, and name look-ups.
constexpr std::size_t kProcess = 20;
/// Descriptors of one thread's event loop.
constexpr std::size_t kEachLoop = 4;
/// Listening sockets of one thread on one port: one for each address of `--host`.
constexpr std::size_t kEachPort = 3;
/// Connections beyond those of clients. They serve operators and other members even if clients use all their
/// connections.
constexpr std::size_t kSpare = 16;

/// Descriptors for the storage's log, its list of files, its directories, and table files that it writes or compacts.
constexpr std::size_t kStorageOwn = 40;
/// RocksDB accepts no lower limit of open table files.
constexpr std::size_t kLeastTableFiles = 20;
/// Up to this number, table files come before the connections of clients.
constexpr std::size_t kReservedTableFiles = 256;

/// Two members have up to six connections: each opens one for each of the three lanes. Guest connections are extra.
constexpr std::size_t kEachMember = 6;
constexpr std::size_t kLeastMembers = 5;
constexpr std::size_t kReservedMembers = 100;
constexpr std::size_t kMostMembers = 1000;

constexpr std::size_t kLeastClients = 16;

std::size_t own_descriptors(const DescriptorNeeds& needs) noexcept {
  return kProcess + (kEachLoop + kEachPort * needs.ports) * needs.threads + kSpare;
}

}  // namespace

std::size_t least_descriptors(const DescriptorNeeds& needs) noexcept {
  const std::size_t storage = needs.is_durable ? kStorageOwn + kLeastTableFiles : 0;
  return own_descriptors(needs) + storage + kLeastMembers * kEachMember + kLeastClients;
}

std::optional<DescriptorBudget> divide_descriptors(std::size_t limit, const DescriptorNeeds& needs) noexcept {
  if (limit < least_descriptors(needs)) return std::nullopt;
  const std::size_t rest = limit - own_descriptors(needs);
  std::size_t storage = 0;
  if (needs.is_durable)
    storage = std::clamp(rest / 4, kStorageOwn + kLeastTableFiles, kStorageOwn + kReservedTableFiles);
  const std::size_t members = std::clamp(rest / 4, kLeastMembers * kEachMember, kReservedMembers * kEachMember);
  const std::size_t clients = std::min(needs.max_connections, rest - storage - members);
  const std::size_t peers = std::min(rest - storage - clients, kMostMembers * kEachMember);
  const std::size_t table_files =
      needs.is_durable ? std::min<std::size_t>(rest - clients - peers - kStorageOwn, dht::kMostOpenTableFiles) : 0;
  return DescriptorBudget{.clients = clients, .spare = kSpare, .table_files = table_files, .peers = peers};
}

DescriptorBudget descriptor_budget(const dht::ServerOptions& options, bool is_durable) {
  rlimit limit{RLIM_INFINITY, RLIM_INFINITY};
  getrlimit(RLIMIT_NOFILE, &limit);
  const bool has_share = options.max_open_files != 0 && options.max_open_files <= limit.rlim_cur;
  if (has_share) limit.rlim_cur = options.max_open_files;
  const char* const setting = has_share ? "ServerOptions::max_open_files" : "ulimit -n; LimitNOFILE= for systemd";
  DescriptorNeeds needs{options.threads, is_durable, options.max_connections};
  for (const auto& [port, flag] : kExtraPorts)
    needs.ports += (options.*port).has_value();
  const auto budget = divide_descriptors(limit.rlim_cur, needs);
  if (!budget) {
    throw std::runtime_error(
        fmt::format("the limit of open files is {}, but this node needs {} with {} threads. Raise the limit ({}), or "
                    "lower --threads",
                    limit.rlim_cur, least_descriptors(needs), needs.threads, setting));
  }
  if (budget->clients < options.max_connections) {
    options.log(
        dht::LogLevel::warning,
        fmt::format(
            "at most {} connections of clients, and not {} (option --max-connections), because the limit of open files "
            "is {}. Raise this limit for more ({})",
            budget->clients, options.max_connections, limit.rlim_cur, setting));
  }
  return *budget;
}

}  // namespace dhtd
