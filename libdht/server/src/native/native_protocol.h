// NativeProtocol: serves dht::Client on the connections of one worker, after their HTTP upgrade. It cuts the input into
// frames for a dht::client::RequestServer, and applies the limits and metrics that all clients have.
//
// Thread rule: used from the worker's thread.
#pragma once

#include <memory>
#include <span>

#include <dht/detail/node_hooks.h>

#include "admin/cluster_admin.h"
#include "admin/service_state.h"
#include "listener/connection_limits.h"
#include "listener/protocol.h"

namespace dhtd::native {

/// Has one label for each dht::request::Label.
std::span<const metrics::OperationLabel> operation_labels() noexcept;

/// All of them must exist as long as requests are taken.
struct NativeParts {
  const ClusterAdmin& admin;
  const SharedServiceState& state;
  const listener::ConnectionLimits& limits;
  dht::detail::OutcomeFinder* outcomes = nullptr;
};

class NativeProtocol final : public listener::Protocol {
 public:
  NativeProtocol(const NativeParts& parts, metrics::RequestMetrics& metrics) : Protocol(metrics), parts_(parts) {}

  bool is_upgrade_target() const noexcept override { return true; }
  std::unique_ptr<listener::ProtocolSession> open(listener::SessionHost& host) override;
  /// Each session handles its own batches, because a client sends many requests on one connection.
  void handle_batch() override {}

 private:
  const NativeParts parts_;
};

}  // namespace dhtd::native
