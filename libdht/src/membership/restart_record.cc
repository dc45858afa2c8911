#include "membership/restart_record.h"

#include <string>
#include <string_view>
#include <utility>

#include "codec/tagged.h"

namespace dht::cluster {
namespace {

namespace restart_tag {
enum : std::uint8_t { address = 1, fenced, gap, cluster_time_ms };
}  // namespace restart_tag

std::string encode_restart_record(const RestartRecord::Content& content) {
  wire::TaggedWriter w;
  w.put_message(restart_tag::address, wire::write_address(content.address));
  for (const Address& address : content.fenced)
    w.put_message(restart_tag::fenced, wire::write_address(address));
  for (const wire::ClaimGap& gap : content.gaps)
    w.put_message(restart_tag::gap, wire::write(gap));
  w.put_u64(restart_tag::cluster_time_ms, static_cast<std::uint64_t>(content.cluster_time.count()));
  return std::move(w).take();
}

RestartRecord::Content decode_restart_record(std::string_view bytes) {
  RestartRecord::Content content;
  wire::TaggedReader r(bytes);
  while (r.next()) {
    if (r.tag() == restart_tag::address) content.address = wire::read_address(r);
    if (r.tag() == restart_tag::fenced) content.fenced.insert(wire::read_address(r));
    if (r.tag() == restart_tag::gap && !wire::read(r.message(), content.gaps.emplace_back())) r.fail();
    if (r.tag() == restart_tag::cluster_time_ms) content.cluster_time = std::chrono::milliseconds(r.u64());
  }
  return r.ok() ? content : RestartRecord::Content{};
}

}  // namespace

RestartRecord::RestartRecord(Storage* storage, Scheduler& strand)
    : record_(storage, kRestartRecord, strand, [this] { return encode_restart_record(content_); }) {
  content_ = decode_restart_record(record_.stored());
}

}  // namespace dht::cluster
