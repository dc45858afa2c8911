// Queries (model/collection_query.h) of an IndexedCollection: its size, ranks and ranges.
//
// Thread rule: pure functions.
#pragma once

#include <dht/transaction.h>

#include "model/indexed_collection.h"

namespace dht::base {

/// True for a step with a query that need not look at every element.
bool has_indexed_query(const TransactionStep& step);
/// Gives `read` the result that `answer_query` gives for the stored form. `has_indexed_query` must be true.
void answer_indexed_query(const TransactionStep& step, const IndexedCollection& collection, StepResult& read);

}  // namespace dht::base
