#include "wire/client.h"

#include <algorithm>
#include <array>
#include <utility>

#include "codec/fixed.h"
#include "codec/little_endian.h"
#include "wire/data_codec.h"

namespace dht::wire {
namespace {

/// Precedes the terms. A client of release 0.8.0 rejects a reply without it.
constexpr std::uint16_t kTermsMark = 5;

constexpr std::size_t kLeastRoutedMemberBytes = 14;

template <typename Out>
void put(Out& out, const Routes& routes) {
  out.put_bytes(routes.partitioner);
  out.put(static_cast<std::uint32_t>(routes.members.size()));
  for (const Routes::Member& member : routes.members) {
    out.put(member.id.value);
    out.put_bytes(member.address.host);
    out.put(member.address.port);
  }
  out.put(static_cast<std::uint32_t>(routes.primaries.size()));
  for (const std::uint32_t primary : routes.primaries)
    out.put(primary);
}

Routes get_routes(FixedReader& in) {
  Routes routes{.partitioner = std::string(in.get_bytes())};
  const auto members = in.get<std::uint32_t>();
  if (members > in.left() / kLeastRoutedMemberBytes) in.fail();
  for (std::uint32_t i = 0; i < members && in.ok(); ++i) {
    Routes::Member& member = routes.members.emplace_back();
    member.id.value = in.get<std::uint64_t>();
    member.address.host = in.get_bytes();
    member.address.port = in.get<std::uint16_t>();
    // The host goes into the head of an HTTP request.
    if (!is_valid_name(to_string(member.address))) in.fail();
  }
  if (!std::ranges::is_sorted(routes.members, {}, &Routes::Member::id)) in.fail();
  const auto partitions = in.get<std::uint32_t>();
  if (!is_valid_partition_count(partitions)) in.fail();
  for (std::uint32_t p = 0; p < partitions && in.ok(); ++p) {
    const std::uint32_t primary = routes.primaries.emplace_back(in.get<std::uint32_t>());
    if (primary >= members && primary != Routes::kNoPrimary) in.fail();
  }
  return routes;
}

}  // namespace

void append_client_frame(std::string& out, Frame frame) {
  std::array<char, kClientFrameHeaderBytes> header{};
  put_little_endian(header.data(), static_cast<std::uint32_t>(frame.size()));
  put_little_endian(header.data() + sizeof(std::uint32_t), frame.type);
  out.append(header.data(), header.size()).append(frame.payload);
  if (frame.rest != nullptr) out.append(frame.rest->bytes);
}

std::optional<ClientFrameHeader> peek_client_frame(std::string_view bytes) noexcept {
  if (bytes.size() < kClientFrameHeaderBytes) return std::nullopt;
  return ClientFrameHeader{.type = get_little_endian<std::uint16_t>(bytes.data() + sizeof(std::uint32_t)),
                           .frame_bytes = kClientFrameHeaderBytes + get_little_endian<std::uint32_t>(bytes.data())};
}

std::optional<Frame> take_client_frame(std::string_view& bytes) noexcept {
  const auto header = peek_client_frame(bytes);
  if (!header || header->frame_bytes > bytes.size()) return std::nullopt;
  const Frame frame{header->type, bytes.substr(kClientFrameHeaderBytes, header->frame_bytes - kClientFrameHeaderBytes)};
  bytes.remove_prefix(header->frame_bytes);
  return frame;
}

std::string encode(const RoutesRequest& message) {
  return encode_fixed([&message](auto& out) {
    put(out, message.header);
    out.put(message.table.value);
  });
}

std::string encode(const RoutesReply& message) {
  return encode_fixed([&message](auto& out) {
    put(out, message.header);
    out.put(message.state);
    out.put(message.node.value);
    out.put(message.table.value);
    out.put(static_cast<std::uint8_t>(message.routes.has_value()));
    if (message.routes) put(out, *message.routes);
    out.put(kTermsMark);
    if (!message.routes) return;
    for (const Epoch term : message.routes->terms)
      out.put(term);
  });
}

std::optional<RoutesRequest> decode_routes_request(std::string_view bytes) {
  FixedReader in(bytes);
  RoutesRequest message{.header = get_request_header(in)};
  message.table.value = in.get<std::uint64_t>();
  return in.ok() ? std::optional(message) : std::nullopt;
}

std::optional<RoutesReply> decode_routes_reply(std::string_view bytes) {
  FixedReader in(bytes);
  RoutesReply message{.header = get_reply_header(in)};
  message.state = in.get_enum(ServerState::stopping);
  message.node.value = in.get<std::uint64_t>();
  message.table.value = in.get<std::uint64_t>();
  if (in.get<std::uint8_t>() != 0) message.routes = get_routes(in);
  if (in.get<std::uint16_t>() != kTermsMark) return std::nullopt;
  for (std::size_t p = 0; message.routes && p < message.routes->primaries.size(); ++p)
    message.routes->terms.push_back(in.get<Epoch>());
  return in.ok() ? std::optional(std::move(message)) : std::nullopt;
}

}  // namespace dht::wire
