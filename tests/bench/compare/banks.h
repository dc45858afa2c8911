// Accounts in dhtd and in etcd, and the ways to move money between two of them in one transaction. A balance is a
// decimal number, and may be negative. Each failure throws, but a conflict is retried.
//
// Thread rule: one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include <dht/client.h>
#include <dht/transact.h>
#include <dht/typed_table.h>

#include "protobuf.h"
#include "tls_clients.h"

namespace banks {

using protobuf::field;
using protobuf::number_field;

/// The limit is so high that no run reaches it, so each transfer writes.
inline void check_credit(std::int64_t balance, std::int64_t amount) {
  constexpr std::int64_t kCreditLimit = 1'000'000'000;
  if (balance + kCreditLimit < amount) throw std::runtime_error("a transfer exceeds the credit limit");
}

class Bank {
 public:
  virtual ~Bank() = default;
  /// Stores a balance of zero.
  virtual void open_account(std::string_view account) = 0;
  /// A linearizable read.
  virtual std::int64_t balance(std::string_view account) = 0;
  /// Returns the number of attempts.
  virtual int transfer(std::string_view from, std::string_view to, std::int64_t amount) = 0;
};

class DhtBank final : public Bank {
 public:
  enum class Way : std::uint8_t { add, compare };

  DhtBank(int socket, std::string token, Way way) : client_(socket, std::move(token)), way_(way) {}

  void open_account(std::string_view account) override { client_.put(account, "0"); }
  std::int64_t balance(std::string_view account) override {
    return number_in(post("/batch", get_line(account)), "value");
  }
  int transfer(std::string_view from, std::string_view to, std::int64_t amount) override {
    if (way_ == Way::add) {
      post("/batch?atomic", add_line(from, -amount) + add_line(to, amount));
      return 1;
    }
    int attempts = 1;
    while (!try_transfer(from, to, amount))
      ++attempts;
    return attempts;
  }

 private:
  /// The reads need no snapshot, because the transaction checks both versions.
  bool try_transfer(std::string_view from, std::string_view to, std::int64_t amount) {
    const std::string lines = post("/batch", get_line(from) + get_line(to));
    const std::size_t first_end = lines.find('\n');
    const std::string puts =
        put_line(from, lines.substr(0, first_end), -amount) + put_line(to, lines.substr(first_end), amount);
    const tls_clients::HttpClient::Response response = client_.call("POST", "/batch?atomic", puts);
    if (response.status == 412) return false;
    response.require_success();
    return true;
  }

  std::string post(std::string_view target, std::string_view lines) {
    const tls_clients::HttpClient::Response response = client_.call("POST", target, lines);
    response.require_success();
    return response.body;
  }
  static std::int64_t number_in(const std::string& line, std::string_view name) {
    const std::string label = fmt::format(R"("{}":")", name);
    const std::size_t at = line.find(label);
    if (at == std::string::npos) throw std::runtime_error("a read has failed: " + line);
    return std::stoll(line.substr(at + label.size()));
  }
  static std::string get_line(std::string_view key) { return fmt::format(R"({{"op":"get","key":"{}"}})", key) + '\n'; }
  static std::string add_line(std::string_view key, std::int64_t amount) {
    return fmt::format(R"({{"op":"add","key":"{}","add":{}}})", key, amount) + '\n';
  }
  static std::string put_line(std::string_view key, const std::string& read, std::int64_t amount) {
    const std::int64_t balance = number_in(read, "value") + amount;
    const std::int64_t version = number_in(read, "version");
    return fmt::format(R"({{"op":"put","key":"{}","value":"{}","if_version":"{}"}})", key, balance, version) + '\n';
  }

  tls_clients::HttpClient client_;
  const Way way_;
};

/// An attempt is one run of the transaction's function.
class TransactBank final : public Bank {
 public:
  explicit TransactBank(std::shared_ptr<dht::Client> client) : client_(std::move(client)), accounts_(*client_) {}

  void open_account(std::string_view account) override { accounts_.put(account, 0); }
  std::int64_t balance(std::string_view account) override { return balance_in(accounts_.get(account)); }
  int transfer(std::string_view from, std::string_view to, std::int64_t amount) override {
    int attempts = 0;
    dht::transact(*client_, [&](dht::Transaction& transaction) {
      ++attempts;
      const auto balances = accounts_.multi_get(transaction, {from, to});
      const std::int64_t source = balance_in(balances.at(0));
      check_credit(source, amount);
      accounts_.put(transaction, from, source - amount);
      accounts_.put(transaction, to, balance_in(balances.at(1)) + amount);
    });
    return attempts;
  }

 private:
  static std::int64_t balance_in(std::optional<std::int64_t> read) {
    if (!read) throw std::runtime_error("an account is missing");
    return *read;
  }

  const std::shared_ptr<dht::Client> client_;
  const dht::TypedTable<std::int64_t> accounts_;
};

/// etcd cannot add, so a transfer reads both accounts, and writes them if their revisions are unchanged. The member
/// answers the first read from its own copy, which is safe because of that comparison. A `Txn` that fails returns the
/// new balances, so a retry needs no further read.
class EtcdBank final : public Bank {
 public:
  explicit EtcdBank(int socket) : client_(socket) {}

  void open_account(std::string_view account) override { client_.put(account, "0"); }
  std::int64_t balance(std::string_view account) override {
    return account_in(call("/etcdserverpb.KV/Range", field(kKey, account))).balance;
  }
  int transfer(std::string_view from, std::string_view to, std::int64_t amount) override {
    const std::string own_copy = number_field(kSerializable, 1);
    std::string response = call(kTxn, field(kSuccess, read(from, own_copy)) + field(kSuccess, read(to, own_copy)));
    int attempts = 0;
    do {
      ++attempts;
      const std::vector<protobuf::Field> reads = protobuf::find_all(response, kResponses);
      const Account source = account_in(protobuf::find(reads.at(0).bytes, kRange).bytes);
      const Account target = account_in(protobuf::find(reads.at(1).bytes, kRange).bytes);
      check_credit(source.balance, amount);
      response = call(kTxn, add_if_unchanged(from, source, -amount) + add_if_unchanged(to, target, amount));
    } while (protobuf::find(response, kSucceeded).number == 0);
    return attempts;
  }

 private:
  /// All zero for an account that a member's own copy does not have yet.
  struct Account {
    std::int64_t balance = 0;
    std::uint64_t revision = 0;
  };

  static constexpr std::string_view kTxn = "/etcdserverpb.KV/Txn";
  // The numbers of fields in etcd's messages.
  static constexpr unsigned kCompare = 1, kSuccess = 2, kFailure = 3;              // TxnRequest
  static constexpr unsigned kSucceeded = 2, kResponses = 3;                        // TxnResponse
  static constexpr unsigned kTarget = 2, kComparedKey = 3, kComparedRevision = 6;  // Compare
  static constexpr unsigned kRange = 1, kPut = 2;                                  // RequestOp and ResponseOp
  static constexpr unsigned kKey = 1, kNewValue = 2, kSerializable = 7;            // PutRequest and RangeRequest
  static constexpr unsigned kEntries = 2;                                          // RangeResponse
  static constexpr unsigned kRevision = 3, kValue = 5;                             // KeyValue
  static constexpr unsigned kTargetIsRevision = 2;

  static std::string read(std::string_view key, const std::string& options) {
    return field(kRange, field(kKey, key) + options);
  }
  /// The fields of a `Txn` for one account.
  static std::string add_if_unchanged(std::string_view key, Account account, std::int64_t amount) {
    const std::string condition = number_field(kTarget, kTargetIsRevision) + field(kComparedKey, key) +
                                  number_field(kComparedRevision, account.revision);
    const std::string put = field(kKey, key) + field(kNewValue, std::to_string(account.balance + amount));
    return field(kCompare, condition) + field(kSuccess, field(kPut, put)) + field(kFailure, read(key, {}));
  }
  static Account account_in(std::string_view range_response) {
    const std::string_view entry = protobuf::find(range_response, kEntries).bytes;
    if (entry.empty()) return {};
    return {.balance = std::stoll(std::string(protobuf::find(entry, kValue).bytes)),
            .revision = protobuf::find(entry, kRevision).number};
  }
  std::string call(std::string_view path, const std::string& message) {
    std::string response = client_.call(path, message);
    if (response.empty()) throw std::runtime_error(fmt::format("etcd has refused {}", path));
    return response;
  }

  tls_clients::GrpcClient client_;
};

inline std::unique_ptr<Bank> open(std::string_view way, int socket, const std::string& token) {
  if (way == "add") return std::make_unique<DhtBank>(socket, token, DhtBank::Way::add);
  if (way == "compare") return std::make_unique<DhtBank>(socket, token, DhtBank::Way::compare);
  if (way == "etcd") return std::make_unique<EtcdBank>(socket);
  throw std::runtime_error("way= must be add, compare, transact or etcd");
}

}  // namespace banks
