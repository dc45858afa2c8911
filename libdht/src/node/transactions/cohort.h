// Cohort: transactions that may share a commit although they share no key, because none of them can harm the others.
// They need the same members, so a slow member delays all of them anyway. They have the same time and tenant, and no
// step that can fail by itself.
//
// Thread rule: plain values and functions.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include <dht/table.h>

#include "base/accounting/flow.h"
#include "node/session/table/member_mask.h"

namespace dht::node {

class PartitionTable;

struct Cohort {
  MemberMask members = 0;
  std::chrono::milliseconds time{};
  base::Tenant tenant = nullptr;
  std::uint32_t partitions = 0;  ///< of the cluster

  auto operator<=>(const Cohort&) const = default;
};

inline constexpr std::size_t kMostCohortBytes = std::size_t{512} << 10U;

/// The size of the steps, or of their result if that is expected to be larger. `flow` may be null.
std::size_t expected_bytes_of(std::span<const TransactionStep> steps, const base::Flow* flow) noexcept;
/// True if a cohort's group may be so large. With the default budget, a primary keeps such a result for a failover.
bool fits_group(std::size_t steps, std::size_t expected_bytes) noexcept;
/// Returns nullopt for a transaction that must not wait for unrelated ones.
std::optional<Cohort> cohort_of(std::span<const TransactionStep> steps, std::chrono::milliseconds time,
                                std::size_t expected_bytes, base::Tenant tenant, const PartitionTable& table);

}  // namespace dht::node
