// Payment: takes an amount from an account at most once, and finds out whether it did, even after `outcome_unknown`.
//
//   Payment payment{table, "anna", 20};
//   Payment::Result result = payment.pay();
//   if (result == Payment::Result::unknown) result = payment.settle();  // later, when the cluster answers again
//
// The constructor writes a ticket, which is an entry with a random key. The payment changes the ticket to "used", and
// `settle` changes it to "void". Both need the ticket's first version, and a version never returns. So only one of
// them succeeds, however late a request arrives. If the ticket expires, only the knowledge of the result is lost.
//
// A program that must survive its own crash stores `ticket()` before it pays, and resumes with it.
//
// Thread rule: as for dht::Table.
#pragma once

#include <chrono>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/table.h>

class Payment {
 public:
  enum class Result {
    paid,      ///< exactly once
    not_paid,  ///< and never will be, so a new Payment is safe
    unknown,   ///< at most once: the cluster does not answer, or the ticket has expired
  };
  static constexpr std::chrono::hours kTicketTtl{24};

  struct Ticket {
    std::string key;
    dht::Version version = 0;
  };

  /// Throws std::system_error if the table fails. Nothing is paid then.
  Payment(dht::Table& table, std::string_view account, std::uint32_t amount)
      : Payment(table, account, amount, write_ticket(table)) {}
  /// Resumes the payment that has this ticket.
  Payment(dht::Table& table, std::string_view account, std::uint32_t amount, Ticket ticket)
      : table_(table), amount_(amount), balance_key_("balance:" + std::string(account)), ticket_(std::move(ticket)) {}

  const Ticket& ticket() const { return ticket_; }
  /// Why the last `pay` had to settle. A balance that is no integer, for example, fails every new Payment, too.
  std::error_code error() const { return error_; }

  /// May be repeated. The balance may become negative.
  Result pay() {
    const auto is_unused = dht::Precondition::matches(ticket_.version);
    table_.transact({Step::put(ticket_.key, "used", is_unused, kTicketTtl), Step::add(balance_key_, -amount_)}, error_);
    return error_ ? settle() : Result::paid;
  }

  /// Voids the ticket unless it is used. A mere read would not do, because the payment may still be in flight.
  /// May be repeated.
  Result settle() {
    std::error_code error;
    if (table_.try_compare_and_set(ticket_.key, ticket_.version, "void", kTicketTtl, error) != 0)
      return Result::not_paid;
    const auto entry = table_.get(ticket_.key, error);
    if (error || !entry) return Result::unknown;
    if (entry->value == "used") return Result::paid;
    return entry->value == "void" ? Result::not_paid : Result::unknown;
  }

 private:
  using Step = dht::TransactionStep;

  static Ticket write_ticket(dht::Table& table) {
    std::random_device random;
    const std::uint64_t id = std::uniform_int_distribution<std::uint64_t>()(random);
    const std::string key = "ticket:" + std::to_string(id);
    return {key, table.put(key, "new", {.ttl = kTicketTtl}).version};
  }

  dht::Table& table_;
  const std::int64_t amount_;
  const std::string balance_key_;
  const Ticket ticket_;
  std::error_code error_;
};
