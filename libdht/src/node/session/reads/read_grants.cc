#include "node/session/reads/read_grants.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "lease/rules.h"
#include "replica/given_grants.h"
#include "wire/message_type.h"

namespace dht::node {
namespace {

using wire::MessageType;

/// A round comes twice in each grant. So a partition keeps its grant for eight leases after its last read.
constexpr std::uint8_t kRoundsAfterRead = 64;
constexpr Duration kBetweenUrgentAsks = std::chrono::milliseconds(2);

Frame frame_of(MessageType type, std::string_view payload) { return {static_cast<std::uint16_t>(type), payload}; }

replica::BackupReader* reader_of(const PartitionSlot& slot) { return slot.replica ? slot.replica->reader() : nullptr; }

}  // namespace

// At the backup.

bool ReadGrants::read(PartitionId partition, PartitionSlot& slot, BackupRead& read) {
  std::optional<ForwardCause> cause = ForwardCause::no_copy;
  if (slot.has_role(replica::Role::backup))
    cause = read.awaits_write ? ForwardCause::write_in_flight : try_read(partition, slot, read);
  NodeMetrics& metrics = parts_.metrics;
  (cause ? metrics.forwarded_reads[static_cast<std::size_t>(*cause)] : metrics.backup_reads)
      .fetch_add(1, std::memory_order_relaxed);
  return !cause;
}

std::optional<ForwardCause> ReadGrants::try_read(PartitionId partition, PartitionSlot& slot, BackupRead& read) {
  if (!reads_here_.load(std::memory_order_relaxed)) return ForwardCause::no_grant;
  if (std::exchange(slot.rounds_to_ask, kRoundsAfterRead) == 0) {
    wanted_.add(partition);
    ask_soon(partition);
  }
  const Instant now = table_.now();
  if (!table_.holds_lease(now) || table_.is_detached()) return ForwardCause::no_grant;
  replica::BackupReader& reader = *slot.replica->reader();
  if (const auto cause = reader.read(read.key, now, read.entry, read.is_partial)) {
    if (reader.take_wish_for_ask()) ask_soon(partition);
    return cause;
  }
  if (read.entry && read.entry->expires_at_ms != 0) {
    read.now_ms = replica::upper_bound_ms(table_.cluster_time(now));
    if (read.entry->expires_at_ms <= read.now_ms) return ForwardCause::expired;
  }
  ++slot.operations;
  return std::nullopt;
}

void ReadGrants::ask_soon(PartitionId partition) {
  urgent_.add(partition);
  if (!has_urgent_.exchange(true)) wake();
}

void ReadGrants::wake() {
  if (!is_woken_.exchange(true)) parts_.host.wake_read_grants();
}

void ReadGrants::ask(PartitionSet& partitions, bool is_round, Instant now) {
  const std::uint64_t number = ++last_number_;
  const bool may_ask = !table_.is_damaged() && parts_.membership.reserve_lease(now, now + longest_grant()) > now;
  std::map<LinkId, wire::ReadGrantMessage> asks;
  bool wants_more = false;
  partitions.take_each([&](PartitionId partition) {
    table_.with_slot(partition, [&](PartitionSlot& slot) {
      if (slot.rounds_to_ask == 0 || (is_round && --slot.rounds_to_ask == 0)) return;
      wanted_.add(partition);
      wants_more = true;
      replica::BackupReader* const reader = may_ask ? reader_of(slot) : nullptr;
      if (reader == nullptr) return;
      if (const auto stream = reader->ask(number, now)) asks[slot.stream_link].items.push_back({*stream});
    });
  });
  for (auto& [link, message] : asks) {
    message.ask_number = number;
    static_cast<void>(parts_.transport.reply(link, frame_of(MessageType::read_grant_ask, encode(message))));
  }
  if (wants_more && !next_round_) next_round_ = now + (longest_grant() / 2);
}

bool ReadGrants::on_request(const LinkInfo& from, const Frame& frame) {
  const MessageType type{frame.type};
  if (type != MessageType::read_grant && type != MessageType::read_grant_recall) return true;
  const std::optional<wire::ReadGrantMessage> message = decode(frame);
  if (!message) return false;
  const Duration usable = lease::with_margin(std::chrono::microseconds(message->length_us));
  for (const wire::ReadGrantMessage::Item& item : message->items) {
    table_.with_slot(item.stream.partition, [&](const PartitionSlot& slot) {
      replica::BackupReader* const reader = reader_of(slot);
      if (reader == nullptr) return;
      type == MessageType::read_grant ? reader->on_grant(message->ask_number, item.stream, item.committed, usable)
                                      : reader->on_recall();
    });
  }
  const bool is_own = message->ask_number > first_number_ && message->ask_number <= last_number_;
  if (type == MessageType::read_grant_recall && is_own)
    static_cast<void>(parts_.transport.reply(from.link, frame_of(MessageType::read_grant_return, frame.payload)));
  return true;
}

// At the primary.

void ReadGrants::on_reply(const Peer& backup, const Frame& frame) {
  const MessageType type{frame.type};
  if (type != MessageType::read_grant_ask && type != MessageType::read_grant_return) return;
  std::optional<wire::ReadGrantMessage> message = decode(frame);
  if (!message) return;
  if (type == MessageType::read_grant_ask) return grant(backup, *std::move(message));
  const auto is_returned = [&](const replica::GivenGrants::Grant& given) {
    return given.is_recalled && given.backup == backup.node && given.ask_number == message->ask_number;
  };
  for (const wire::ReadGrantMessage::Item& item : message->items) {
    table_.step(item.stream.partition, [&](PartitionSlot& slot, ReplicaActions& effects) {
      if (slot.replica && slot.replica->read_grants().end_if(is_returned) && slot.as_primary() != nullptr)
        slot.as_primary()->after_recall(effects);
    });
  }
}

void ReadGrants::grant(const Peer& backup, wire::ReadGrantMessage ask) {
  if (!gives_read_grants_) return;
  const Instant now = table_.now();
  const Instant until = parts_.membership.reserve_lease(now, now + longest_grant());
  if (until <= now) return;
  ask.length_us = static_cast<std::uint32_t>((until - now) / std::chrono::microseconds(1));
  const Instant silent_since = now - longest_grant();
  std::vector<wire::ReadGrantMessage::Item> asked = std::exchange(ask.items, {});
  for (const wire::ReadGrantMessage::Item& item : asked) {
    table_.with_slot(item.stream.partition, [&](const PartitionSlot& slot) {
      if (table_.is_retired() || !table_.serves_unless_held(slot, now)) return;
      // The grant of a backup that is about to be removed should have expired by then.
      const replica::StreamSender* const stream = slot.as_primary()->followers().find_stream(backup.node, item.stream);
      if (stream == nullptr || stream->waits_since().value_or(now) < silent_since) return;
      if (const auto committed = slot.as_primary()->give_read_grant(backup.node, item.stream, ask.ask_number, until))
        ask.items.push_back({item.stream, *committed});
    });
  }
  if (ask.items.empty()) return;
  static_cast<void>(parts_.transport.send(backup, Lane::replication, frame_of(MessageType::read_grant, encode(ask))));
}

void ReadGrants::recall(PartitionSlot& slot, ReplicaActions& effects) {
  if (advance_recalls(slot, effects)) wake();
}

/// Returns when the next recalled grant expires.
std::optional<Instant> ReadGrants::advance_recalls(PartitionSlot& slot, ReplicaActions& effects) {
  const PartitionId partition = slot.replica->partition();
  replica::GivenGrants& grants = slot.replica->read_grants();
  const auto has_expired = [now = table_.now()](const replica::GivenGrants::Grant& given) {
    return given.until <= now;
  };
  if (grants.end_if(has_expired) && slot.as_primary() != nullptr) slot.as_primary()->after_recall(effects);
  // A lost recall is not repeated, because the grant expires soon.
  const std::optional<Instant> first = grants.send_recalls([&](const replica::GivenGrants::Grant& given) {
    const ClusterMapPtr map = table_.map();
    const NodeRecord* const backup = map->find(given.backup);
    if (backup == nullptr) return;
    const std::string bytes =
        encode(wire::ReadGrantMessage{.ask_number = given.ask_number, .items = {{{.partition = partition}}}});
    static_cast<void>(parts_.transport.send({backup->address, map->cluster, backup->id}, Lane::replication,
                                            frame_of(MessageType::read_grant_recall, bytes)));
  });
  if (first) recalling_.add(partition);
  return first;
}

// At both.

void ReadGrants::set_suspended(bool is_suspended) {
  gives_read_grants_ = parts_.is_enabled && !is_suspended;
  reads_here_ = gives_read_grants_ && !evicts_;
}

std::optional<wire::ReadGrantMessage> ReadGrants::decode(const Frame& frame) const {
  std::optional<wire::ReadGrantMessage> message = wire::decode_read_grant_message(frame.payload);
  const auto is_known = [this](const wire::ReadGrantMessage::Item& item) {
    return item.stream.partition < table_.size();
  };
  return message && std::ranges::all_of(message->items, is_known) ? std::move(message) : std::nullopt;
}

std::optional<Instant> ReadGrants::run(Instant now) {
  is_woken_ = false;
  if (next_round_ && now >= *next_round_) {
    next_round_.reset();
    ask(wanted_, true, now);
  }
  if (now >= next_urgent_ && has_urgent_.exchange(false)) {
    next_urgent_ = now + kBetweenUrgentAsks;
    ask(urgent_, false, now);
  }
  std::optional<Instant> next = next_round_;
  const auto note = [&next](std::optional<Instant> time) {
    if (time) next = std::min(next.value_or(*time), *time);
  };
  if (has_urgent_) note(next_urgent_);
  recalling_.take_each([&](PartitionId partition) {
    table_.step(partition, [&](PartitionSlot& slot, ReplicaActions& effects) {
      if (slot.replica) note(advance_recalls(slot, effects));
    });
  });
  return next;
}

}  // namespace dht::node
