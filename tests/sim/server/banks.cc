#include "banks.h"

#include <algorithm>
#include <utility>

namespace sim::server {

std::string value_in(const Entries& entries, const std::string& key) {
  const auto found = entries.find(key);
  return found == entries.end() ? "" : std::string(found->second.value.view());
}

std::int64_t number_in(const std::string& text) { return text.empty() ? 0 : std::stoll(text); }

std::string Banks::prefix_of(std::size_t bank) const {
  return may_spread_ && bank % 2 == 1 ? fmt::format("bank{}-", bank) : fmt::format("{{bank{}}}", bank);
}

Words Banks::keys_of(std::size_t bank) const {
  const std::string prefix = prefix_of(bank);
  return {prefix + "a", prefix + "b", prefix + "c", prefix + "serial"};
}

/// The receipt grows by the transfer's number, so a reply fits no other request.
Transfer& Banks::new_plain_write(std::string_view kind, std::size_t bank) {
  const auto number = static_cast<std::int64_t>(transfers_.size()) + 1;
  return transfers_.emplace_back(Transfer{.name = fmt::format("{} {} in bank {}", kind, number, bank),
                                          .bank = bank,
                                          .additions = {{fmt::format("{}receipt{}", prefix_of(bank), number), number}},
                                          .serial_before = serial_of(bank)});
}

Transfer& Banks::new_transfer(std::string_view kind, std::size_t bank) {
  Transfer& transfer = new_plain_write(kind, bank);
  const Words keys = keys_of(bank);
  const std::size_t from = dice_.below(kAccounts);
  const std::size_t to = (from + 1 + dice_.below(kAccounts - 1)) % kAccounts;
  const auto amount = static_cast<std::int64_t>(1 + dice_.below(1000));
  transfer.additions = {{keys[from], -amount}, {keys[to], amount}, {keys.back(), 1}, transfer.receipt()};
  return transfer;
}

void Banks::check_reply(const Transfer& transfer, std::span<const Item> sums, const Client& client) {
  const std::int64_t receipt = number_in(sums.back().text);
  if (receipt != transfer.receipt().amount) {
    return seen_.wrong(receipt == 2 * transfer.receipt().amount ? "applied once" : "answered in order",
                       fmt::format("{} gets the receipt {}", transfer.name, receipt));
  }
  if (sums.size() < kAdditions) return;
  const std::int64_t serial = number_in(sums[2].text);
  if (!banks_[transfer.bank].taken_serials.insert(serial).second)
    seen_.wrong("linearizable", fmt::format("{} gets the serial number {} of another", transfer.name, serial));
  note_serial(transfer.bank, serial, transfer.serial_before + 1, client);
}

void Banks::check_read(std::size_t bank, std::int64_t serial_before, const Reply& values, const Client& client) {
  const std::string read = fmt::format("a read of bank {} gets {}", bank, describe(values));
  if (values.size() != kAccounts + 1) return seen_.wrong("answered in order", read);
  std::int64_t sum = 0;
  for (std::size_t i = 0; i < kAccounts; ++i)
    sum += number_in(values[i].text);
  if (sum != 0) seen_.wrong("constant sum", read);
  const std::int64_t serial = number_in(values.back().text);
  const std::string& earlier = banks_[bank].read_by_serial.try_emplace(serial, read).first->second;
  if (earlier != read) seen_.wrong("linearizable", earlier + ", and " + read);
  note_serial(bank, serial, serial_before, client);
}

void Banks::note_serial(std::size_t bank, std::int64_t serial, std::int64_t least, const Client& client) {
  if (serial < least)
    seen_.wrong("linearizable", fmt::format("bank {} has the serial number {}, below {}", bank, serial, least));
  banks_[bank].serial = std::max(banks_[bank].serial, serial);
  const std::int64_t last = std::exchange(banks_[bank].serial_by_connection[{&client, client.generation()}], serial);
  if (client.protocol() == Protocol::redis && serial < last)
    seen_.wrong("ordered pipelines", fmt::format("bank {} has the serial number {} after {}", bank, serial, last));
}

Words Banks::all_keys() const {
  Words keys;
  for (std::size_t bank = 0; bank < size(); ++bank)
    std::ranges::copy(keys_of(bank), std::back_inserter(keys));
  for (const Transfer& transfer : transfers_)
    keys.push_back(transfer.receipt().key);
  return keys;
}

void Banks::check_end(const Entries& entries) {
  std::map<std::string, std::int64_t> expected;
  for (const Transfer& transfer : transfers_) {
    const std::int64_t receipt = number_in(value_in(entries, transfer.receipt().key));
    if (receipt == 0 && transfer.fate != Fate::applied) continue;
    if (receipt != transfer.receipt().amount || transfer.fate == Fate::refused) {
      seen_.wrong("applied once", fmt::format("the {} {} was applied {} times", name_of(transfer.fate), transfer.name,
                                              receipt / transfer.receipt().amount));
    }
    for (const auto& [key, amount] : transfer.additions)
      expected[key] += amount;
  }
  for (const std::string& key : all_keys()) {
    if (const std::int64_t value = number_in(value_in(entries, key)); value != expected[key])
      seen_.wrong("constant sum", fmt::format("{} ends as {}, but the receipts give {}", key, value, expected[key]));
  }
}

}  // namespace sim::server
