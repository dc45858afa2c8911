// UserDirectory: records with a unique index. A user has one email address, and an address has at most one user.
//
//   UserDirectory users{table};
//   users.add("7", "anna@example.com");
//   const std::optional<User> anna = users.find_by_email("anna@example.com");
//
// The record "user:ID" has the address, and the index entry "email:ADDRESS" has the id. Each change of the two is one
// transaction, so no reader and no crash finds a record without its index entry. The keys need no common {tag}.
//
// Errors of the table are thrown, as std::system_error. After `outcome_unknown` the record and the index still agree,
// and `find` shows whether the change has been applied so far.
//
// Thread rule: as for dht::Table.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <dht/table.h>
#include <dht/transact.h>

struct User {
  std::string id{};
  std::string email{};

  bool operator==(const User&) const = default;
};

class UserDirectory {
 public:
  explicit UserDirectory(dht::Table& table) : table_(table) {}

  /// Returns false if the id or the address is taken. Conditions decide that, so a list of steps is enough.
  bool add(std::string_view id, std::string_view email) {
    const auto added = table_.try_transact({Step::put(record_key(id), email, Precondition::absent()),
                                            Step::put(index_key(email), id, Precondition::absent())});
    return added.has_value();
  }

  std::optional<User> find(std::string_view id) const {
    const std::optional<dht::Entry> record = table_.get(record_key(id));
    if (!record) return std::nullopt;
    return User{.id = std::string(id), .email = record->value};
  }

  std::optional<User> find_by_email(std::string_view email) const {
    return dht::transact(table_, [&](dht::Transaction& t) -> std::optional<User> {
      const std::optional<dht::Entry> index = t.get(index_key(email));
      if (!index) return std::nullopt;
      return UserDirectory(t).find(index->value);
    });
  }

  /// Returns false if there is no such user, or if another user has the address.
  bool change_email(std::string_view id, std::string_view email) {
    return dht::transact(table_, [&](dht::Transaction& t) {
      const std::optional<dht::Entry> record = t.get(record_key(id));
      if (!record) return false;
      const std::optional<dht::Entry> owner = t.get(index_key(email));
      if (owner) return owner->value == id;
      t.erase(index_key(record->value));
      t.put(record_key(id), email);
      t.put(index_key(email), id);
      return true;
    });
  }

  /// Returns false if there is no such user.
  bool remove(std::string_view id) {
    return dht::transact(table_, [&](dht::Transaction& t) {
      const std::optional<dht::Entry> record = t.get(record_key(id));
      if (!record) return false;
      t.erase(record_key(id));
      t.erase(index_key(record->value));
      return true;
    });
  }

 private:
  using Precondition = dht::Precondition;
  using Step = dht::TransactionStep;

  static std::string record_key(std::string_view id) { return "user:" + std::string(id); }
  static std::string index_key(std::string_view email) { return "email:" + std::string(email); }

  dht::Table& table_;
};
