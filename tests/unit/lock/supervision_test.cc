// Supervision: when the processes of a locked command get SIGTERM and SIGKILL.
#include "lock/supervision.h"

#include <doctest/doctest.h>

namespace dht_tool {
namespace {

using Step = Supervision::Step;

constexpr SupervisionTimes kTimes{.deadline_s = 10, .grace_s = 2, .linger_s = 5};

TEST_CASE("a renewal moves the deadline, but cannot undo a loss") {
  Supervision supervision(kTimes);
  supervision.set_deadline(20);
  CHECK(supervision.next(19) == Step::wait);
  CHECK(supervision.next(20) == Step::terminate);
  supervision.set_deadline(30);
  CHECK(supervision.is_lost(21));
  CHECK(supervision.next(21) == Step::wait);
  CHECK(supervision.next(22) == Step::kill);
  CHECK(supervision.next(24) == Step::kill);
  CHECK(supervision.next(25) == Step::give_up);
}

TEST_CASE("a late supervisor shortens the grace period, and kills before it gives up") {
  Supervision supervision(kTimes);
  CHECK(supervision.next(100) == Step::terminate);
  CHECK(supervision.next(100) == Step::kill);
}

TEST_CASE("the end of the holder is a loss") {
  Supervision supervision(kTimes);
  supervision.on_holder_end(3);
  CHECK(supervision.next(3) == Step::terminate);
  CHECK(supervision.next(5) == Step::kill);
}

TEST_CASE("the wait for processes that outlive the command is announced once, and is limited") {
  Supervision supervision(kTimes);
  supervision.on_command_end(1);
  supervision.on_interrupt(1);
  CHECK(supervision.next(1.5) == Step::wait);
  CHECK(supervision.next(2) == Step::announce_wait);
  CHECK(supervision.next(3) == Step::wait);
  double end_s = 6;
  SUBCASE("by --linger") { CHECK(supervision.next(5.5) == Step::wait); }
  SUBCASE("by a signal") {
    end_s = 4;
    supervision.on_interrupt(end_s);
  }
  CHECK(supervision.next(end_s) == Step::terminate);
  CHECK(supervision.next(end_s + 2) == Step::kill);
  CHECK_FALSE(supervision.is_lost(end_s + 2));
}

TEST_CASE("the deadline also ends processes that outlive the command") {
  Supervision supervision(kTimes);
  supervision.on_command_end(9.5);
  CHECK(supervision.next(10) == Step::terminate);
  CHECK(supervision.next(12) == Step::kill);
}

}  // namespace
}  // namespace dht_tool
