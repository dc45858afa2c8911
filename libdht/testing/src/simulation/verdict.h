// The last steps of every run: judge the histories, and write the report.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>

#include <dht/testing/simulation.h>

#include "findings.h"
#include "ledger.h"
#include "operation_recorder.h"
#include "transactions/transaction_client.h"

namespace dht::testing::simulation {

/// Call this after all processes have ended. Adds a finding if they have left an operation unanswered.
void judge_answers(OperationRecorder& recorder);

/// Adds a finding if a disk has completed a sync too early. The nodes must have disks.
void judge_syncs(World& world, Findings& findings);

/// Adds a finding for the first history that is not linearizable. Returns the number of undecided histories.
std::size_t judge_histories(const Ledger& ledger, Findings& findings,
                            Function<bool(std::string_view key)> is_exempt = nullptr);

SimulationReport report_of(OperationRecorder& recorder, std::size_t undecided, const FaultCounts& faults);
/// Also judges the histories of `transactions`.
SimulationReport report_of(OperationRecorder& recorder, std::size_t undecided, TransactionClient& transactions,
                           const FaultCounts& faults = {});

}  // namespace dht::testing::simulation
