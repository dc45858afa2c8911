#include "watch_observer.h"

#include <chrono>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

constexpr unsigned kRoamPercent = 5;
constexpr Duration kPauseAfterWatchError = std::chrono::milliseconds(50);

}  // namespace

WatchObserver::WatchObserver(OperationRecorder& recorder, Table* table, Duration rest, std::uint64_t seed)
    : recorder_(recorder),
      roams_(table == nullptr),
      rest_(rest),
      dice_(seed),
      scheduler_(recorder.world().timeline(), seed) {
  if (table != nullptr) watch_.emplace(*table, WatchOptions{.prefix = std::string(kWatchedPrefix)});
}

void WatchObserver::read() {
  World& world = recorder_.world();
  if (roams_ && (!watch_ || !world.is_running(place_) || !world.is_at_home(place_) || dice_.percent(kRoamPercent)) &&
      !resume_at_a_member()) {
    timer_ = scheduler_.call_later(kPauseAfterWatchError, [this] { read(); });
    return;
  }
  watch_->next([weak = weak_from_this()](std::error_code error, WatchEvent event) {
    if (const auto self = weak.lock()) self->on_event(error, std::move(event));
  });
}

bool WatchObserver::resume_at_a_member() {
  World& world = recorder_.world();
  std::vector<std::size_t> members = world.all(Standing::member);
  std::erase_if(members, [&](std::size_t place) { return !world.is_at_home(place); });
  if (members.empty()) return false;
  place_ = dice_.pick(members);
  watch_.emplace(world.cluster().table(place_), WatchOptions{.prefix = std::string(kWatchedPrefix), .from = token_});
  if (token_.empty()) view_ = {};
  may_repeat_ = !token_.empty();
  repeated_.clear();
  is_synced_ = false;
  return true;
}

void WatchObserver::on_event(std::error_code error, WatchEvent event) {
  if (error == Errc::invalid_argument) complain("a watch has refused its own token: " + watch_->explain());
  for (std::optional<WatchEvent> next = std::move(event); !error && next; next = watch_->try_next()) {
    check(*next);
    view_.apply(*next);
    if (listener_) listener_(*next);
  }
  if (is_synced_ && !view_.has_whole_pair()) complain("a watch has delivered a part of a transaction");
  timer_ =
      scheduler_.call_later(error ? kPauseAfterWatchError : dice_.any_scale(rest_ / 64, rest_), [this] { read(); });
}

void WatchObserver::check(const WatchEvent& event) {
  using enum WatchEvent::Kind;
  if (event.kind == reset) {
    ++resets_;
    is_synced_ = may_repeat_ = false;
  }
  if (event.kind == synced) is_synced_ = true;
  if (event.kind > erase) {
    token_ = event.token;
    return;
  }
  const bool is_known = view_.entries().contains(event.key);
  if (event.cause == ChangeCause::listing) {
    if (is_known || is_synced_) complain(fmt::format("a watch has listed {} a second time, or too late", event.key));
    return;
  }
  const bool may_go_back = may_repeat_ && repeated_.insert(event.key).second;
  const bool may_come_and_go =
      event.key.contains(kBriefKeyMark) || (has_merged_flags_ && event.key.contains(kFlagMark));
  if (event.kind == erase && !is_known && !may_go_back && !may_come_and_go)
    complain(fmt::format("a watch has erased {}, which it did not have", event.key));
  if (event.kind == erase || !event.key.starts_with(kWatchedCounters)) return;
  const std::int64_t before = view_.count_of(event.key);
  const std::int64_t count = std::stoll(event.entry.value);
  if (count == before + 1 || (count <= before && may_go_back)) return;
  // A node that was given up may bring any value back.
  if (event.cause == ChangeCause::join) return recorder_.findings().excuse(Excuse::returned_entry);
  complain(fmt::format("a watch has delivered {} = {} after {}, without a reset", event.key, count, before));
}

void WatchObserver::complain(std::string reason) {
  recorder_.findings().add("gapless watches",
                           fmt::format("{} (at {} s)", reason, in_seconds(recorder_.world().timeline().now())));
}

}  // namespace dht::testing::simulation
