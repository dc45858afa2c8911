#include "coordination/watch_state.h"

#include <stdexcept>
#include <utility>

#include <fmt/format.h>

namespace dht::client {
namespace {

/// Proxies end a silent connection, some after only five seconds.
constexpr std::chrono::milliseconds kProgressEventInterval{4000};
constexpr unsigned kMostResets = 3;

/// Leaves out the general text of the code, which would contradict the exact cause.
class ExplainedError final : public std::system_error {
 public:
  ExplainedError(std::error_code code, const std::string& text) : std::system_error(code), text_(text) {}
  const char* what() const noexcept override { return text_.what(); }

 private:
  std::runtime_error text_;  ///< unlike a string, it is copied without an exception
};

}  // namespace

WatchState::WatchState(WatchOptions options, const Scheduler* clock)
    : options_(std::move(options)),
      clock_(clock),
      token_(options_.from),
      until_progress_(clock, kProgressEventInterval) {}

ChangeQuery WatchState::query() const {
  return {.prefix = options_.prefix,
          .cursor = cursor_,
          .token = cursor_.empty() ? std::string_view(token_) : std::string_view(),
          .with_values = options_.with_values,
          .catches_up = catches_up_,
          .wait = until_progress_.left(),
          .deadline = options_.deadline,
          .summarizes = options_.summarizes};
}

Status WatchState::take(std::error_code error, ChangePage page, std::vector<WatchEvent>& events) {
  if (error == Errc::unchanged) return {};  // a busy server asks for the same query again
  const bool was_catching_up = std::exchange(catches_up_, false);
  if (error) {
    if (until_progress_.is_spent()) until_progress_ = {clock_, kProgressEventInterval};
    return {error, std::move(page.refusal)};
  }
  awaits_synced_ = awaits_synced_ || was_catching_up;
  if (page.is_gone) return reset(events);
  const std::size_t first = events.size();
  for (WatchEvent& event : page.events) {
    const auto [partition, stamp] = event.position;
    const bool is_repeated =
        event.cause != ChangeCause::listing && partition < delivered_.size() && stamp <= delivered_[partition];
    if (!is_repeated) events.push_back(std::move(event));
  }
  // Only now, because the changes of a transaction share their stamp.
  for (std::size_t i = first; i < events.size(); ++i)
    note(events[i].position);
  for (const PartitionStamp& position : page.reached)
    note(position);
  cursor_ = std::move(page.cursor);
  token_ = std::move(page.token);
  age_ = page.age;
  const bool is_newly_synced = page.is_synced && std::exchange(awaits_synced_, false);
  if (is_newly_synced) resets_ = 0;
  if (is_newly_synced || until_progress_.is_spent()) {
    events.push_back(
        {.kind = is_newly_synced ? WatchEvent::Kind::synced : WatchEvent::Kind::progress, .token = token_});
    until_progress_ = {clock_, kProgressEventInterval};
  }
  return {};
}

void WatchState::note(const PartitionStamp& position) {
  if (position.partition >= delivered_.size()) delivered_.resize(position.partition + std::size_t{1});
  delivered_[position.partition] = std::max(delivered_[position.partition], position.stamp);
}

Status WatchState::reset(std::vector<WatchEvent>& events) {
  // The cursor stays, so that the next page brings the reset if the caller goes on.
  if (++resets_ > kMostResets) {
    resets_ = 0;
    return {Errc::overloaded,
            "The watch has fallen behind three times before it had all entries. Read faster, watch a longer prefix, or "
            "give the nodes a larger --watch-history."};
  }
  cursor_.clear();
  token_.clear();
  delivered_.clear();
  awaits_synced_ = true;
  events.push_back({.kind = WatchEvent::Kind::reset});
  return {};
}

void throw_watch_error(const base::TableUser* user, const Status& status, std::string_view prefix) {
  const std::string operation = fmt::format("watch of prefix \"{:.64}\"", prefix);
  if (status.message.empty()) {
    const std::string cause = user != nullptr ? user->explain(status.code) : "";
    throw std::system_error(status.code, cause.empty() ? operation : operation + ": " + cause);
  }
  throw ExplainedError(status.code, fmt::format("{}: {}", operation, status.message));
}

}  // namespace dht::client
