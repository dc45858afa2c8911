#include "pubsub/frames.h"

#include <utility>

#include "codec/fixed.h"

namespace dht::pubsub {
namespace {

using wire::FixedReader;

void put_position(auto& out, StreamPosition position) {
  out.put(position.stream);
  out.put(position.number);
}

StreamPosition get_position(FixedReader& in) { return {in.get<std::uint64_t>(), in.get<std::uint64_t>()}; }

void put_message_head(auto& out, const Message& message) {
  out.put(message.kind);
  out.put_bytes(message.channel);
  out.put(static_cast<std::uint32_t>(message.payload.size()));
}

Message get_message(FixedReader& in) {
  return {in.get_enum(TopicKind::shard_channel), std::string(in.get_bytes()), std::string(in.get_bytes())};
}

void put_count(auto& out, const auto& list) { out.put(static_cast<std::uint32_t>(list.size())); }

std::string get_text(FixedReader& in) { return std::string(in.get_bytes()); }

bool get_flag(FixedReader& in) { return in.get<std::uint8_t>() != 0; }

}  // namespace

std::string encode_publication_head(StreamPosition position, std::uint64_t settled, const Message* message) {
  return wire::encode_fixed([&](auto& out) {
    put_position(out, position);
    out.put(settled);
    if (message != nullptr) put_message_head(out, *message);
  });
}

std::optional<PublicationFrame> decode_publication(std::string_view bytes) {
  FixedReader in(bytes);
  PublicationFrame frame{get_position(in), in.get<std::uint64_t>()};
  if (in.left() > 0) frame.message = get_message(in);
  return wire::checked(std::move(frame), in);
}

std::string encode(const AckFrame& ack) {
  return wire::encode_fixed([&](auto& out) {
    put_position(out, ack.position);
    out.put(ack.receivers);
    out.put(ack.map_revision);
  });
}

std::optional<AckFrame> decode_ack(std::string_view bytes) {
  FixedReader in(bytes);
  const AckFrame ack{get_position(in), in.get<std::uint64_t>(), in.get<std::uint64_t>()};
  return wire::checked(ack, in);
}

std::string encode(const CensusFrame& census) {
  return wire::encode_fixed([&](auto& out) {
    out.put(census.id);
    out.put(census.query.kind);
    out.put(static_cast<std::uint8_t>(census.query.wants_all));
    put_count(out, census.query.names);
    for (const std::string& name : census.query.names)
      out.put_bytes(name);
  });
}

std::optional<CensusFrame> decode_census(std::string_view bytes) {
  FixedReader in(bytes);
  CensusFrame census{in.get<std::uint64_t>(),
                     {in.get_enum(TopicKind::pattern), get_flag(in), wire::read_list(in, get_text)}};
  return wire::checked(std::move(census), in);
}

std::string encode(const CensusReplyFrame& reply) {
  return wire::encode_fixed([&](auto& out) {
    out.put(reply.id);
    out.put(reply.status);
    put_position(out, reply.position);
    put_count(out, reply.counts);
    for (const auto& [name, count] : reply.counts) {
      out.put_bytes(name);
      out.put(count);
    }
  });
}

std::optional<CensusReplyFrame> decode_census_reply(std::string_view bytes) {
  FixedReader in(bytes);
  CensusReplyFrame reply{in.get<std::uint64_t>(), in.get_enum(CensusReplyFrame::Status::too_large), get_position(in)};
  for (auto left = in.get<std::uint32_t>(); left > 0 && in.ok(); --left) {
    std::uint64_t& count = reply.counts[get_text(in)];
    count = in.get<std::uint64_t>();
  }
  return wire::checked(std::move(reply), in);
}

std::string encode(const SubscriptionFrame& subscription) {
  return wire::encode_fixed([&](auto& out) {
    out.put(subscription.id);
    put_count(out, subscription.topics);
    for (const Topic& topic : subscription.topics) {
      out.put(topic.kind);
      out.put_bytes(topic.name);
    }
  });
}

std::optional<SubscriptionFrame> decode_subscription(std::string_view bytes) {
  FixedReader in(bytes);
  const auto get_topic = [](FixedReader& from) { return Topic{from.get_enum(TopicKind::pattern), get_text(from)}; };
  SubscriptionFrame subscription{in.get<std::uint64_t>(), wire::read_list(in, get_topic)};
  return wire::checked(std::move(subscription), in);
}

std::string encode_deliveries(std::span<const Delivery> deliveries) {
  return wire::encode_fixed([&](auto& out) {
    put_count(out, deliveries);
    for (const Delivery& delivery : deliveries) {
      put_message_head(out, *delivery.message);
      out.put_raw(delivery.message->payload);
      out.put(static_cast<std::uint8_t>(delivery.pattern != nullptr));
      if (delivery.pattern) out.put_bytes(*delivery.pattern);
    }
  });
}

std::optional<std::vector<Delivery>> decode_deliveries(std::string_view bytes) {
  FixedReader in(bytes);
  std::vector<Delivery> deliveries = wire::read_list(in, [](FixedReader& from) {
    Delivery delivery{std::make_shared<const Message>(get_message(from))};
    if (get_flag(from)) delivery.pattern = std::make_shared<const std::string>(get_text(from));
    return delivery;
  });
  return wire::checked(std::move(deliveries), in);
}

}  // namespace dht::pubsub
