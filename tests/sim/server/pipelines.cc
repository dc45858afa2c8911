#include "pipelines.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace sim::server {
namespace {

constexpr std::size_t kPipelineClients = 6;
constexpr std::size_t kUnrelatedRounds = 4;
/// More than fits into one group.
constexpr std::size_t kLongPipeline = dht::kMaxTransactionSteps + 200;

}  // namespace

Pipelines::Pipelines(Fleet& fleet, Observations& seen, std::uint64_t seed)
    : fleet_(fleet), seen_(seen), dice_(seed), planned_(fleet.cluster().timeline()) {
  seen.coverage.insert({{"ordered_round", 0}, {"long_pipeline", 0}, {"unrelated_merged", 0}});
}

void Pipelines::add_clients(std::optional<std::size_t> home) {
  clients_.clear();
  for (std::size_t i = 0; i < kPipelineClients; ++i) {
    const Protocol protocol = i % 3 == 2 ? Protocol::http : Protocol::redis;
    clients_.push_back(&all_clients_.emplace_back(fleet_, seen_, protocol, dice_.roll(), home));
  }
}

void Pipelines::start() {
  add_clients(std::nullopt);
  rounds_left_ = SIZE_MAX;
  begin_round();
}

void Pipelines::start_unrelated(std::size_t place) {
  add_clients(place);
  shares_keys_ = false;
  rounds_left_ = kUnrelatedRounds;
  begin_round();
}

PipelineRound::Shape Pipelines::draw_shape() {
  PipelineRound::Shape shape{.name = fmt::format("round{}", ++rounds_),
                             .length = dice_.percent(50) ? dice_.between(2, 4) : dice_.between(5, 16),
                             .write_percent = dice_.pick<unsigned>({30, 50, 80}),
                             .plain_percent = dice_.pick<unsigned>({30, 70, 100}),
                             .shares_keys = shares_keys_};
  if (!shares_keys_ && dice_.percent(75)) {
    // A node merges only groups that cannot fail, and only while it has many steps in flight.
    shape.length = dice_.between(12, 24);
    shape.write_percent = 95;
    shape.plain_percent = 100;
  }
  const std::size_t drawn = dice_.below(100);
  // Write pressure admits 1 MiB/s, so the node would rightly refuse a part of such a round. At rest that is a finding.
  shape.has_large_values = drawn < 5 && !(seen_.is_healed && fleet_.has_lasting_pressure());
  if (drawn < 92 || !shares_keys_) return shape;
  // Each request may need a commit of its own, and the pipeline must still end soon.
  const Fleet::Setting& setting = fleet_.setting();
  const Duration commit = 4 * (setting.network.latency_max + setting.storage_delay_max + setting.sync_delay_max);
  shape.length = std::min<std::size_t>(dice_.percent(30) ? kLongPipeline : dice_.between(17, 300),
                                       static_cast<std::size_t>(20s / commit));
  shape.write_percent = dice_.pick<unsigned>({50, 95});
  shape.plain_percent = dice_.pick<unsigned>({98, 100});
  if (shape.length == kLongPipeline) seen_.reach("long_pipeline");
  return shape;
}

void Pipelines::begin_round() {
  if (rounds_left_ == 0) return;
  --rounds_left_;
  std::vector<Client*> senders = clients_;
  std::ranges::rotate(senders, senders.begin() + static_cast<std::ptrdiff_t>(dice_.below(senders.size())));
  if (shares_keys_) senders.resize(dice_.between(2, 4));
  const PipelineRound::Shape shape = draw_shape();
  round_.emplace(seen_, senders, shape, std::exchange(locks_, {}), dice_.roll());
  if (dice_.percent(shares_keys_ ? 10 : 70))
    planned_.after(dice_.any_scale(100us, 100ms), [quitter = dice_.pick(senders)] { quitter->disconnect(); });
  send_parts(dice_.percent(70) ? shape.length : dice_.between(1 + shape.length / 8, shape.length));
}

void Pipelines::send_parts(std::size_t count) {
  if (round_->send(count)) return planned_.after(dice_.any_scale(100us, 20ms), [this, count] { send_parts(count); });
  when_answered([this] {
    round_->read_all(*clients_.front());
    when_answered([this] { end_round(); });
  });
}

void Pipelines::when_answered(dht::Function<void()> task) {
  if (round_->is_answered()) return task();
  planned_.after(5ms, [this, task = std::move(task)]() mutable { when_answered(std::move(task)); });
}

void Pipelines::end_round() {
  round_->judge();
  seen_.reach("ordered_round");
  locks_ = round_->settled_strings();
  round_.reset();
  planned_.after(dice_.any_scale(10ms, 400ms), [this] { begin_round(); });
}

void Pipelines::disconnect() {
  planned_.clear();
  std::ranges::for_each(all_clients_, &Client::disconnect);
}

}  // namespace sim::server
