#include "traffic.h"

#include <string_view>

#include "codec/tagged.h"
#include "wire/message_type.h"

namespace dht::growth {

namespace {

// Tags of calls and answers, see libdht/doc/internals/wire_format.md. The messages are read field by field here,
// because decoding the maps in them would take longer than everything else.
struct MapTags {
  std::uint32_t whole;
  std::uint32_t update;
};
constexpr MapTags kInCall{11, 20};
constexpr MapTags kInAnswer{6, 22};

void count_maps(std::string_view payload, MapTags tags, Traffic& traffic) {
  for (wire::TaggedReader r(payload); r.next();) {
    if (r.tag() == tags.whole || r.tag() == tags.update) traffic.maps.add(payload.size());
    if (r.tag() == tags.whole) traffic.whole_maps.add(payload.size());
  }
}

}  // namespace

void count_traffic(testing::MemoryNetwork& network, const Address& leader, Traffic& traffic) {
  network.set_filter([leader, &traffic](const Address& from, const Address& to, Lane lane, Frame frame) {
    if (lane != Lane::control) return true;
    traffic.all.add(frame.payload.size());
    if (from == leader || to == leader) traffic.leader.add(frame.payload.size());
    const bool is_call = frame.type == static_cast<std::uint16_t>(wire::MessageType::call);
    count_maps(frame.payload, is_call ? kInCall : kInAnswer, traffic);
    return true;
  });
}

}  // namespace dht::growth
