#include "membership/store/restart_record.h"

#include "wire/control_fields.h"

namespace dht::cluster {

static void visit_fields(wire::FieldVisitor visit, RestartRecord::Content& content) {
  visit({
      {1, content.address, wire::kAlways},
      {2, content.fenced, wire::UnlimitedList{}},
      {3, content.gaps, wire::UnlimitedList{}},
      {4, content.cluster_time, wire::kAlways},
      {5, content.eligible_copies},
      {6, content.forks},
  });
}

RestartRecord::RestartRecord(Storage* storage, Scheduler& strand)
    : record_(storage, kRestartRecord, strand, [this] { return wire::write_fields(content_).take(); }) {
  if (!wire::read_fields(record_.stored(), content_)) content_ = {};
}

}  // namespace dht::cluster
