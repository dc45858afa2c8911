#include "replica/ledger_format.h"

#include <cstddef>
#include <random>
#include <string>
#include <string_view>

#include <doctest/doctest.h>

#include "replica/stored_replica_state.h"

namespace dht::replica::ledger_format_test {
namespace {

using namespace std::literals;

const StoredLedger kSampleLedger{.intents = {1}, .decisions = {{2, {3, 4}}}};
const StoredIntent kSampleIntent{
    .transaction = {1, 2, 3},
    .locks = {{"k", true, 4}},
    .changes = {{.kind = StorageChange::Kind::put, .key = "k", .value = "v", .version = 5}}};

TEST_CASE("the entries of transactions have the bytes of disk format 7") {
  CHECK(intent_key(17) == std::string(base::kReservedKeyPrefix) + "17");
  CHECK(encode(kSampleLedger) == "\1\0\0\0\1\1\0\0\0\2\0\0\0\0\0\0\0\2\0\0\0\3\0\0\0\4\0\0\0"sv);
  CHECK(encode(kSampleIntent) ==
        "\1\0\0\0\0\0\0\0\2\0\0\0\3\0\0\0\0\0\0\0"
        "\1\0\0\0\1\0\0\0k\1\4\0\0\0\0\0\0\0"
        "\1\0\0\0\0\5\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\1\0\0\0k\1\0\0\0v"sv);
  CHECK(decode_ledger(encode(kSampleLedger)) == kSampleLedger);
}

TEST_CASE("a damaged entry of a transaction is refused, or read as it is") {
  std::mt19937 random(1);  // NOLINT(cert-msc32-c,cert-msc51-cpp): the test must be repeatable
  const auto check = [&](const std::string& whole, auto decode) {
    for (std::size_t size = 0; size < whole.size(); ++size)
      CHECK_FALSE(decode(std::string_view(whole).substr(0, size)));
    for (int round = 0; round < 1000; ++round) {
      std::string bytes = whole;
      bytes[random() % bytes.size()] = static_cast<char>(random());
      const auto decoded = decode(bytes);
      if (decoded) CHECK(encode(*decoded).size() == bytes.size());
    }
  };
  check(encode(kSampleLedger), decode_ledger);
  check(encode(kSampleIntent), decode_intent);
}

TEST_CASE("a copy knows from its changes and its stored state whether it has intents") {
  const auto state_after = [](const StoredLedger& ledger) {
    const std::string value = encode(ledger);
    const StorageChange put{StorageChange::Kind::put, kLedgerKey, value, 1};
    return ledger_state_after(LedgerState::absent, {&put, 1});
  };
  CHECK((state_after(kSampleLedger) == LedgerState::has_intents));
  CHECK((state_after({.decisions = kSampleLedger.decisions}) == LedgerState::only_decisions));
  const StorageChange erase{.kind = StorageChange::Kind::erase, .key = kLedgerKey};
  CHECK((ledger_state_after(LedgerState::has_intents, {&erase, 1}) == LedgerState::absent));

  const StoredReplicaState state{.ledger = LedgerState::has_intents};
  CHECK((decode_replica_state(encode(state)) == state));
  CHECK(encode(StoredReplicaState{}).size() == encode(state).size() - 1);
}

}  // namespace
}  // namespace dht::replica::ledger_format_test
