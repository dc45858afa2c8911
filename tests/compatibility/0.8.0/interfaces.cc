// The public headers of 0.8.0, and a user's implementation of each interface. This file stops compiling if a header is
// removed, if an interface gains a pure virtual function, or if a virtual function changes its signature.
//
// Minimal* overrides the pure virtual functions, and Full* also those with a default. Nothing here is instantiated, so
// the functions need no definitions.
#include <type_traits>

#include <dht/asio.h>
#include <dht/async.h>
#include <dht/changes.h>
#include <dht/client.h>
#include <dht/cluster_map.h>
#include <dht/cluster_membership.h>
#include <dht/collections.h>
#include <dht/defaults.h>
#include <dht/discovery.h>
#include <dht/entry.h>
#include <dht/error.h>
#include <dht/export_format.h>
#include <dht/function.h>
#include <dht/gnutls.h>
#include <dht/http_route.h>
#include <dht/integrity.h>
#include <dht/lock.h>
#include <dht/log.h>
#include <dht/membership.h>
#include <dht/metrics.h>
#include <dht/mirror.h>
#include <dht/node.h>
#include <dht/partitioner.h>
#include <dht/peer_protocol.h>
#include <dht/placement.h>
#include <dht/plan.h>
#include <dht/prefixed_table.h>
#include <dht/redis_database.h>
#include <dht/rocksdb.h>
#include <dht/scheduler.h>
#include <dht/security.h>
#include <dht/server.h>
#include <dht/server_options.h>
#include <dht/shared_list.h>
#include <dht/space.h>
#include <dht/storage.h>
#include <dht/storage_decorator.h>
#include <dht/subscription.h>
#include <dht/symptom.h>
#include <dht/table.h>
#include <dht/table_decorator.h>
#include <dht/testing/cluster.h>
#include <dht/testing/drifting_clock.h>
#include <dht/testing/fake_table.h>
#include <dht/testing/faults.h>
#include <dht/testing/faulty_storage.h>
#include <dht/testing/history.h>
#include <dht/testing/late_storage.h>
#include <dht/testing/linearizability.h>
#include <dht/testing/manual_scheduler.h>
#include <dht/testing/memory_network.h>
#include <dht/testing/simulated_disk.h>
#include <dht/testing/simulation.h>
#include <dht/testing/storage_checks.h>
#include <dht/testing/timeline.h>
#include <dht/testing/transport_checks.h>
#include <dht/text.h>
#include <dht/transaction.h>
#include <dht/transport.h>
#include <dht/transport_decorator.h>
#include <dht/typed_mirror.h>
#include <dht/typed_table.h>
#include <dht/types.h>
#include <dht/units.h>
#include <dht/waitable_event.h>
#include <dht/watch.h>
#include <dht/zones.h>

namespace dht::release_0_8_0 {

struct MinimalReplaceableTlsContext : ReplaceableTlsContext {
  std::unique_ptr<TlsSession> accept() const override;
  std::unique_ptr<TlsSession> connect(std::vector<std::string> hosts) const override;
  void replace(const TlsCredentials& credentials) override;
  std::chrono::sys_seconds certificate_expiry() const override;
};
static_assert(!std::is_abstract_v<MinimalReplaceableTlsContext>, "a new virtual function needs a default");

struct MinimalTcpTransport : TcpTransport {
  void start(const LocalIdentity& identity, TransportReceiver& receiver) override;
  void set_identity(const LocalIdentity& identity) override;
  SendResult send(const Peer& peer, Lane lane, Frame frame) override;
  std::error_code reply(LinkId link, Frame frame) override;
  void disconnect(const Peer& peer) override;
  void close_link(LinkId link) override;
  void stop() override;
  void adopt(asio::ip::tcp::socket socket, std::string_view leftover, std::unique_ptr<TlsSession> tls) override;
  std::optional<Address> listening() const override;
};
static_assert(!std::is_abstract_v<MinimalTcpTransport>, "a new virtual function needs a default");

struct FullTcpTransport : MinimalTcpTransport {
  bool has_room_for_reply(LinkId, std::size_t) override;
  void resolve(const Address& name, ResolveHandler handler) override;
  void set_least_protocol(std::uint16_t) override;
  std::uint16_t protocol_of(const Peer&, Lane) override;
  bool is_congested(const Peer&, Lane) override;
};

struct MinimalMembershipCallbacks : MembershipCallbacks {
  void on_map(ClusterMapPtr map) override;
  void on_hand_over(PartitionId partition, Epoch epoch) override;
  NodeReport report() const override;
  void copy_into(ClusterMapPtr target, const JoinCopyOptions& options, StatusHandler done) override;
  void on_target_map(ClusterMapPtr map) override;
  void finish_copy(StatusHandler done) override;
  void switch_to(ClusterMapPtr map) override;
  void abandon_join(Function<void()> done) override;
  void stand_alone(ClusterMapPtr alone, StatusHandler done) override;
  void on_lease() override;
};
static_assert(!std::is_abstract_v<MinimalMembershipCallbacks>, "a new virtual function needs a default");

struct FullMembershipCallbacks : MinimalMembershipCallbacks {
  void on_view(const MembershipView& view) override;
  void on_leader_answer(Duration) override;
  bool is_table_whole() const override;
  void on_standing_alone() override;
  void await_takeovers(std::vector<PartitionId>, Duration, Function<void()> done) override;
  void enter(ClusterMapPtr) override;
  void on_unusable(std::string, bool) override;
  std::vector<NodeId> unresponsive_peers() override;
  void on_requested_leave() override;
};

struct MinimalMembership : Membership {
  void start(MembershipCallbacks& client) override;
  void fall_silent() override;
  void stop() override;
  ClusterMapPtr map() const override;
  MembershipView view() const override;
  bool may_serve(Instant now) const override;
  void report_within(Duration time) override;
  void heard_of(ClusterId cluster, Revision revision) override;
  void join(std::vector<NamedAddress> peers, JoinGoal goal, StatusHandler handler) override;
  void leave(StatusHandler handler) override;
  void leave_for_good(StatusHandler handler) override;
  void step_aside(StatusHandler handler) override;
  void forget(std::string names, StatusHandler handler) override;
  void recover(StatusHandler handler) override;
  void on_request(const LinkInfo& from, std::uint16_t type, std::string payload) override;
  void on_reply(const Peer& peer, std::uint16_t type, std::string payload) override;
  void on_broken(const Peer& peer, ConnectionId connection, std::error_code reason) override;
};
static_assert(!std::is_abstract_v<MinimalMembership>, "a new virtual function needs a default");

struct FullMembership : MinimalMembership {
  ClusterTime cluster_time(Instant now) const override;
  void fetch_statistics(StatisticsHandler handler) override;
  MembershipOrigin origin() const override;
  void raise_protocol(StatusHandler handler) override;
  void set_copies(CopyCounts, StatusHandler handler) override;
  void when_map_is_stored(Function<void()> then) override;
  Instant lease_until(Instant now) const override;
  void leave_if_it_fits(StatusHandler handler) override;
  Instant reserve_lease(Instant now, Instant) override;
  void force_forget(std::string names, StatusHandler handler) override;
};

struct MinimalMembershipDecorator : MembershipDecorator {
  using MembershipDecorator::MembershipDecorator;
};
static_assert(!std::is_abstract_v<MinimalMembershipDecorator>, "a new virtual function needs a default");

struct MinimalPartitioner : Partitioner {
  std::string_view name() const noexcept override;
  PartitionId partition_of(std::string_view key, std::uint32_t partitions) const noexcept override;
};
static_assert(!std::is_abstract_v<MinimalPartitioner>, "a new virtual function needs a default");

struct MinimalScheduler : Scheduler {
  Instant now() const override;
  std::uint64_t wall_ms() const override;
  void post(Function<void()> task) override;
  std::unique_ptr<Timer> call_later(Duration delay, Function<void()> task) override;
  std::uint64_t random() override;
};
static_assert(!std::is_abstract_v<MinimalScheduler>, "a new virtual function needs a default");

struct FullScheduler : MinimalScheduler {
  bool runs_on_this_thread() const noexcept override;
  bool is_virtual() const noexcept override;
};

struct MinimalClusterSecret : ClusterSecret {
  std::string prove(std::string_view message) const override;
  bool verify(std::string_view message, std::string_view proof) const override;
};
static_assert(!std::is_abstract_v<MinimalClusterSecret>, "a new virtual function needs a default");

struct MinimalTlsSession : TlsSession {
  void decrypt(std::string_view ciphertext, std::string& plaintext) override;
  void encrypt(std::string_view plaintext) override;
  void end_output() override;
  std::string& output() noexcept override;
  State state() const noexcept override;
  std::string failure() const override;
  std::string channel_binding() const override;
};
static_assert(!std::is_abstract_v<MinimalTlsSession>, "a new virtual function needs a default");

struct MinimalTlsContext : TlsContext {
  std::unique_ptr<TlsSession> accept() const override;
  std::unique_ptr<TlsSession> connect(std::vector<std::string> hosts) const override;
};
static_assert(!std::is_abstract_v<MinimalTlsContext>, "a new virtual function needs a default");

struct MinimalPartitionStorage : PartitionStorage {
  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override;
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override;
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override;
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler later) override;
  std::uint64_t next_expiry_ms() const noexcept override;
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override;
  StorageStatistics statistics() const override;
};
static_assert(!std::is_abstract_v<MinimalPartitionStorage>, "a new virtual function needs a default");

struct FullPartitionStorage : MinimalPartitionStorage {
  std::optional<StorageReadResult> get_version(std::string_view key, StorageReadHandler later) override;
  std::optional<StorageWriteResult> sync(SyncPurpose, StorageWriteHandler) override;
  std::optional<StorageScanResult> scan_unread(ScanCursor from, std::size_t max_bytes,
                                               StorageScanHandler later) override;
  bool is_durable() const noexcept override;
  std::string state() const override;
  void expect(ExpectedKey&, unsigned) const noexcept override;
  std::uint64_t expiring_entries() const override;
  bool expect_chunk() noexcept override;
  std::optional<StorageReadResult> get_from_memory(std::string_view) override;
  std::optional<StorageScanResult> scan_filtered(ScanCursor from, std::size_t max_bytes, const ScanFilter&,
                                                 StorageScanHandler later) override;
};

struct MinimalStorage : Storage {
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& partition, const PartitionOptions& options) override;
};
static_assert(!std::is_abstract_v<MinimalStorage>, "a new virtual function needs a default");

struct FullStorage : MinimalStorage {
  bool stopped_uncleanly() const noexcept override;
  ReplacementStatus replacement() const noexcept override;
  void remove_old_files() noexcept override;
  std::error_code request_set_aside() noexcept override;
  std::uint64_t memory_bytes() const noexcept override;
  std::uint64_t cache_bytes() const noexcept override;
  bool is_durable() const noexcept override;
  std::vector<StoredPartitionId> stored() const override;
  bool is_full() const noexcept override;
  void on_failure(Function<void(std::string)>) override;
  std::error_code raise_format() override;
  std::uint32_t write_pressure() const noexcept override;
  std::error_code raise_format_for(std::uint16_t) override;
  bool syncs_answers() const noexcept override;
  std::uint64_t free_disk_bytes() const noexcept override;
  std::uint64_t reserve_bytes() const noexcept override;
  std::optional<DiskUsage> disk_usage() const noexcept override;
  void scrub_files(std::uint64_t, std::uint64_t) override;
  FileScrub file_scrub() const override;
  std::string damage() const override;
  bool may_have_lost_writes() const noexcept override;
  void note_copies_compared() override;
  void note_origin(const DataOrigin&) noexcept override;
};

struct MinimalTable : Table {
  OperationId do_get(std::string_view key, const ReadOptions& options, GetHandler handler) override;
  OperationId do_write(const WriteRequest& request, const WriteOptions& options, WriteHandler handler) override;
  OperationId do_transact(std::span<const TransactionStep> steps, const TransactionOptions& options,
                          TransactionHandler handler) override;
  OperationId do_list(TableCursor from, const ListOptions& options, TablePageHandler handler) override;
  void do_cancel(OperationId operation) override;
};
static_assert(!std::is_abstract_v<MinimalTable>, "a new virtual function needs a default");

struct FullTable : MinimalTable {
  void do_expect(std::span<const std::string_view>) override;
  void do_wait(WaitableEvent& completion) override;
  bool runs_on_this_thread() const noexcept override;
  std::string do_explain(std::error_code) const override;
  Scheduler* do_time_source() override;
  bool do_is_private_copy() const override;
  OperationId do_read_changes(const ChangeQuery& query, ChangePageHandler handler) override;
  std::shared_ptr<pubsub::Broker> do_broker() override;
};

struct MinimalTableDecorator : TableDecorator {
  using TableDecorator::TableDecorator;
};
static_assert(!std::is_abstract_v<MinimalTableDecorator>, "a new virtual function needs a default");

struct MinimalTransportReceiver : TransportReceiver {
  void on_request(const LinkInfo& from, Frame frame) override;
  void on_reply(const Peer& peer, Lane lane, Frame frame) override;
  void on_broken(const Peer& peer, Lane lane, ConnectionId connection, std::error_code reason) override;
  void on_link_closed(const LinkInfo& link) override;
};
static_assert(!std::is_abstract_v<MinimalTransportReceiver>, "a new virtual function needs a default");

struct FullTransportReceiver : MinimalTransportReceiver {
  void expect(ClusterId, Lane, std::span<const Frame>) noexcept override;
  void on_diagnosis(const Peer&, std::string_view) override;
};

struct MinimalTransport : Transport {
  void start(const LocalIdentity& identity, TransportReceiver& receiver) override;
  void set_identity(const LocalIdentity& identity) override;
  SendResult send(const Peer& peer, Lane lane, Frame frame) override;
  std::error_code reply(LinkId link, Frame frame) override;
  void disconnect(const Peer& peer) override;
  void close_link(LinkId link) override;
  void stop() override;
};
static_assert(!std::is_abstract_v<MinimalTransport>, "a new virtual function needs a default");

struct FullTransport : MinimalTransport {
  bool has_room_for_reply(LinkId, std::size_t) override;
  void resolve(const Address& name, ResolveHandler handler) override;
  void set_least_protocol(std::uint16_t) override;
  std::uint16_t protocol_of(const Peer&, Lane) override;
  bool is_congested(const Peer&, Lane) override;
};

struct MinimalStorageSubject : testing::StorageSubject {
  Storage& storage() override;
  void reopen() override;
};
static_assert(!std::is_abstract_v<MinimalStorageSubject>, "a new virtual function needs a default");

struct FullStorageSubject : MinimalStorageSubject {
  bool crash() override;
  bool run_until(const std::function<bool()>& condition) override;
  bool allows_threads() const override;
  bool keeps_answers() const override;
  bool can_crash_during_calls() const override;
};

struct MinimalPlacement : Placement {
  PartitionId partition_of(std::string_view key) const override;
  std::optional<NodeRecord> primary_of(std::string_view key) const override;
  std::optional<Ownership> owns(PartitionId partition) const override;
  std::optional<Ownership> owns_key(std::string_view key) const override;
  Instant now() const override;
  Observation observe(PlacementHandler handler) override;
};
static_assert(!std::is_abstract_v<MinimalPlacement>, "a new virtual function needs a default");

struct MinimalPartitionStorageDecorator : PartitionStorageDecorator {
  using PartitionStorageDecorator::PartitionStorageDecorator;
};
static_assert(!std::is_abstract_v<MinimalPartitionStorageDecorator>, "a new virtual function needs a default");

struct MinimalStorageDecorator : StorageDecorator {
  using StorageDecorator::StorageDecorator;
};
static_assert(!std::is_abstract_v<MinimalStorageDecorator>, "a new virtual function needs a default");

struct MinimalTransportDecorator : TransportDecorator {
  using TransportDecorator::TransportDecorator;
};
static_assert(!std::is_abstract_v<MinimalTransportDecorator>, "a new virtual function needs a default");

struct MinimalTransportReceiverDecorator : TransportReceiverDecorator {
  using TransportReceiverDecorator::TransportReceiverDecorator;
};
static_assert(!std::is_abstract_v<MinimalTransportReceiverDecorator>, "a new virtual function needs a default");

struct MinimalTransportSubject : testing::TransportSubject {
  Endpoint make_transport() override;
  Address unused_address() override;
  std::size_t max_queue_bytes() const override;
};
static_assert(!std::is_abstract_v<MinimalTransportSubject>, "a new virtual function needs a default");

struct FullTransportSubject : MinimalTransportSubject {
  bool run_until(const std::function<bool()>& condition) override;
};

}  // namespace dht::release_0_8_0
