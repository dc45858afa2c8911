// The lines of a batch with which `dht import` stores and compares collections of any size.
//
// Thread rule: pure functions.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include <dht/transaction.h>

#include "http/failure.h"
#include "routes/entries/batch_line.h"

namespace dhtd {

/// Checks the value of a `load` or `slice`. The failure's message is a clause.
std::optional<http::HttpFailure> check_elements(const BatchLine& line, std::size_t max_value_bytes);

/// The transaction for a line with a CollectionOp. Its steps refer to `line` and to `bytes`, which this function sets.
std::vector<dht::TransactionStep> collection_steps(const BatchLine& line, std::string& bytes);

/// The further fields of the answer to `describe` or `scan`, each after a comma. The key must exist.
std::string collection_fields(const BatchLine& line, const dht::StepResult& read);

}  // namespace dhtd
