// MessageType: the types of the frames that nodes send each other. Never reuse a number.
//
// Thread rule: plain values.
#pragma once

#include <cstdint>

namespace dht::wire {

enum class MessageType : std::uint16_t {
  // request lane: requests to the primary of a partition, and their replies
  get = 1,
  write = 2,
  merge = 3,
  drop_copies = 4,
  get_reply = 5,
  write_reply = 6,
  done_reply = 7,
  transact = 8,
  list = 9,
  transact_reply = 10,
  list_reply = 11,
  poll = 12,
  hold = 13,
  body_reply = 14,
  group_poll = 15,
  outcome = 24,
  outcome_reply = 25,
  prepare = 30,
  finish = 31,
  push = 34,
  count = 35,
  // replication lane
  stream_piece = 16,
  stream_ack = 17,
  publication = 18,
  publication_ack = 19,
  census = 20,
  census_reply = 21,
  query = 22,
  query_reply = 23,
  read_grant_ask = 26,
  read_grant = 27,
  read_grant_recall = 28,
  read_grant_return = 29,
  // control lane
  call = 32,
  answer = 33,
  // only between a dht::Client and a server, beside the messages of the request lane
  routes = 48,
  routes_reply = 49,
  cancel = 50,
  goodbye = 51,
  changes = 52,
  changes_reply = 53,
  publish = 54,
  subscribe = 55,
  receive = 56,
  unsubscribe = 57,
};

}  // namespace dht::wire
