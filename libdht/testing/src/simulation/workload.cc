#include "workload.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "edit_client.h"
#include "expiry_client.h"
#include "listing_client.h"
#include "lock_client.h"
#include "pubsub_client.h"
#include "watch_client.h"

namespace dht::testing::simulation {
namespace {

constexpr std::size_t kContestedKeys = 2;
constexpr std::size_t kPrivateKeys = 2;  ///< of each kind
constexpr int kSlower = 10;
/// Of transactions, while the faults last.
constexpr int kBursts = 6;
constexpr unsigned kWatchPercent = 33;
constexpr unsigned kEditPercent = 33;
constexpr unsigned kPubSubPercent = 33;
/// Two clients use each counter and the token.
constexpr std::size_t kTogether = 2;
constexpr std::size_t kBallastEntries = 5;
constexpr std::size_t kBallastBytes = 40'000;

}  // namespace

Workload::Workload(OperationRecorder& recorder, const Losses& losses, const Setting& setting, std::uint64_t seed)
    : recorder_(recorder),
      setting_(setting),
      dice_(seed),
      remote_(recorder.world(), setting, ~seed),
      transactions_(recorder.world().cluster(), recorder.findings(), members_of(recorder, remote_.tables()),
                    {.rest = setting.duration / kBursts,
                     .deadline = setting.deadline,
                     .watches_trees = !setting.is_large() && !setting.has_default_sizes},
                    seed + 3),
      joiners_(recorder, setting, seed + 4) {
  for (std::size_t i = 0; i < setting.hot_keys; ++i)
    hot_keys_.push_back(fmt::format("{{hot-{}}}", i));
  for (std::size_t i = 0; i < kContestedKeys; ++i)
    contested_keys_.push_back(fmt::format("contested-{}", i));
  home_keys_.insert(hot_keys_.begin(), hot_keys_.end());
  home_keys_.insert(contested_keys_.begin(), contested_keys_.end());
  for (std::size_t i = 0; i < setting.clients; ++i)
    add_client(i);
  add_member_clients(losses);
  for (Table* const table : remote_.tables())
    add_remote_client(*table);
  // Only some runs have edits and pub/sub, because they cost time.
  Dice share_dice(seed + 2);
  if (share_dice.percent(kEditPercent))
    member_clients_.push_back(
        std::make_unique<EditClient>(recorder, losses, setting, remote_.tables(), share_dice.roll()));
  // Only some runs have watches, because a cluster without them takes other paths.
  Dice watch_dice(seed + 1);
  if (watch_dice.percent(kWatchPercent) && !remote_.tables().empty() && !setting.is_large() &&
      !setting.has_default_sizes) {
    member_clients_.push_back(std::make_unique<WatchClient>(recorder, losses, setting,
                                                            *watch_dice.pick(remote_.tables()), watch_dice.roll()));
  }
  if (share_dice.percent(kPubSubPercent) && !setting.is_large()) {
    member_clients_.push_back(
        std::make_unique<PubSubClient>(recorder, losses, setting, remote_.tables(), share_dice.roll()));
  }
  if (!setting.has_default_sizes) {
    const bool watches = share_dice.percent(kWatchPercent) && !setting.is_large();
    views_.emplace(transactions_, recorder.findings(), watches, setting.deadline, share_dice.roll());
  }
}

void Workload::add_remote_client(Table& table) {
  const auto choose = [this, &table]() -> std::optional<Target> {
    return Target{.place = kRemote, .key = dice_.pick(hot_keys_), .remote = &table};
  };
  clients_.push_back(std::make_unique<Client>(recorder_, dice_.roll(),
                                              ClientHabits{.name = fmt::format("r{}", clients_.size()),
                                                           .rest = setting_.rest,
                                                           .deadline = setting_.deadline,
                                                           .choose = choose}));
}

void Workload::add_member_clients(const Losses& losses) {
  counters_ = {{.key = "counter-0"}, {.key = "counter-1"}};
  for (std::string& key : token_.keys)
    key = recorder_.world().partitions().key_beside(token_.keys.front(), key);
  for (std::size_t i = 0; i < kTogether; ++i) {
    member_clients_.push_back(std::make_unique<CounterClient>(recorder_, losses, setting_, dice_.roll(), counters_));
    member_clients_.push_back(std::make_unique<TokenClient>(recorder_, losses, setting_, dice_.roll(), token_));
  }
  member_clients_.push_back(std::make_unique<LockClient>(recorder_, losses, setting_, dice_.roll()));
  member_clients_.push_back(std::make_unique<ListingClient>(recorder_, losses, setting_, dice_.roll()));
  member_clients_.push_back(std::make_unique<ExpiryClient>(recorder_, losses, setting_, dice_.roll()));
}

void Workload::check_at_rest(Table& table) {
  for (const auto& client : member_clients_)
    client->check_at_rest(table);
}

void Workload::finish_transactions() {
  joiners_.finish();
  transactions_.finish();
}

std::vector<TransactionClient*> Workload::transaction_clients() {
  std::vector<TransactionClient*> clients = joiners_.clients();
  clients.push_back(&transactions_);
  return clients;
}

void Workload::excuse(const Losses::Loss& loss) {
  for (TransactionClient* const client : transaction_clients())
    client->excuse_loss(loss.partition, recorder_.world().partitions(), loss.since, recorder_.world().timeline().now());
}

void Workload::trace_transactions(const Trace& trace) {
  for (TransactionClient* const client : transaction_clients())
    client->rounds().write_to(trace);
}

void Workload::add_counts(SimulationReport& report) {
  for (const TransactionClient* const client : transaction_clients())
    client->add_counts(report);
}

void Workload::judge() {
  for (TransactionClient* const client : transaction_clients())
    client->judge();
  for (const auto& client : member_clients_)
    client->judge();
}

void Workload::add_client(std::size_t number) {
  clients_.push_back(std::make_unique<Client>(recorder_, dice_.roll(),
                                              ClientHabits{.name = fmt::format("c{}", number),
                                                           .rest = setting_.rest,
                                                           .deadline = setting_.deadline,
                                                           .choose = [this] { return choose_home(); }}));
}

/// Puts large entries into the partition of the first hot key, so that writes to this key come between the pieces of a
/// copy.
void Workload::put_ballast() {
  for (std::size_t i = 0; i < kBallastEntries; ++i) {
    Question question{.place = 0,
                      .key = fmt::format("{}-ballast-{}", hot_keys_.front(), i),
                      .deadline = setting_.deadline,
                      .padding = kBallastBytes};
    question.operation = {.kind = Operation::Kind::put, .value = "ballast", .by = "the first client"};
    recorder_.ask(question, nullptr);
    home_keys_.insert(question.key);
  }
}

void Workload::start() {
  if (setting_.ballast) put_ballast();
  remote_.start();
  transactions_.start();
  for (const auto& client : clients_)
    client->start();
  for (const auto& client : member_clients_)
    client->start();
}

void Workload::stop() {
  remote_.stop();
  transactions_.stop();
  if (views_) views_->stop();
  joiners_.stop();
  for (const auto& client : clients_)
    client->stop();
  for (const auto& client : member_clients_)
    client->stop();
  for (const auto& [place, stay] : stays_)
    stay.client->stop();
}

bool Workload::is_idle() const { return recorder_.under_way() == 0; }

void Workload::slow_down() {
  transactions_.set_rest(setting_.duration);
  for (const auto& client : clients_)
    client->set_rest(setting_.rest * kSlower);
  for (const auto& client : member_clients_)
    client->set_rest(setting_.rest * kSlower);
  for (const auto& [place, stay] : stays_)
    stay.client->set_rest(setting_.rest * kSlower);
}

std::optional<Target> Workload::choose_home() {
  const std::vector<std::size_t> members = recorder_.world().all(Standing::member);
  if (members.empty()) return std::nullopt;
  const std::string& key = dice_.percent(15) ? dice_.pick(contested_keys_) : dice_.pick(hot_keys_);
  const std::size_t place = dice_.pick(members);
  // A node that was given up answers from its own table until the observer notices that.
  if (!recorder_.world().is_at_home(place)) return std::nullopt;
  return Target{.place = place, .key = key};
}

void Workload::begin_stay(std::size_t place) {
  NodeClient& stay = stays_[place];
  stay.number = stays_begun_++;
  stay.outside = recorder_.world().cluster_of(place);
  stay.client =
      std::make_unique<Client>(recorder_, dice_.roll(),
                               ClientHabits{.name = fmt::format("p{}", stay.number),
                                            .rest = setting_.rest,
                                            .deadline = setting_.deadline,
                                            .choose = [this, place, &stay] { return choose_private(place, stay); }});
  stay.client->start();
  joiners_.begin_stay(place);
}

std::optional<Target> Workload::choose_private(std::size_t place, NodeClient& stay) {
  if (!is_where_it_was(place, stay)) return std::nullopt;
  const std::size_t drawn = dice_.below(2 * kPrivateKeys);
  if (drawn < kPrivateKeys) return Target{.place = place, .key = kept_key(stay, drawn), .may_erase = false};
  return Target{.place = place, .key = fleeting_key(stay, drawn - kPrivateKeys)};
}

bool Workload::is_luggage(std::string_view key) { return key.starts_with("kept-") || key.starts_with("fleeting-"); }

std::string Workload::kept_key(const NodeClient& stay, std::size_t i) {
  return fmt::format("kept-{}-{}", stay.number, i);
}

std::string Workload::fleeting_key(const NodeClient& stay, std::size_t i) {
  return fmt::format("fleeting-{}-{}-{}", stay.number, stay.attempt, i);
}

void Workload::pause_stay(std::size_t place) {
  stays_.at(place).client->stop();
  joiners_.pause(place);
}

void Workload::resume_stay(std::size_t place) {
  stays_.at(place).client->start();
  joiners_.resume(place);
}

void Workload::suspend_stay(std::size_t place) {
  if (stays_.contains(place)) pause_stay(place);
}
bool Workload::take_up_stay(std::size_t place) {
  const auto found = stays_.find(place);
  if (found == stays_.end()) return false;
  NodeClient& stay = found->second;
  if (!is_where_it_was(place, stay)) return false;
  stay.client->start();
  return true;
}

/// True if the node is still outside of the home cluster or, once it was seen inside, still inside.
bool Workload::is_where_it_was(std::size_t place, NodeClient& stay) {
  const bool is_at_home = recorder_.world().is_at_home(place);
  stay.was_home = stay.was_home || is_at_home;
  return stay.was_home ? is_at_home : recorder_.world().cluster_of(place) == stay.outside;
}

bool Workload::fail_attempt(std::size_t place) {
  NodeClient& stay = stays_.at(place);
  departed_keys_.merge(keys_of(stay));
  ++stay.attempt;
  joiners_.fail_attempt(place);
  return !stay.was_home && recorder_.world().cluster_of(place) == stay.outside;
}

void Workload::settle_stay(std::size_t place) {
  NodeClient& stay = stays_.at(place);
  stay.was_home = true;
  stay.is_settled = true;
  joiners_.settle(place);
  home_keys_.merge(keys_of(stay));
}

std::set<std::string> Workload::keys_of(const NodeClient& stay) {
  std::set<std::string> keys;
  for (std::size_t i = 0; i < kPrivateKeys; ++i) {
    keys.insert(kept_key(stay, i));
    keys.insert(fleeting_key(stay, i));
  }
  return keys;
}

std::set<std::string> Workload::arriving_keys() const {
  // Operations of stays that have ended may still be under way.
  std::set<std::string> keys = departed_keys_;
  for (const auto& [place, stay] : stays_) {
    if (!stay.is_settled) keys.merge(keys_of(stay));
  }
  return keys;
}

void Workload::end_stay(std::size_t place) {
  joiners_.end_stay(place);
  auto stay = stays_.extract(place);
  if (stay.empty()) return;
  if (!stay.mapped().is_settled) departed_keys_.merge(keys_of(stay.mapped()));
  stay.mapped().client->stop();
  retired_.push_back(std::move(stay.mapped().client));
}

}  // namespace dht::testing::simulation
