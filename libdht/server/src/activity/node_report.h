// One member's answer to a Question: a JSON object with lists of rows. Rows that `merge_reports` adds up have the field
// "_id". Keys and prefixes also have "_evidence", which tells a hot key from one that a sample has hit by chance.
//
// Thread rule: may be called from any thread. It takes milliseconds, so it does not belong on a serving loop.
#pragma once

#include <string>

#include "activity/activity.h"
#include "activity/question.h"
#include "base/accounting/large_values.h"

namespace dhtd::activity {

/// A key or prefix needs so many samples in the whole cluster, or one that stands only for itself.
inline constexpr unsigned kLeastEvidence = 3;

/// Also carries out the questions that change something.
std::string report_of_node(const Question& question, Activity& activity, const dht::base::LargeValues& large_values);

}  // namespace dhtd::activity
