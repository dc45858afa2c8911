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
// A program that must survive its own crash stores the ticket's key and version before it pays.
//
// Thread rule: as for dht::Table.
#pragma once

#include <chrono>
#include <cstdint>
#include <random>
#include <string>
#include <string_view>
#include <system_error>

#include <dht/table.h>

class Payment {
 public:
  enum class Result {
    paid,      ///< exactly once
    not_paid,  ///< and never will be, so a new Payment is safe
    unknown,   ///< at most once: the cluster does not answer, or the ticket has expired
  };
  static constexpr std::chrono::hours kTicketTtl{24};

  /// `account` must not be empty or have braces. Throws std::system_error if the table fails. Nothing is paid then.
  Payment(dht::Table& table, std::string_view account, std::uint32_t amount)
      : table_(table),
        amount_(amount),
        balance_key_("{" + std::string(account) + "}balance"),
        ticket_key_("{" + std::string(account) + "}ticket:" + random_id()),
        is_unused_(dht::Precondition::matches(table.put(ticket_key_, "new", {.ttl = kTicketTtl}).version)) {}

  /// May be repeated.
  Result pay() {
    std::error_code error;
    table_.transact({Step::put(ticket_key_, "used", is_unused_, kTicketTtl), Step::add(balance_key_, -amount_)}, error);
    return error ? settle() : Result::paid;
  }

  /// Voids the ticket unless it is used. A mere read would not do, because the payment may still be in flight.
  /// May be repeated.
  Result settle() {
    std::error_code error;
    if (table_.try_compare_and_set(ticket_key_, is_unused_.version, "void", kTicketTtl, error) != 0)
      return Result::not_paid;
    const auto ticket = table_.get(ticket_key_, error);
    if (error || !ticket) return Result::unknown;
    if (ticket->value == "used") return Result::paid;
    return ticket->value == "void" ? Result::not_paid : Result::unknown;
  }

 private:
  using Step = dht::TransactionStep;

  static std::string random_id() {
    std::random_device random;
    return std::to_string(std::uniform_int_distribution<std::uint64_t>()(random));
  }

  dht::Table& table_;
  const std::int64_t amount_;
  const std::string balance_key_;  // the braces put both keys into one hash slot, which a transaction needs
  const std::string ticket_key_;
  const dht::Precondition is_unused_;
};
