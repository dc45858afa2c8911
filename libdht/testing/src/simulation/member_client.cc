#include "member_client.h"

#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/error.h>

namespace dht::testing::simulation {
namespace {

/// These clients rest longer than others: their checks need few operations.
constexpr int kRarer = 10;

}  // namespace

MemberClient::MemberClient(OperationRecorder& recorder, const Losses& losses, const Setting& setting,
                           std::uint64_t seed)
    : recorder_(recorder),
      dice_(seed),
      deadline_(setting.deadline),
      losses_(losses),
      rest_(setting.rest * kRarer),
      scheduler_(recorder.world().timeline(), seed) {}

void MemberClient::start() {
  if (!std::exchange(running_, true) && open_calls_ == 0) rest();
}

void MemberClient::stop() {
  running_ = false;
  next_.reset();
}

std::vector<std::size_t> MemberClient::serving_members() const {
  World& world = recorder_.world();
  std::vector<std::size_t> members = world.all(Standing::member);
  std::erase_if(members, [&](std::size_t place) {
    return world.cluster().is_paused(place) || !world.is_at_home(place) || !world.cluster().node(place).is_ready();
  });
  return members;
}

void MemberClient::rest() {
  next_ = scheduler_.call_later(dice_.between(Duration{1}, rest_ * 2), [this] {
    const std::vector<std::size_t> members = serving_members();
    if (!members.empty()) act(dice_.pick(members));
    if (running_ && open_calls_ == 0) rest();
  });
}

MemberClient::Call MemberClient::begin(std::size_t place, std::string_view what) {
  ++open_calls_;
  const std::string through = place == kRemote ? "a dht::Client" : recorder_.world().name(place);
  return {place, recorder_.begin_call(place, fmt::format("{} on {}", what, through))};
}

bool MemberClient::end(const Call& call, std::error_code error) {
  if (!recorder_.end_call(call.place, call.ticket)) return false;
  --open_calls_;
  // Continue later: the operation may be answered inside the call that began it.
  if (running_ && open_calls_ == 0) next_ = scheduler_.call_later(Duration{1}, [this] { rest(); });
  World& world = recorder_.world();
  const bool is_elsewhere = world.do_leavers_serve() && call.place != kRemote && world.is_running(call.place) &&
                            !world.is_at_home(call.place);
  if (is_elsewhere && !error) {
    recorder_.findings().excuse(Excuse::answers_after_removal);
    is_spoiled_ = true;
  }
  return !error && !is_elsewhere;
}

void MemberClient::suspect(std::string_view property, const std::string& key, std::string reason) {
  reason += fmt::format(" (at {} s)", in_seconds(recorder_.world().timeline().now()));
  const auto partition = key.empty() ? std::nullopt : std::optional(recorder_.world().partitions().of(key));
  suspicions_.push_back({std::string(property), partition, std::move(reason)});
}

void MemberClient::judge() {
  for (const Suspicion& suspicion : suspicions_) {
    const bool has_lost = suspicion.partition ? losses_.has_lost(*suspicion.partition) : losses_.has_lost_any();
    if (!is_spoiled_ && !has_lost) recorder_.findings().add(suspicion.property, suspicion.reason);
  }
}

}  // namespace dht::testing::simulation
