// The clients of a Cluster.
#include <memory>
#include <string>
#include <utility>

#include <dht/testing/cluster.h>

#include "base/assert.h"

namespace dht::testing {

/// A Client with its parts. Its blocking calls run virtual time.
class Cluster::ClientProcess final : public Table {
 public:
  ClientProcess(Cluster& cluster, std::uint64_t seed, const Address& address, ClientOptions options)
      : scheduler_(cluster.timeline_, seed),
        transport_(cluster.network_.make_transport(address)),
        client_(std::move(options), {.scheduler = &scheduler_, .transport = transport_.get()}) {}

 private:
  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override {
    return client_.get(key, options, std::move(handler));
  }
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override {
    return client_.write(request, options, std::move(handler));
  }
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override {
    return client_.transact(steps, options, std::move(handler));
  }
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override {
    return client_.list(from, options, std::move(handler));
  }
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override {
    return client_.read_changes(query, std::move(handler));
  }
  std::shared_ptr<pubsub::Broker> do_broker() override { return client_.broker(); }
  void do_cancel(OperationId operation) override { client_.cancel(operation); }
  std::string do_explain(std::error_code error) const override { return client_.explain(error); }
  Scheduler* do_time_source() override { return &scheduler_; }
  void do_wait(WaitableEvent& completion) override {
    const bool is_answered = scheduler_.run_until([&] { return completion.is_done(); });
    DHT_ASSERT(is_answered);
  }

  ManualScheduler scheduler_;
  std::unique_ptr<Transport> transport_;
  Client client_;
};

Table& Cluster::add_client(ClientOptions options) {
  if (options.servers.empty() || options.servers == ClientOptions{}.servers) {
    options.servers.clear();
    for (std::size_t i = 0; i < size(); ++i)
      options.servers += to_string(address(i)) + ",";
  }
  const Address own{"client" + std::to_string(clients_.size()), kDefaultPort};
  // Not from `seeds_`, so that a client does not change the random numbers of later nodes.
  const std::uint64_t seed = ~options_.seed - clients_.size();
  return *clients_.emplace_back(std::make_unique<ClientProcess>(*this, seed, own, std::move(options)));
}

}  // namespace dht::testing
