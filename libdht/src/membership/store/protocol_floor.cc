#include "membership/store/protocol_floor.h"

#include <system_error>

#include <fmt/format.h>

#include <dht/error.h>

#include "codec/fields.h"

namespace dht::cluster {

struct ProtocolRecord {
  ClusterId raised_table{};
};

static void visit_fields(wire::FieldVisitor visit, ProtocolRecord& record) {
  visit({{1, record.raised_table, wire::kAlways}});
}

ProtocolFloor::ProtocolFloor(Transport& transport, Storage& storage, Scheduler& strand)
    : transport_(transport), storage_(storage), record_(&storage, kProtocolRecord, strand, [this] {
        return wire::write_fields(ProtocolRecord{raised_table_}).take();
      }) {
  ProtocolRecord stored;
  if (!wire::read_fields(record_.stored(), stored)) {
    throw std::system_error(make_error_code(Errc::corrupt),
                            "the storage has returned a malformed record of the protocol version; nothing was changed. "
                            "PartitionStorage::state must return the exact bytes of the last apply");
  }
  raised_table_ = stored.raised_table;
}

std::string ProtocolFloor::follow(const ClusterMap& map) {
  if (!map.has_cross_partition_transactions() && !is_raised_for(map.table())) return {};
  if (!has_raised_format_ && storage_.is_durable()) {
    if (const std::error_code error = storage_.raise_format_for(kTransactionsProtocol)) {
      return fmt::format("The storage cannot raise its format for protocol version {}: {}. All entries are kept.",
                         kTransactionsProtocol, error.message());
    }
    has_raised_format_ = true;
  }
  // A node that is alone may have to join a cluster that is not raised.
  if (!refuses_older_peers_ && map.nodes.size() > 1) {
    transport_.set_least_protocol(kTransactionsProtocol);
    refuses_older_peers_ = true;
  }
  store(map.table());
  return {};
}

void ProtocolFloor::forget() { store({}); }

void ProtocolFloor::store(ClusterId raised_table) {
  if (raised_table == raised_table_) return;
  raised_table_ = raised_table;
  record_.note_change();
}

std::string describe_lowered_protocol(const ClusterMap& map) {
  return fmt::format(
      "the membership's map has the least_protocol {}, but this node has followed a map with {}; the entries are "
      "kept. A membership must never lower the version",
      map.least_protocol, kTransactionsProtocol);
}

}  // namespace dht::cluster
