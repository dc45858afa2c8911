// MeteredTransport: wraps a transport, and counts the payload bytes that a node sends and receives.
//
// Thread rule: as for the inner transport. Any thread may read the counters.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <system_error>

#include <dht/transport_decorator.h>

class MeteredTransport final : public dht::TransportDecorator {
 public:
  using TransportDecorator::TransportDecorator;
  /// The inner transport outlives `receiver_`, so it must stop calling it.
  ~MeteredTransport() override { inner().stop(); }

  std::uint64_t sent_bytes() const { return sent_bytes_; }
  std::uint64_t received_bytes() const { return received_bytes_; }

  void start(const dht::LocalIdentity& identity, dht::TransportReceiver& receiver) override {
    inner().start(identity, receiver_.emplace(receiver, received_bytes_));
  }
  dht::SendResult send(const dht::Peer& peer, dht::Lane lane, dht::Frame frame) override {
    const dht::SendResult sent = inner().send(peer, lane, frame);
    if (!sent.error) sent_bytes_ += frame.size();  // with `frame.rest`, which carries large values
    return sent;
  }
  std::error_code reply(dht::LinkId link, dht::Frame frame) override {
    const std::error_code error = inner().reply(link, frame);
    if (!error) sent_bytes_ += frame.size();
    return error;
  }

 private:
  class Receiver final : public dht::TransportReceiverDecorator {
   public:
    Receiver(dht::TransportReceiver& node, std::atomic<std::uint64_t>& bytes)
        : TransportReceiverDecorator(&node), bytes_(bytes) {}

    void on_request(const dht::LinkInfo& from, dht::Frame frame) override {
      bytes_ += frame.size();
      inner().on_request(from, frame);
    }
    void on_reply(const dht::Peer& peer, dht::Lane lane, dht::Frame frame) override {
      bytes_ += frame.size();
      inner().on_reply(peer, lane, frame);
    }

   private:
    std::atomic<std::uint64_t>& bytes_;
  };

  std::atomic<std::uint64_t> sent_bytes_ = 0;
  std::atomic<std::uint64_t> received_bytes_ = 0;
  std::optional<Receiver> receiver_;
};
