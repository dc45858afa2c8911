#include "step_trap.h"

#include <array>
#include <string_view>

#include "model/reserved_keys.h"
#include "wire/data.h"

namespace dht::testing::simulation {
namespace {

constexpr std::array<std::string_view, 5> kTrapStepNames{"prepare", "vote", "piece", "finish", "push"};

bool has_reserved_key(Frame frame) {
  const auto has_prefix = [](std::string_view bytes) {
    return bytes.find(base::kReservedKeyPrefix) != std::string_view::npos;
  };
  return has_prefix(frame.payload) || (frame.rest != nullptr && has_prefix(frame.rest->bytes));
}

}  // namespace

void StepTrap::arm() {
  step_ = static_cast<Step>(dice_.below(kTrapStepNames.size()));
  // The first pieces of a burst have intents, and later ones have decisions.
  frames_to_pass_ = step_ == Step::push ? 0 : dice_.below(step_ == Step::piece ? 12 : 3);
  prepares_.clear();
}

std::optional<std::size_t> StepTrap::see(const Address& from, const Address& to, Lane lane, Frame frame) {
  if (!step_ || step_of(from, to, lane, frame) != step_) return std::nullopt;
  if (frames_to_pass_ > 0) {
    --frames_to_pass_;
    return std::nullopt;
  }
  const Address& victim = dice_.percent(step_ == Step::piece ? 85 : 50) ? from : to;
  for (std::size_t place = 0; place < cluster_.size(); ++place) {
    if (cluster_.address(place) != victim || !cluster_.is_running(place)) continue;
    trace_.line("fault: a {} of a transaction goes from {} to {}", kTrapStepNames.at(static_cast<std::size_t>(*step_)),
                from.host, to.host);
    disarm();
    return place;
  }
  return std::nullopt;
}

std::optional<StepTrap::Step> StepTrap::step_of(const Address& from, const Address& to, Lane lane, Frame frame) {
  const auto type = static_cast<wire::MessageType>(frame.type);
  if (lane == Lane::replication && type == wire::MessageType::stream_piece && has_reserved_key(frame))
    return Step::piece;
  if (lane != Lane::request) return std::nullopt;
  if (type == wire::MessageType::finish) return Step::finish;
  if (type == wire::MessageType::push) return Step::push;
  if (type == wire::MessageType::prepare) {
    if (const auto header = wire::decode_request_header(frame.payload)) prepares_.emplace(from, to, header->request);
    return Step::prepare;
  }
  if (type != wire::MessageType::transact_reply) return std::nullopt;
  const auto header = wire::decode_reply_header(frame.payload);
  return header && prepares_.erase({to, from, header->request}) != 0 ? std::optional(Step::vote) : std::nullopt;
}

}  // namespace dht::testing::simulation
