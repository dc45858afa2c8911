// ReadGrantMessage: the payload of all four frames about reads at backups (libdht/doc/internals/backup_reads.md). Its
// fields are varints, because an ask may name thousands of partitions.
//
// Thread rule: plain values and functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/replication.h"

namespace dht::wire {

struct ReadGrantMessage {
  struct Item {
    StreamId stream{};            ///< a recall and a return set only the partition
    std::uint64_t committed = 0;  ///< only in a grant

    bool operator==(const Item&) const = default;
  };

  std::uint64_t ask_number = 0;
  std::uint32_t length_us = 0;  ///< only in a grant
  std::vector<Item> items{};

  bool operator==(const ReadGrantMessage&) const = default;
};

std::string encode(const ReadGrantMessage& message);
/// Returns nullopt if the bytes are not exactly one such message.
std::optional<ReadGrantMessage> decode_read_grant_message(std::string_view bytes);

}  // namespace dht::wire
