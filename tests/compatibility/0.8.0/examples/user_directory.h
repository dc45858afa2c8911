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

struct User {
  std::string id{};
  std::string email{};

  bool operator==(const User&) const = default;
};

class UserDirectory {
 public:
  explicit UserDirectory(dht::Table& table) : table_(table) {}

  /// Returns false if the id or the address is taken.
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
    while (const std::optional<dht::Entry> index = table_.get(index_key(email))) {
      // The condition fails if the address has been given up since the first read.
      const auto read = table_.try_transact({Step::read(index_key(email), Precondition::matches(index->version)),
                                             Step::read(record_key(index->value.view()))});
      if (!read) continue;
      const std::optional<dht::Value>& record = read->steps[1].value;
      if (!record) return std::nullopt;
      return User{.id = index->value, .email = *record};
    }
    return std::nullopt;
  }

  /// Returns false if there is no such user, or if another user has the address.
  bool change_email(std::string_view id, std::string_view email) {
    while (const std::optional<dht::Entry> record = table_.get(record_key(id))) {
      const auto changed = table_.try_transact(
          {Step::put(record_key(id), email, Precondition::matches(record->version)),
           Step::erase(index_key(record->value.view())), Step::put(index_key(email), id, Precondition::absent())});
      if (changed) return true;
      // If the record is the same, the condition on the new address has failed.
      if (dht::version_of(table_.get(record_key(id))) == record->version) return false;
    }
    return false;
  }

  /// Returns false if there is no such user.
  bool remove(std::string_view id) {
    while (const std::optional<dht::Entry> record = table_.get(record_key(id))) {
      // Without the condition, a concurrent change of the address would leave its index entry behind.
      const auto removed = table_.try_transact({Step::erase(record_key(id), Precondition::matches(record->version)),
                                                Step::erase(index_key(record->value.view()))});
      if (removed) return true;
    }
    return false;
  }

 private:
  using Precondition = dht::Precondition;
  using Step = dht::TransactionStep;

  static std::string record_key(std::string_view id) { return "user:" + std::string(id); }
  static std::string index_key(std::string_view email) { return "email:" + std::string(email); }

  dht::Table& table_;
};
