#include "http/request_batch.h"

#include <cstddef>
#include <utility>

#include "base/assert.h"

namespace dhtd::http {

RequestBatch::RequestBatch(RequestHandler& handler) : handler_(handler) {
  requests_.reserve(kMostTogether);
  askers_.reserve(kMostTogether);
}

void RequestBatch::add(const Request& request, std::shared_ptr<ResponseSink> sink, RequestTag tag) {
  DHT_ASSERT(!handling_ && !is_full());
  requests_.push_back(request);
  askers_.push_back({std::move(sink), tag});
}

void RequestBatch::handle() {
  DHT_ASSERT(!handling_);
  handling_ = true;
  if (requests_.size() > 1) handler_.expect(requests_);
  for (std::size_t i = 0; i < requests_.size(); ++i) {
    ResponseSink& sink = *askers_[i].sink;  // its connection lives until the end of the step
    sink.enter();
    if (sink.defer(askers_[i].tag, requests_[i])) continue;
    handler_.handle(requests_[i], Responder(std::move(askers_[i].sink), askers_[i].tag));
    sink.on_handled(askers_[i].tag, requests_[i]);
  }
  requests_.clear();
  askers_.clear();
  handling_ = false;
}

}  // namespace dhtd::http
