// Banks: what the clients know of their transfers, and the checks of replies and of the final entries.
//
// A bank has some accounts, whose sum is zero. Its keys share a hash slot, or are spread over slots.
//
// A transfer is four additions in one transaction: to two accounts, to the bank's serial number, and to a receipt of
// its own. So the receipt tells how often the transfer was applied, and the serial number tells when. A plain write has
// only a receipt.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "client.h"

namespace sim::server {

/// The table at the end of a run. It has only the keys that exist.
using Entries = std::map<std::string, dht::Entry>;
/// Empty if the key is absent.
std::string value_in(const Entries& entries, const std::string& key);
/// An absent value counts as zero. Throws std::logic_error if the text is no number.
std::int64_t number_in(const std::string& text);

struct Addition {
  std::string key;
  std::int64_t amount = 0;
};

struct Transfer {
  std::string name;
  std::size_t bank = 0;
  std::vector<Addition> additions{};  ///< debit, credit, serial number and receipt, or only the receipt
  std::int64_t serial_before = 0;     ///< the highest that any client had seen when the transfer began
  Fate fate = Fate::unknown;

  const Addition& receipt() const { return additions.back(); }
};

class Banks {
 public:
  static constexpr std::size_t kAccounts = 3;
  static constexpr std::size_t kAdditions = 4;

  /// With `may_spread`, every second bank is spread.
  Banks(Observations& seen, std::size_t count, bool may_spread, std::uint64_t seed)
      : seen_(seen), may_spread_(may_spread), dice_(seed), banks_(count) {}

  std::size_t size() const noexcept { return banks_.size(); }
  /// The accounts, and then the serial number.
  Words keys_of(std::size_t bank) const;
  std::int64_t serial_of(std::size_t bank) const { return banks_[bank].serial; }
  Transfer& new_transfer(std::string_view kind, std::size_t bank);
  Transfer& new_plain_write(std::string_view kind, std::size_t bank);

  /// `sums` has the result of each addition.
  void check_reply(const Transfer& transfer, std::span<const Item> sums, const Client& client);
  /// `values` are those of `keys_of`.
  void check_read(std::size_t bank, std::int64_t serial_before, const Reply& values, const Client& client);

  Words all_keys() const;
  void check_end(const Entries& entries);

 private:
  struct Bank {
    std::int64_t serial = 0;
    std::set<std::int64_t> taken_serials;
    std::map<std::int64_t, std::string> read_by_serial;
    std::map<std::pair<const Client*, unsigned>, std::int64_t> serial_by_connection;
  };

  std::string prefix_of(std::size_t bank) const;
  void note_serial(std::size_t bank, std::int64_t serial, std::int64_t least, const Client& client);

  Observations& seen_;
  const bool may_spread_;
  Dice dice_;
  std::vector<Bank> banks_;
  std::deque<Transfer> transfers_;
};

}  // namespace sim::server
