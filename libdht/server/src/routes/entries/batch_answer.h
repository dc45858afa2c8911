// The lines of JSON that answer the requests of a batch.
//
// Thread rule: pure functions.
#pragma once

#include <string>

#include <dht/transaction.h>

#include "http/failure.h"

namespace dhtd {

/// Appends a line such as `{"status":200,"version":"123","value":"text"}`.
void append_batch_answer(std::string& out, dht::TransactionStep::Action action, const dht::StepResult& result);

/// Appends a line such as `{"status":412,"error":"precondition_failed","message":"..."}`.
void append_batch_answer(std::string& out, const http::HttpFailure& failure);

}  // namespace dhtd
