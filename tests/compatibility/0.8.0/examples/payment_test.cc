#define DOCTEST_CONFIG_IMPLEMENT_WITH_MAIN
#include "payment.h"

#include <doctest/doctest.h>

#include <dht/testing/fake_table.h>

namespace {

struct OpenPayment {
  using enum Payment::Result;

  OpenPayment() { table.put("balance:anna", "100"); }
  std::string balance() { return table.get("balance:anna")->value; }

  dht::testing::FakeTable table;
  Payment payment{table, "anna", 20};
};

TEST_CASE_FIXTURE(OpenPayment, "a payment is applied once") {
  SUBCASE("without a fault") {}
  SUBCASE("its reply is lost") { table.apply_and_fail_next(dht::Errc::outcome_unknown); }
  CHECK(payment.pay() == paid);
  CHECK(payment.pay() == paid);
  CHECK(balance() == "80");
}

TEST_CASE_FIXTURE(OpenPayment, "a voided ticket stops a late attempt") {
  SUBCASE("the payment is refused") { table.fail_next(dht::Errc::not_applied); }
  SUBCASE("the payment is delayed") { table.fail_next(dht::Errc::outcome_unknown); }
  SUBCASE("the reply to the voiding is lost, too") {
    table.fail_next(dht::Errc::outcome_unknown);
    table.apply_and_fail_next(dht::Errc::outcome_unknown);
  }
  CHECK(payment.pay() == not_paid);
  CHECK(balance() == "100");
  CHECK(Payment(table, "anna", 20).pay() == paid);
  CHECK(payment.pay() == not_paid);  // the first transaction arrives
  CHECK(balance() == "80");
}

TEST_CASE_FIXTURE(OpenPayment, "an unused ticket does not prove that the payment has failed") {
  table.fail_next(dht::Errc::outcome_unknown);
  table.fail_next(dht::Errc::not_applied);
  CHECK(payment.pay() == unknown);
  CHECK(payment.settle() == not_paid);
}

TEST_CASE_FIXTURE(OpenPayment, "an expired ticket allows no second payment") {
  CHECK(payment.pay() == paid);
  table.advance_time(2 * Payment::kTicketTtl);
  CHECK(payment.pay() == unknown);
  CHECK(balance() == "80");
}

}  // namespace

TEST_CASE_FIXTURE(OpenPayment, "a program resumes a payment with its ticket") {
  CHECK(payment.pay() == paid);
  Payment resumed{table, "anna", 20, payment.ticket()};
  CHECK(resumed.pay() == paid);
  CHECK(resumed.error() == dht::Errc::precondition_failed);
  CHECK(table.get("balance:anna")->value == "80");
}
