#include "room_clients.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/format.h>

namespace dht::testing::simulation {

RoomClients::RoomClients(OperationRecorder& recorder, const RoomPlan& plan, std::uint64_t seed)
    : recorder_(recorder),
      world_(recorder.world()),
      plan_(plan),
      dice_(seed),
      planned_(world_.timeline()),
      transactions_(world_.cluster(), recorder.findings(), members_of(recorder),
                    {.rest = plan.lease() * 6, .deadline = *plan.setting.node.lease * 5, .may_lack_room = true},
                    ~seed) {}

void RoomClients::start() {
  has_started_ = true;
  use_small_key();
  transactions_.start();
}

void RoomClients::stop() {
  planned_.clear();
  transactions_.stop();
}

void RoomClients::use_small_key() {
  using enum Operation::Kind;
  const std::string key = dice_.percent(30) ? world_.partitions().key_beside("{large}", "{large}small")
                                            : fmt::format("small{}", dice_.below(8));
  recorder_.ask(question(dice_.pick<Operation::Kind>({get, get, put, put, erase}), key), nullptr);
  planned_.after(dice_.between(Duration{1}, plan_.lease() / 2), [this] { use_small_key(); });
}

std::string RoomClients::draw_tag() {
  if (plan_.tags == 0) return "{large}";
  while (true) {
    const std::size_t rank = dice_.between(1, plan_.tags);
    if (dice_.below(rank) == 0) return fmt::format("{{tag{}}}", rank);
  }
}

void RoomClients::add_ballast(std::size_t count, std::string_view tag) {
  for (std::size_t i = 0; i < count; ++i) {
    std::string chosen(tag);
    if (tag.empty() && dice_.below(plan_.spread_entries + plan_.large_entries) < plan_.large_entries)
      chosen = draw_tag();
    Question put = question(Operation::Kind::put, fmt::format("{}ballast{}", chosen, recorder_.asked()));
    if (!chosen.empty()) put.key = world_.partitions().key_beside(chosen, put.key);
    put.padding = plan_.value_bytes;
    const Instant begin = world_.timeline().now();
    if (succeeds(put)) {
      ballast_[put.key] = {world_.partitions().of(put.key), !has_started_};
    } else if (world_.timeline().now() - begin > plan_.lease()) {
      return;
    }
  }
}

void RoomClients::erase_tag(std::string_view tag, unsigned percent) {
  for (const auto& [key, entry] : Ballast(ballast_)) {
    if (!key.starts_with(tag) || !dice_.percent(percent)) continue;
    ballast_.erase(key);
    if (!succeeds(question(Operation::Kind::erase, key))) return;
  }
}

bool RoomClients::erase_ballast() {
  return std::ranges::all_of(recorder_.ledger().histories(), [this](const auto& item) {
    ballast_.erase(item.first);
    return succeeds(question(Operation::Kind::erase, item.first));
  });
}

void RoomClients::read_all_keys(const StorageWatch& storage_watch) {
  transactions_.finish();
  for (const auto& [key, history] : recorder_.ledger().histories()) {
    if (succeeds(question(Operation::Kind::get, key))) continue;
    return recorder_.findings().add(
        {Ending::stall, "progress", fmt::format("at rest, and yet a get of {} fails", key), {}});
  }
  transactions_.await_end(storage_watch);
}

Question RoomClients::question(Operation::Kind kind, std::string key) {
  const std::size_t place = dice_.pick(world_.all(Standing::member));
  const bool is_put = kind == Operation::Kind::put;
  return {.place = place,
          .key = std::move(key),
          .operation = {.kind = kind,
                        .value = is_put ? fmt::format("v{}", recorder_.asked()) : "",
                        .by = "a client on " + world_.name(place)},
          .deadline = *plan_.setting.node.lease * 5,
          .may_lack_room = is_put};
}

bool RoomClients::succeeds(const Question& question) {
  const auto outcome = std::make_shared<std::optional<Operation::Outcome>>();
  recorder_.ask(question, [outcome](const Operation& answered) { *outcome = answered.outcome; });
  world_.cluster().run_until([&] { return outcome->has_value(); }, question.deadline * 2);
  return *outcome == Operation::Outcome::done;
}

}  // namespace dht::testing::simulation
