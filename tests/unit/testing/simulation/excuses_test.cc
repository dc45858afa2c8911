#include <set>
#include <string>

#include <doctest/doctest.h>

#include "simulation/findings.h"

namespace dht::testing::simulation {
namespace {

TEST_CASE("an excuse with its cause is reported, and leaves the run clean") {
  Findings findings;
  findings.record(Cause::no_syncs);
  CHECK(findings.report().excuses.empty());
  findings.excuse(Excuse::loss_without_syncs);
  findings.excuse(Excuse::loss_without_syncs);
  CHECK(findings.report().ending == Ending::clean);
  CHECK(findings.report().excuses == std::set<std::string>{"loss_without_syncs"});
}

TEST_CASE("an excuse without its cause fails the run, even if the cause comes later") {
  Findings findings;
  findings.record(Cause::forced_forget);
  findings.excuse(Excuse::loss_without_syncs);
  findings.record(Cause::no_syncs);
  const SimulationReport report = findings.report();
  CHECK(report.ending == Ending::wrong_answer);
  CHECK(report.property == "excuses have causes");
  CHECK(report.reason == "the excuse loss_without_syncs needs the cause no_syncs, which the run has not recorded");
  CHECK(report.excuses.empty());
}

TEST_CASE("an excuse needs all of its required causes, and one of its alternatives") {
  Excuses excuses;
  excuses.record(Cause::forced_forget);
  CHECK(excuses.use(Excuse::loss_after_forget).value_or("").contains("few_copies or lost_copies"));
  excuses.record(Cause::lost_copies);
  CHECK_FALSE(excuses.use(Excuse::loss_after_forget));

  excuses.record(Cause::old_disk_state);
  CHECK(excuses.use(Excuse::forked_maps).value_or("").contains("absent_witnesses"));
  excuses.record(Cause::absent_witnesses);
  CHECK_FALSE(excuses.use(Excuse::forked_maps));
}

}  // namespace
}  // namespace dht::testing::simulation
