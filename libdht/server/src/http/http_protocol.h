// HttpProtocol: connects HttpSession and RequestBatch to the connections of one worker.
//
// Thread rule: used from the worker's thread.
#pragma once

#include <memory>

#include "http/date_line.h"
#include "http/limits.h"
#include "http/request_batch.h"
#include "http/responder.h"
#include "listener/protocol.h"

namespace dhtd::http {

class HttpProtocol final : public listener::Protocol {
 public:
  /// `handler` and `limits` must exist as long as requests are taken.
  HttpProtocol(RequestHandler& handler, const Limits& limits, metrics::RequestMetrics& metrics)
      : Protocol(metrics), limits_(limits), batch_(handler) {}

  std::unique_ptr<listener::ProtocolSession> open(listener::SessionHost& host) override;
  void handle_batch() override { batch_.handle(); }

 private:
  const Limits& limits_;
  RequestBatch batch_;
  DateLine date_{limits_};
};

}  // namespace dhtd::http
