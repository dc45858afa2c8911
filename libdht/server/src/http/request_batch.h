// RequestBatch: requests of one worker that are handled together. The handler sees all requests before it handles the
// first, so that it can load the entries for all requests into the processor's caches together.
//
// Thread rule: used from the worker's thread.
#pragma once

#include <memory>
#include <vector>

#include "http/limits.h"
#include "http/request.h"
#include "http/responder.h"

namespace dhtd::http {

class RequestBatch {
 public:
  /// The handler must outlive the batch.
  explicit RequestBatch(RequestHandler& handler);

  const RequestHandler& handler() const noexcept { return handler_; }
  bool empty() const noexcept { return requests_.empty(); }
  bool is_full() const noexcept { return requests_.size() == kMostTogether; }
  /// Adds a request. The input that contains the request must stay valid until `handle` returns. The batch must not be
  /// full.
  void add(const Request& request, std::shared_ptr<ResponseSink> sink, RequestTag tag);
  /// Passes all requests to the handler, in the order in which they were added.
  void handle();

 private:
  struct AnswerTarget {
    std::shared_ptr<ResponseSink> sink;
    RequestTag tag;
  };

  RequestHandler& handler_;
  std::vector<Request> requests_;
  std::vector<AnswerTarget> askers_;  ///< askers_[i] takes the answer to requests_[i]
  bool handling_ = false;
};

}  // namespace dhtd::http
