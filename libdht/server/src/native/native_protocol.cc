#include "native/native_protocol.h"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "client_server/request_server.h"
#include "listener/answer_size.h"
#include "listener/output_buffer.h"

namespace dhtd::native {
namespace {

using dht::Errc;
using dht::request::Label;
using listener::Phase;

constexpr auto kOperationLabels = std::to_array<metrics::OperationLabel>({{"get"},
                                                                          {"wait", false},
                                                                          {"put"},
                                                                          {"delete"},
                                                                          {"transact"},
                                                                          {"list", false},
                                                                          {"watch", false},
                                                                          {"publish"},
                                                                          {"subscribe"},
                                                                          {"receive", false},
                                                                          {"outcome", false}});
static_assert(kOperationLabels.size() == static_cast<std::size_t>(Label::outcome) + 1);

constexpr std::size_t kFramesTogether = 32;
/// The client polls for further ones.
constexpr std::size_t kMostWaitingReads = 1024;
/// While so much output waits for the client, a read with a large reply is refused.
constexpr std::size_t kMostUnsentBytes = std::size_t{64} << 20;
/// These bytes tell whether the server takes a request, and have the number for a refusal.
constexpr std::size_t kRequestHeadBytes = dht::wire::kClientFrameHeaderBytes + dht::wire::kRequestHeaderBytes;
/// The most bytes of a transaction's step besides its key and values.
constexpr std::size_t kStepOverheadBytes = 64;
constexpr std::size_t kLargestTransactionFrame =
    kRequestHeadBytes + dht::kMaxTotalTransactionBytes + dht::kMaxTotalTransactionSteps * kStepOverheadBytes;
static_assert(kLargestTransactionFrame <= dht::kMaxFramePayload);
/// An incomplete request makes progress each time this many more bytes have arrived.
constexpr std::size_t kBytesOfProgress = 1024;

metrics::RequestResult result_of(std::error_code error, bool is_absent) noexcept {
  using enum metrics::RequestResult;
  if (!error) return is_absent ? not_found : ok;
  if (error == Errc::unchanged) return ok;
  if (error == Errc::access_denied) return denied;
  if (error == Errc::outcome_unknown) return outcome_unknown;
  if (error == Errc::out_of_memory) return full;
  const bool may_work_later =
      error == Errc::not_applied || error == Errc::overloaded || error == Errc::stopped || error == Errc::no_cluster;
  return may_work_later ? unavailable : rejected;
}

class NativeSession final : public listener::ProtocolSession, public dht::client::RequestHost {
 public:
  NativeSession(const NativeParts& parts, listener::SessionHost& host, metrics::RequestMeter& meter)
      : parts_(parts), host_(host), meter_(meter), expected_answer_(parts.limits.max_value_bytes) {}

  std::size_t take(std::string_view bytes) override {
    host_.enter();
    std::string_view rest = bytes;
    while (!rest.empty() && wants_input() && (rest.size() == bytes.size() || host_.has_time())) {
      if (skipped_bytes_ > 0) {
        const std::size_t count = std::min(skipped_bytes_, rest.size());
        skipped_bytes_ -= count;
        rest.remove_prefix(count);
      } else if (!partial_.empty() || !take_whole_frames(rest)) {
        take_part_of_frame(rest);
      }
    }
    taken_bytes_ += bytes.size() - rest.size();
    return bytes.size() - rest.size();
  }
  bool wants_input() const noexcept override {
    if (has_input_ended_ || server_.has_said_goodbye()) return false;
    if (!partial_.empty() || skipped_bytes_ > 0) return true;
    if ((busy_requests() != 0 || !output().empty()) && !host_.memory().is_fair(held_bytes())) return false;
    return has_room_for(0);
  }
  std::size_t incomplete_bytes() const noexcept override { return std::max(partial_.size(), partial_frame_bytes_); }
  std::size_t held_bytes() const noexcept override {
    return server_.request_bytes() + server_.in_flight() * listener::kBytesPerRequest + output().size() +
           incomplete_bytes();
  }
  std::string_view output() const noexcept override { return output_.unsent(); }
  void output_written(std::size_t bytes) override { output_.drop_sent(bytes); }

  void end_of_input() override { stop_taking_requests(); }
  bool has_waiting_read() const noexcept override { return server_.waiting_reads() > 0; }
  void end_waiting_reads() override { server_.stop(); }
  void time_out() override { stop_taking_requests(); }
  void finish() override { server_.stop(); }
  void stop_taking_requests() override {
    has_input_ended_ = true;
    server_.stop();
  }
  void on_eviction() override { stop_taking_requests(); }
  void on_closed() override { stop_taking_requests(); }
  listener::SessionEnd end() const noexcept override {
    return server_.has_said_goodbye() ? listener::SessionEnd::linger : listener::SessionEnd::none;
  }

  std::size_t last_operation() const noexcept override { return last_operation_; }
  Phase phase() const noexcept override {
    if (!output().empty()) return Phase::writing;
    if (!has_input_ended_ && (!partial_.empty() || skipped_bytes_ > 0)) return Phase::body;
    return server_.in_flight() > 0 ? Phase::answering : Phase::idle;
  }
  std::uint64_t progress() const noexcept override { return output_.total_sent() + taken_bytes_ / kBytesOfProgress; }
  bool may_stay_idle() const noexcept override { return true; }

  // RequestHost.

  dht::Table& table() override { return host_.login().account().table(); }
  std::shared_ptr<dht::pubsub::Broker> broker() override { return host_.login().account().broker(); }
  dht::ClusterMapPtr map() override { return parts_.admin.map(); }
  dht::NodeId node_id() override { return parts_.admin.id(); }
  bool may_write(std::string_view key) override {
    const access::Account& account = host_.login().account();
    return account.has_role(access::Role::write) && account.may_use(key);
  }
  dht::detail::OutcomeFinder* outcome_finder(std::string_view key) override {
    return host_.login().account().authorize(access::Role::write, key) ? parts_.outcomes : nullptr;
  }
  dht::wire::ServerState state() override {
    using enum dht::wire::ServerState;
    // A client whose token is revoked gets no routes, and learns the cause when it connects again.
    if (parts_.state == ServiceState::left || !host_.login().account().is_authenticated()) return stopping;
    if (!parts_.admin.has_cluster()) return no_cluster;
    if (parts_.admin.has_left()) return has_left;
    return parts_.admin.is_ready() ? ready : not_ready;
  }
  std::shared_ptr<RequestHost> share() override { return {host_.shared_from_this(), this}; }
  bool runs_here() const noexcept override { return host_.runs_here(); }
  void post(dht::Function<void()> task) override { host_.post(std::move(task)); }
  bool admit_waiting_read() override {
    return server_.waiting_reads() < kMostWaitingReads &&
           host_.memory().try_hold(held_bytes() + listener::kBytesPerRequest);
  }
  bool admit_memory(std::size_t bytes) override { return host_.memory().try_keep(held_bytes() + bytes); }
  bool admit_reply(std::size_t bytes, bool is_refusable) override {
    expected_answer_.add_answer(bytes);
    if (!is_refusable || bytes <= listener::kSmallRequestBytes) return true;
    return output().size() < kMostUnsentBytes && host_.memory().try_hold(held_bytes() + bytes);
  }
  Admission note_begin(Label label) override {
    last_operation_ = static_cast<std::size_t>(label);
    client_.count_request(kOperationLabels[last_operation_].name);
    return {label, meter_.begin(last_operation_).began};
  }
  void note_started(Admission* open, std::string_view key) override {
    if (open != nullptr) {
      open->key = key.substr(0, access::Database::kPrefixBytes + access::kShownKeyBytes + 1);
    } else if (client_.is_worth_timing()) {
      meter_.time_last(client_, dht::base::DelayCause::work, [key] { return activity::ShownKey::of(key); });
    }
  }
  void note_end(const Admission& request, std::error_code error, bool is_absent) override {
    meter_.end({request.began, static_cast<std::size_t>(request.label)}, result_of(error, is_absent));
    if (!request.key.empty())
      meter_.time_last(client_, dht::base::DelayCause::queue, [&] { return activity::ShownKey::of(request.key); });
  }

 private:
  /// Waiting reads do not count, because they would block the connection for as long as the client likes.
  std::size_t busy_requests() const noexcept { return server_.in_flight() - server_.waiting_reads(); }
  bool has_room_for(std::size_t batched) const noexcept {
    return parts_.limits.allow_request(busy_requests() + batched, output().size(), expected_answer_.bytes());
  }
  bool is_within_limits(const dht::wire::ClientFrameHeader& frame) const {
    // A transaction's largest entry may be written and compared.
    const std::size_t one_partition_bytes = kRequestHeadBytes + parts_.limits.max_key_bytes +
                                            2 * parts_.limits.max_value_bytes + dht::kMaxTransactionBytes +
                                            dht::kMaxTransactionSteps * kStepOverheadBytes;
    if (frame.frame_bytes <= one_partition_bytes) return true;
    return dht::wire::MessageType{frame.type} == dht::wire::MessageType::transact &&
           frame.frame_bytes <= kLargestTransactionFrame;
  }

  /// Returns false if `input` does not begin with a whole frame.
  bool take_whole_frames(std::string_view& input) {
    std::array<dht::Frame, kFramesTogether> frames;
    std::array<std::string_view, kFramesTogether> keys;
    std::size_t count = 0;
    std::size_t key_count = 0;
    while (count < frames.size() && (count == 0 || has_room_for(count))) {
      const auto frame = dht::wire::take_client_frame(input);
      if (!frame) break;
      frames[count++] = *frame;
      if (const auto subject = dht::wire::peek_subject(frame->type, frame->payload)) keys[key_count++] = subject->key;
    }
    if (key_count > 1 && !server_.is_stopped()) table().expect(std::span(keys).first(key_count));
    handle(std::span(frames).first(count));
    return count > 0;
  }

  void take_part_of_frame(std::string_view& input) {
    const auto fill_up_to = [&](std::size_t size) {
      const std::size_t count = std::min(input.size(), size - std::min(size, partial_.size()));
      partial_.append(input.substr(0, count));
      input.remove_prefix(count);
      return partial_.size() >= size;
    };
    if (!fill_up_to(dht::wire::kClientFrameHeaderBytes)) return;
    const auto frame = dht::wire::peek_client_frame(partial_).value_or(dht::wire::ClientFrameHeader{});
    const std::size_t frame_bytes = frame.frame_bytes;
    if (!fill_up_to(std::min(frame_bytes, kRequestHeadBytes))) return;
    if (partial_frame_bytes_ == 0 && !admit_frame(frame)) return;
    if (!fill_up_to(frame_bytes)) return;
    const std::string whole = std::exchange(partial_, {});
    partial_frame_bytes_ = 0;
    std::string_view bytes = whole;
    take_whole_frames(bytes);
  }

  /// Decides before memory is allocated. Returns false after it has refused the request, whose rest is then skipped.
  bool admit_frame(const dht::wire::ClientFrameHeader& frame) {
    const std::size_t frame_bytes = frame.frame_bytes;
    const bool is_too_large = !is_within_limits(frame);
    if (!is_too_large &&
        (frame_bytes <= listener::kSmallRequestBytes || host_.memory().try_hold(held_bytes() + frame_bytes))) {
      partial_frame_bytes_ = frame_bytes;
      partial_.reserve(frame_bytes);
      return true;
    }
    const auto header =
        dht::wire::decode_request_header(std::string_view(partial_).substr(dht::wire::kClientFrameHeaderBytes));
    server_.refuse(header ? header->request : 0, is_too_large ? Errc::too_large : Errc::overloaded);
    skipped_bytes_ = frame_bytes - partial_.size();
    partial_.clear();
    return false;
  }

  void handle(std::span<const dht::Frame> frames) {
    if (server_.handle(frames)) return;
    has_input_ended_ = true;
    host_.log_refusal("a frame of the client protocol is malformed");
  }

  const NativeParts parts_;
  listener::SessionHost& host_;
  activity::Client& client_ = host_.client();
  metrics::RequestMeter& meter_;
  listener::OutputBuffer output_;
  listener::AnswerSizeEstimate expected_answer_;
  dht::client::RequestServer server_{*this, output_.text()};
  std::string partial_;                  ///< the beginning of a frame
  std::size_t partial_frame_bytes_ = 0;  ///< the size of that frame, once it is admitted
  std::size_t skipped_bytes_ = 0;        ///< the missing bytes of a refused frame
  std::uint64_t taken_bytes_ = 0;
  std::size_t last_operation_ = 0;
  bool has_input_ended_ = false;
};

}  // namespace

std::span<const metrics::OperationLabel> operation_labels() noexcept { return kOperationLabels; }

std::unique_ptr<listener::ProtocolSession> NativeProtocol::open(listener::SessionHost& host) {
  return std::make_unique<NativeSession>(parts_, host, meter());
}

}  // namespace dhtd::native
