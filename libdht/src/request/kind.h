// What a kind of request consists of. A kind is a struct with the fields of the request, and with:
//
//   kTraits, facts()         how nodes and clients treat the request, and whether it may be repeated
//   Result                   what its handler gets; `Result{}` after an error
//   put, read                the bytes of the request after its header (libdht/doc/internals/wire_format.md)
//   put_result, read_result  the bytes of the reply after its header
//   for_each_view            if it borrows bytes: lets a waiting request replace them by copies
//   last_field               optional: a view that nodes send without a copy if it is large
//   attempt                  if it may write: `RequestHeader::attempt`
//   touched_bytes            optional: what a result has cost, if the request does not tell that
//   kIsPartOfRequest         optional: its sender counts no memory for it
//   fits                     optional: lets a client refuse a result that does not match the request
//   run                      for PeerKinds: runs it on a node::Primary. It returns the outcome, or takes the handler
//   run_at_backup            optional, for a read: see `RunsAtBackup`
//   start                    for ClientKinds: begins it on a Table
//
// Thread rule: plain values. A decoded request borrows the bytes that were decoded.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <dht/table.h>

#include "wire/data_codec.h"

namespace dht::request {

using wire::FixedReader;
using wire::MessageType;

struct Traits {
  /// Only requests of clients count for the limit of memory. Those of watches wait most of the time. The requests
  /// that end a doubt or an intent have the origin `watch`, too, because no limit may refuse them.
  enum class Origin : std::uint8_t { client, join, watch };
  /// A request for a `fixed_partition` names places of one cluster, and cannot go on in another one. A request for a
  /// `node` never goes to another node.
  enum class Target : std::uint8_t { primary, fixed_partition, node };

  MessageType type{};
  MessageType reply_type{};
  Origin origin = Origin::client;
  Target target = Target::primary;
};

enum class Effect : std::uint8_t {
  reads,       ///< may be repeated, and is tried again after Errc::not_applied
  idempotent,  ///< the same, because it takes effect once
  writes,      ///< is sent again only if it has certainly not been applied
};

/// Names a client's request in the server's metrics.
enum class Label : std::uint8_t { get, wait, put, erase, transact, list, watch, publish, subscribe, receive, outcome };

struct Facts {
  Effect effect = Effect::reads;
  Label label{};
  std::string_view key{};  ///< selects the primary; empty if the sender names the partition
  bool waits_for_change = false;
};

template <typename Kind>
using Handler = Function<void(std::error_code, typename Kind::Result)>;

template <typename Kind>
struct Request {
  wire::RequestHeader header{};
  Kind body{};
};

template <typename Kind>
struct Reply {
  wire::ReplyHeader header{};
  typename Kind::Result result{};
};

/// A backup on the caller's node may answer such a kind (libdht/doc/internals/backup_reads.md). `run_at_backup` gets a
/// node::LocalBackup. It sets the result, or returns false if the primary must answer. The kind also needs
/// `touched_bytes`.
template <typename Kind, typename Backup>
concept RunsAtBackup = requires(const Kind& request, const Backup& backup, typename Kind::Result& result) {
  request.run_at_backup(backup, result);
};

/// For `wire::encode_fixed` or `wire::EncodedMessage`.
template <typename Kind>
auto fields_of(const wire::RequestHeader& header, const Kind& request) {
  return [&header, &request](auto& out) {
    wire::put(out, header);
    request.put(out);
  };
}

template <typename Kind>
std::string encode_request(const wire::RequestHeader& header, const Kind& request) {
  return wire::encode_fixed(fields_of(header, request));
}

template <typename Kind>
wire::EncodedMessage encode_reply(const wire::ReplyHeader& header, const typename Kind::Result& result) {
  return wire::EncodedMessage([&](auto& out) {
    wire::put(out, header);
    Kind::put_result(out, result);
  });
}

// These return nullopt if the bytes are not exactly one valid message.

template <typename Kind>
std::optional<Request<Kind>> decode_request(std::string_view bytes) {
  FixedReader in(bytes);
  std::optional request = Request<Kind>{wire::get_request_header(in), Kind::read(in)};
  if constexpr (requires { request->body.attempt; }) request->body.attempt = request->header.attempt;
  if (!in.complete()) request.reset();
  return request;
}

template <typename Kind>
std::optional<Reply<Kind>> decode_reply(std::string_view bytes) {
  FixedReader in(bytes);
  return wire::checked(Reply<Kind>{wire::get_reply_header(in), Kind::read_result(in)}, in);
}

/// Release 0.8.0 takes the byte for `with_values` alone. It has no trees, so it needs no summaries.
constexpr std::uint8_t values_byte(bool with_values, bool summarizes) noexcept {
  return with_values ? 1 + std::uint8_t{summarizes} : 0;
}
inline void read_values_byte(FixedReader& in, bool& with_values, bool& summarizes) noexcept {
  const auto byte = in.get<std::uint8_t>();
  with_values = byte != 0;
  summarizes = byte == 2;
}

}  // namespace dht::request
