// RequestOperation: the Operation for one kind of request (request/kind.h). It has copies of the bytes of the request.
//
// Thread rule: as for Operation.
#pragma once

#include <algorithm>
#include <array>
#include <memory>
#include <span>
#include <utility>

#include "node/session/operations/retry_list.h"
#include "node/session/routing/primary.h"

namespace dht::node {

template <typename Kind>
class RequestOperation : public Operation {
 public:
  /// Without `keeps_request`, the operation can only be answered.
  RequestOperation(Kind request, request::Handler<Kind>&& on_result, bool keeps_request = true)
      : Operation(Kind::kTraits, request.facts()), handler(std::move(on_result)) {
    if constexpr (requires { request.attempt; }) {
      attempt = request.attempt;
      is_relayed = static_cast<bool>(attempt);
    }
    if (keeps_request) request_ = std::move(request);
    if constexpr (requires(void (*visit)(std::string_view&)) { request_.for_each_view(visit); }) {
      if (keeps_request) own_bytes();
    }
    if (!facts.key.empty()) facts.key = request_.facts().key;
  }

  /// The handler for an answer of this node's replica. A read that was not carried out is tried again, in the session
  /// in which it began.
  static request::Handler<Kind> ender(RetryList& retries, OperationId id) {
    return [&retries, id](std::error_code error, typename Kind::Result result) {
      if (const OperationPtr ended = retries.take_or_add(id, error))
        static_cast<RequestOperation&>(*ended).answer(error, std::move(result), std::nullopt);
    };
  }

  const Kind& request() const noexcept { return request_; }
  void fail(std::error_code error) override {
    note_delays(std::nullopt);
    write_mark.reset();
    handler(error, {});
  }
  bool complete(std::string_view bytes) override {
    auto reply = request::decode_reply<Kind>(bytes);
    if (!reply) return false;
    const wire::ReplyCost cost = wire::ReplyCost::unpack(reply->header.revision);
    if constexpr (std::is_base_of_v<request::Transact, Kind>) reply->result.touched_bytes = cost.touched_bytes;
    answer(reply->header.error_code(), std::move(reply->result), cost);
    return true;
  }
  bool must_wait(Primary& primary) const override { return primary.must_wait(request_, timing.began); }
  void run(Primary& primary, RetryList& retries) override {
    if constexpr (Kind::kTraits.target != request::Traits::Target::node)
      primary.run(request_, deadline - primary.now() - kWaitMargin, ender(retries, id));
  }
  SendResult send(Transport& transport, const Peer& peer, const wire::RequestHeader& header) override {
    constexpr auto kType = static_cast<std::uint16_t>(Kind::kTraits.type);
    if constexpr (requires { request_.last_field(); }) {
      if (request_.last_field().size() >= kLeastSharedBytes) {
        Kind front = request_;
        const SharedBytes rest{shared_bytes_, std::exchange(front.last_field(), {})};
        return transport.send(peer, Lane::request,
                              {kType, wire::with_size_of(rest.bytes, encode_request(header, front)), &rest});
      }
    }
    return transport.send(peer, Lane::request, {kType, wire::EncodedMessage(fields_of(header, request_)).bytes()});
  }
  std::size_t request_bytes() const override {
    if constexpr (requires { Kind::kIsPartOfRequest; }) return 0;
    wire::EncodedSize counter;
    request_.put(counter);
    if constexpr (requires { request_.owned; }) return counter.size() + std::span(request_.owned).size_bytes();
    return counter.size();
  }

  request::Handler<Kind> handler;

 private:
  void answer(std::error_code error, typename Kind::Result&& result, const std::optional<wire::ReplyCost>& reply) {
    note_delays(reply);
    write_mark.reset();
    if constexpr (requires { Kind::touched_bytes(result); }) {
      // A failure tells no cost, or too low a one.
      if (!error) note_cost(static_cast<std::int64_t>(std::min(Kind::touched_bytes(result), kMaxFramePayload)));
    }
    handler(error, std::move(result));
  }

  /// An operation that was parked has lost its ticket. Its flow must still learn, or a new flow would stay heavy.
  void note_cost(std::int64_t bytes) {
    if (ticket) return ticket.settle(bytes);
    if (timing.flow) timing.flow->note_cost(bytes);
  }

  void own_bytes() {
    std::size_t size = 0;
    request_.for_each_view([&size](std::string_view view) { size += view.size(); });
    if (size > few_bytes_.size()) bytes_.reset(new char[size]);  // NOLINT(modernize-make-unique): it would clear them
    char* at = bytes_ ? bytes_.get() : few_bytes_.data();
    if (size >= kLeastSharedBytes) shared_bytes_ = std::move(bytes_);
    request_.for_each_view([&at](std::string_view& view) {
      view = {at, view.copy(at, view.size())};
      at += view.size();
    });
  }

  Kind request_{};
  std::unique_ptr<char[]> bytes_;
  std::shared_ptr<char[]> shared_bytes_;  ///< the transport may need large values after the end of the operation
  std::array<char, 128> few_bytes_;       ///< saves a small request the second allocation
};

/// `partition` counts only for a request without a key.
template <typename Kind>
OperationPtr make_operation(Kind request, request::Handler<Kind> handler, OperationId id, Instant deadline,
                            PartitionId partition = 0) {
  auto operation = std::make_unique<RequestOperation<Kind>>(std::move(request), std::move(handler));
  operation->id = id;
  operation->deadline = deadline;
  operation->partition = partition;
  return operation;
}

}  // namespace dht::node
