// Renames across hash slots: all interleavings of three clients, and what a client sees of failures.
#include "redis/transactions/cross_slot_copy.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "support/served_cluster.h"

namespace dhtd::testing::cross_slot_test {
namespace {

using namespace std::chrono_literals;
using redis::CrossSlotCopy;
using Outcome = CrossSlotCopy::Outcome;

/// A command is two or three letters: "Rab" renames a to b, "Nab" only if b is absent, "Sa" sets a to "W", and "Da"
/// deletes a.
struct Client {
  explicit Client(std::string its_command)
      : command(std::move(its_command)),
        copy({.source = command.substr(1, 1),
              .target = command.substr(2),
              .erases_source = true,
              .replaces_target = command[0] == 'R',
              .give_up_at = dht::Instant{6ms}}) {}

  bool is_rename() const { return command.size() == 3; }

  std::string command;
  CrossSlotCopy copy;
  std::optional<Outcome> outcome;
  dht::Instant now{};  ///< each step takes a millisecond, so a rename makes two or three attempts
  std::string seen;    ///< all results so far, which decide its state
};

struct World {
  struct Stored {
    std::string value;
    dht::Version version = 0;
  };

  /// A version names its writer and step, so equal states are equal whatever the order that led to them.
  std::error_code apply(const dht::TransactionStep& step, dht::Version version, dht::StepResult& result) {
    const std::string key(step.key);
    const Stored before = entries.contains(key) ? entries[key] : Stored();
    if (!step.condition.holds(before.version)) return dht::Errc::precondition_failed;
    result = {.existed = before.version != 0, .version = before.version};
    if (step.returns != dht::TransactionStep::Returns::nothing && result.existed)
      result.value = dht::Value(before.value);
    if (step.action == dht::TransactionStep::Action::erase) entries.erase(key);
    if (step.action == dht::TransactionStep::Action::put)
      entries[key] = {std::string(step.value), result.version = version};
    return {};
  }

  /// With a `failure`, the step is applied only if `is_applied`.
  void step(std::size_t number, std::error_code failure, bool is_applied) {
    Client& client = clients[number];
    const dht::Version version = 100 * (number + 1) + static_cast<dht::Version>(client.now.since_start / 1ms);
    const std::string key = client.command.substr(1, 1);
    dht::StepResult result;
    if (!client.is_rename()) {
      if (entries.contains(key)) client.seen = entries[key].value;
      const dht::TransactionStep step = client.command[0] == 'S' ? redis::Step::put(key, "W") : redis::Step::erase(key);
      static_cast<void>(apply(step, version, result));  // it has no condition
      client.outcome = Outcome::done;
      return;
    }
    const dht::TransactionStep next = client.copy.step(client.now);
    std::error_code error = is_applied ? apply(next, version, result) : failure;
    if (failure) error = next.may_write() ? failure : dht::Errc::not_applied;
    client.seen += std::to_string(error.value()) + ':' + std::to_string(result.version) +
                   std::string(redis::value_of(result)) + ' ';
    client.now = client.now + 1ms;
    client.outcome = client.copy.take(error, result, client.now);
  }

  std::string text() const {
    std::string all;
    for (const auto& [key, stored] : entries)
      all += key + '=' + stored.value + std::to_string(stored.version) + ' ';
    for (const Client& client : clients)
      all += "| " + client.command + ' ' + client.seen +
             (client.outcome ? "end" + std::to_string(static_cast<int>(*client.outcome)) : "");
    return all;
  }

  std::map<std::string, Stored> entries;
  std::vector<Client> clients;
};

bool may_have_written(const Client& client) {
  return client.outcome == Outcome::done || client.outcome == Outcome::not_restored ||
         client.copy.error() == dht::Errc::outcome_unknown;
}

/// A value may only vanish by a write or delete of a key that it can have come to. A rename that reports a failure
/// must neither have moved nor replaced it.
bool is_kept_or_replaced(const World& end, const std::string& value, char first_key) {
  for (const auto& [key, stored] : end.entries) {
    if (stored.value == value) return true;
  }
  std::set<char> keys{first_key};
  for (std::size_t round = 0; round < end.clients.size(); ++round) {
    for (const Client& client : end.clients) {
      if (client.is_rename() && may_have_written(client) && keys.contains(client.command[1]))
        keys.insert(client.command[2]);
    }
  }
  // A rename does not excuse the loss of the value that it moves, unless another write has replaced it.
  const auto replaces = [&](const Client& client) {
    if (!client.is_rename()) return keys.contains(client.command[1]);
    const bool moves_it = client.command[1] == first_key && std::ranges::none_of(end.clients, [&](const Client& other) {
                            return other.command.back() == first_key && other.command[0] != 'D';
                          });
    return client.command[0] == 'R' && may_have_written(client) && keys.contains(client.command[2]) && !moves_it;
  };
  return std::ranges::any_of(end.clients, replaces);
}

class Search {
 public:
  Search(World first, int failures) : first_(std::move(first)) { visit(first_, failures); }

  std::size_t states() const { return visited_.size(); }

 private:
  void visit(const World& world, int failures) {
    if (!visited_.insert(world.text()).second) return;
    if (std::ranges::all_of(world.clients, [](const Client& client) { return client.outcome.has_value(); }))
      return check(world);
    for (std::size_t number = 0; number < world.clients.size(); ++number) {
      if (world.clients[number].outcome) continue;
      const auto go_on = [&](std::error_code failure, bool is_applied) {
        World next = world;
        next.step(number, failure, is_applied);
        visit(next, failure ? failures - 1 : failures);
      };
      go_on({}, true);
      if (failures == 0 || !world.clients[number].is_rename()) continue;
      go_on(dht::Errc::not_applied, false);
      go_on(dht::Errc::outcome_unknown, false);
      go_on(dht::Errc::outcome_unknown, true);
    }
  }

  void check(const World& end) const {
    bool is_right = true;
    for (const auto& [key, stored] : first_.entries)
      is_right &= is_kept_or_replaced(end, stored.value, key[0]);
    const auto count = [&](auto predicate) { return std::ranges::count_if(end.clients, predicate); };
    const auto renames_a = [](const Client& one) { return one.is_rename() && one.command[1] == 'a'; };
    const auto moves = count([&](const Client& one) { return renames_a(one) && one.outcome == Outcome::done; });
    is_right &=
        moves <= 1 + count([](const Client& one) { return one.command.back() == 'a' && one.command[0] != 'D'; });
    // Without other clients and failures, one of the renames succeeds.
    if (count(renames_a) == std::ssize(end.clients) &&
        count([](const Client& one) { return one.outcome == Outcome::failed; }) == 0)
      is_right &= moves == 1 || count([](const Client& one) { return one.command[0] == 'N'; }) > 0;
    for (const Client& client : end.clients) {
      if (client.command[0] == 'S') is_right &= is_written_value_kept(end, client);
    }
    if (!is_right) FAIL(end.text());
  }

  /// Only a rename from another key, or a delete, may remove it.
  static bool is_written_value_kept(World end, const Client& writer) {
    const char key = writer.command[1];
    std::erase_if(end.clients, [](const Client& one) { return one.command[0] == 'S'; });
    return is_kept_or_replaced(end, "W", key);
  }

  const World first_;
  std::set<std::string> visited_;
};

TEST_CASE("no interleaving of three clients loses a value, and only one rename of a key succeeds") {
  // The first number is that of the steps that may fail.
  const std::pair<int, std::vector<std::string>> kCases[] = {
      {1, {"Rab", "Rab"}},       {1, {"Rab", "Rac"}},        {1, {"Rab", "Rba"}},        {1, {"Rab", "Nab"}},
      {1, {"Rab", "Sa", "Sb"}},  {0, {"Rab", "Rab", "Rab"}}, {0, {"Rab", "Rab", "Rac"}}, {0, {"Rab", "Rab", "Da"}},
      {0, {"Rab", "Rab", "Sa"}}, {0, {"Rab", "Rab", "Sb"}},  {0, {"Rab", "Rac", "Sa"}},  {0, {"Rab", "Rac", "Rbc"}},
      {0, {"Rab", "Rcb", "Da"}}, {0, {"Rab", "Rbc", "Rca"}}, {0, {"Nab", "Nab", "Rac"}}, {0, {"Rab", "Rba", "Sa"}}};
  std::size_t states = 0;
  for (const auto& [failures, commands] : kCases) {
    for (const bool has_targets : {false, true}) {
      World world{.entries = {{"a", {"A", 1}}}, .clients = {commands.begin(), commands.end()}};
      if (has_targets) world.entries.insert({{"b", {"B", 2}}, {"c", {"C", 3}}});
      states += Search(world, failures).states();
    }
  }
  CHECK(states > 10'000);
}

TEST_CASE("a rename that loses restores the target's value and expiry") {
  CrossSlotCopy copy(
      {.source = "a", .target = "b", .erases_source = true, .replaces_target = true, .give_up_at = dht::Instant{1s}});
  dht::Instant now{};
  const auto answer = [&](std::error_code error, dht::StepResult result) {
    copy.step(now);
    return copy.take(error, std::move(result), now = now + 2ms);
  };
  answer({}, {.existed = true, .version = 1, .ttl = 500ms, .value = dht::Value("former")});
  answer({}, {.existed = true, .version = 2, .ttl = 900ms, .value = dht::Value("moved")});
  CHECK(copy.step(now).ttl.time() == 898ms);
  answer({}, {.version = 3});
  answer(dht::Errc::precondition_failed, {});
  const dht::TransactionStep restore = copy.step(now);
  CHECK((restore.value == "former" && restore.condition == dht::Precondition::matches(3)));
  CHECK(restore.ttl.time() == 492ms);
  answer({}, {});
  answer({}, {});
  CHECK(answer({}, {}) == Outcome::no_source);
}

TEST_CASE_FIXTURE(UnraisedCluster, "renames between nodes keep the expiry, and need the plain port") {
  cluster.network().set_latency(1ms, 1ms);
  const std::string near = key_at(1);
  const std::string far = key_at(2);
  const dht::Instant began = cluster.timeline().now();
  ask(plain, "SET " + near + " v PX 5000");
  for (int i = 0; i < 50; ++i)
    REQUIRE(ask(plain, "RENAME " + near + ' ' + far + "\nRENAMENX " + far + ' ' + near) == "+OK\r\n:1\r\n");
  const dht::Duration lifetime = cluster.timeline().now() - began + *cluster.table(1).get(near)->ttl;
  CHECK((lifetime > 4990ms && lifetime < 5010ms));
  CHECK(ask(routed, "COPY " + near + ' ' + far).starts_with("-CROSSSLOT"));
  service.exec_needs_one_slot = true;
  CHECK(ask(plain, "COPY " + near + ' ' + far).starts_with("-CROSSSLOT"));
}

}  // namespace
}  // namespace dhtd::testing::cross_slot_test
