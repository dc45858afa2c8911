// RequestServer: the server's side of one connection of a dht::Client, without the socket. Frames go in, become calls
// of a Table, and the replies are appended to a text in the order in which they are ready.
//
// A connection serves only the cluster to which its first request for routes has bound it. A node that leaves has an
// old copy of some entries, and an operation runs in the cluster in which it begins. So the server checks the cluster
// before and after it begins operations. If only the second check fails, their results do not count.
//
// Waiting reads do not count for the limit of requests in flight, because they would block the connection, and with it
// their own cancellation. They have a limit of their own, above which the server answers at once.
//
// Thread rule: used from the host's thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/table.h>
#include <dht/transport.h>

#include "client_server/served_subscriptions.h"
#include "request/find_outcome.h"
#include "request/kinds.h"
#include "wire/client.h"

namespace dht::client {

/// The node and the connection of a RequestServer. The host owns the server.
class RequestHost {
 public:
  struct Admission {
    request::Label label{};
    Instant began{};
    std::string key{};  ///< see `note_started`
  };

  /// The table as this client may use it.
  virtual Table& table() = 0;
  virtual std::shared_ptr<pubsub::Broker> broker() { return pubsub::broker_of(table()); }
  virtual ClusterMapPtr map() = 0;
  virtual NodeId node_id() = 0;
  virtual wire::ServerState state() = 0;
  /// Only asks, and logs no refusal.
  virtual bool may_write(std::string_view /*key*/) { return true; }
  /// Null if this client may not write the key, and so may not learn the results of writes to it.
  virtual detail::OutcomeFinder* outcome_finder(std::string_view /*key*/) { return nullptr; }
  /// Keeps the host alive for a handler.
  virtual std::shared_ptr<RequestHost> share() = 0;
  /// These two may be called from any thread. `task` runs later, on the host's thread, and may add output.
  virtual bool runs_here() const noexcept = 0;
  virtual void post(Function<void()> task) = 0;

  // For limits and metrics.
  virtual bool admit_waiting_read() { return true; }
  virtual bool admit_memory(std::size_t /*bytes*/) { return true; }
  /// Called for the reply of each operation. False replaces it by a refusal, which is possible only for a read.
  virtual bool admit_reply(std::size_t /*bytes*/, bool /*is_refusable*/) { return true; }
  virtual Admission note_begin(request::Label label) { return {label}; }
  /// Called after the table has taken a request with a key. `open` is null if the request has ended already.
  virtual void note_started(Admission* /*open*/, std::string_view /*key*/) {}
  virtual void note_end(const Admission& /*request*/, std::error_code /*error*/, bool /*is_absent*/) {}

 protected:
  ~RequestHost() = default;
};

class RequestServer {
 public:
  /// Replies are appended to `output`, which must outlive the server.
  RequestServer(RequestHost& host, std::string& output) noexcept : host_(host), output_(output) {}

  /// Returns false, and stops, if the client has broken the protocol.
  bool handle(std::span<const Frame> frames);
  /// Answers a request that is not passed to `handle`.
  void refuse(std::uint64_t request, Errc error);
  /// Ends the waiting reads, and refuses all further requests. The last reply is followed by a goodbye, which tells the
  /// client that its other requests are not applied. Afterwards the server does not use the host's node. The host must
  /// call this when the connection ends, because a waiting subscription keeps the host alive.
  void stop();

  bool has_said_goodbye() const noexcept { return has_said_goodbye_; }
  bool is_stopped() const noexcept { return is_stopped_; }
  std::size_t waiting_reads() const noexcept { return waiting_reads_; }
  /// The unanswered requests, with the waiting reads.
  std::size_t in_flight() const noexcept { return open_.size(); }
  std::size_t request_bytes() const noexcept { return request_bytes_ + subscriptions_.memory_bytes(); }

 private:
  struct OpenRequest {
    RequestHost::Admission admission{};
    OperationId operation = 0;
    std::size_t bytes = 0;
    bool may_write = false;
    bool is_waiting_read = false;    ///< for a change, or for its turn among the claims of a key
    std::optional<Version> known{};  ///< see `ReadOptions::changed_from`
  };
  struct Begun {
    std::uint64_t request = 0;
    bool may_write = false;
  };

  bool is_in_cluster();
  bool begin(Frame frame, const wire::RequestHeader& header);
  template <typename Kind>
  void begin(const wire::RequestHeader& header, Kind& kind, std::size_t bytes);
  bool has_room_for_messages() const noexcept;
  bool begin_pubsub(Frame frame, const wire::RequestHeader& header);
  template <typename Kind, typename Start>
  void start(std::uint64_t request, OpenRequest open, request::Label label, std::string_view key,
             Start start_operation);
  void confirm_batch();
  void answer_routes(const wire::RoutesRequest& request);
  void cancel(std::uint64_t request);
  void forget(std::map<std::uint64_t, OpenRequest>::iterator at);
  void send_elsewhere(std::uint64_t request);
  void say_goodbye_if_done();

  wire::ReplyHeader reply_header(std::uint64_t request, std::error_code error) const;
  template <typename Kind>
  void reply(std::uint64_t request, const OpenRequest& open, std::error_code error, typename Kind::Result result);

  RequestHost& host_;
  std::string& output_;
  ClusterId cluster_{};  ///< the connection's cluster; zero while it has none
  Revision revision_ = 0;
  std::uint64_t greeting_ = 0;  ///< the number of the first request for routes
  bool is_stopped_ = false;
  bool has_said_goodbye_ = false;

  std::map<std::uint64_t, OpenRequest> open_;  ///< by the client's number
  std::size_t waiting_reads_ = 0;
  std::size_t request_bytes_ = 0;
  std::atomic<std::size_t> woken_bytes_ = 0;  ///< the values in posted tasks; used from any thread

  /// The operations since the last check of the cluster, and the size of the output before them.
  std::vector<Begun> batch_;
  std::size_t batch_output_ = 0;
  /// Set inside the call of the table, until the handler is called.
  const OpenRequest* starting_ = nullptr;
  std::uint64_t starting_request_ = 0;
  ServedSubscriptions subscriptions_;
};

}  // namespace dht::client
