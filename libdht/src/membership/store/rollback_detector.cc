#include "membership/store/rollback_detector.h"

#include <algorithm>
#include <system_error>
#include <utility>

#include <dht/error.h>

#include "codec/fixed.h"

namespace dht::cluster {
namespace {

/// A node needs decades for so many claims.
constexpr std::uint64_t kLeastGap = std::uint64_t{1} << 33U;
constexpr std::uint64_t kGapSpread = std::uint64_t{1} << 41U;
constexpr std::size_t kMostGaps = 16;

}  // namespace

bool is_of_other_copy(std::uint64_t remembered, std::uint64_t claims, const wire::ClaimGap& gap) noexcept {
  constexpr std::uint64_t kMostDelayedClaims = std::uint64_t{1} << 24U;
  return gap.contains(remembered) || remembered > std::max(claims, gap.end) + kMostDelayedClaims;
}

std::uint64_t ClaimCounts::of(NodeId node) const {
  const auto found = remembered.find(node);
  return found == remembered.end() ? 0 : found->second;
}

std::string encode(const ClaimCounts& claims) {
  return wire::encode_fixed([&claims](auto& out) {
    out.put(claims.own);
    out.put(static_cast<std::uint32_t>(claims.remembered.size()));
    for (const auto& [node, number] : claims.remembered) {
      out.put(node.value);
      out.put(number);
    }
  });
}

ClaimCounts decode_claims(std::string_view bytes) {
  ClaimCounts claims;
  if (bytes.empty()) return claims;
  wire::FixedReader in(bytes);
  claims.own = in.get<std::uint64_t>();
  for (auto left = in.get<std::uint32_t>(); left > 0 && in.ok(); --left) {
    const NodeId node{in.get<std::uint64_t>()};
    claims.remembered[node] = in.get<std::uint64_t>();
  }
  if (in.complete()) return claims;
  throw std::system_error(make_error_code(Errc::corrupt),
                          "The data directory cannot be used. Nothing was changed. Move the directory aside, and start "
                          "the node with an empty one. The reason is the record of its claims");
}

RollbackDetector::RollbackDetector(Storage* storage, Scheduler& strand)
    : record_(
          storage, kClaimsRecord, strand,
          [this] {
            claims_in_flight_ = claims_.own;
            has_unstored_counts_ = false;
            return encode(claims_);
          },
          [this] { stored_claims_ = claims_in_flight_; }) {
  claims_ = decode_claims(record_.stored());
  stored_claims_ = claims_.own;
}

void RollbackDetector::claim() {
  if (!record_.is_durable()) return;
  claims_.own = std::max(claims_.own, last_gap().end) + 1;
  record_.note_change();
}

void RollbackDetector::claim(Function<void(std::uint64_t claims)> then) {
  claim();
  record_.when_durable([claims = claims_.own, then = std::move(then)]() mutable { then(claims); });
}

const std::vector<wire::ClaimGap>& RollbackDetector::restore_gaps(std::vector<wire::ClaimGap> gaps, bool has_moved,
                                                                  std::uint64_t random) {
  gaps_ = std::move(gaps);
  // Renew a gap that no claim has skipped yet, because release 0.4.0 may have counted into it since.
  const bool was_pending = std::erase_if(gaps_, [this](const auto& gap) { return claims_.own < gap.end; }) != 0;
  if (has_moved || was_pending) gaps_.push_back({claims_.own, claims_.own + kLeastGap + random % kGapSpread});
  if (gaps_.size() > kMostGaps) gaps_.erase(gaps_.begin());
  return gaps_;
}

bool RollbackDetector::lacks(std::uint64_t remembered) const noexcept {
  return remembered > claims_.own ||
         std::ranges::any_of(gaps_, [remembered](const wire::ClaimGap& gap) { return gap.contains(remembered); });
}

void RollbackDetector::remember(NodeId node, std::uint64_t claims) {
  if (claims == 0) return;
  std::uint64_t& highest = claims_.remembered[node];
  if (claims <= highest) return;
  // A member makes one claim in each round, and so does this node. Any other step may be a promise or a new process.
  if (std::exchange(highest, claims) + 1 == claims) {
    has_unstored_counts_ = true;
    return;
  }
  // Each write stores the counts of all members. So in a large cluster delay the write, to cover many heartbeats.
  constexpr std::size_t kMembersPerMs = 50;
  record_.note_change(std::chrono::milliseconds(claims_.remembered.size() / kMembersPerMs));
}

void RollbackDetector::when_durable(Function<void()> then) {
  if (std::exchange(has_unstored_counts_, false)) record_.note_change();
  record_.when_durable(std::move(then));
}

void RollbackDetector::keep_only(const ClusterMap& map) {
  std::erase_if(claims_.remembered, [&](const auto& item) { return map.find(item.first) == nullptr; });
}

}  // namespace dht::cluster
