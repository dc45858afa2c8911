// CrossSlotCopy: RENAME, RENAMENX or COPY with keys of two hash slots, in a cluster that has no transactions over
// several partitions. Pure logic: the owner sends `step` to the table, and passes the answer to `take`, until there is
// an outcome.
//
// It reads the target and then the source, writes the target, and erases the source, each if it is unchanged. So the
// value is never under neither key, and of the renames of one key only one can succeed. If the source has changed, the
// target is restored and all begins again. The target is read first, so that a slow rename cannot overwrite what was
// written after the source has gone.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <utility>

#include <dht/scheduler.h>
#include <dht/transaction.h>

namespace dhtd::redis {

class CrossSlotCopy {
 public:
  struct Request {
    std::string source;
    std::string target;
    bool erases_source = false;
    bool replaces_target = false;
    dht::Instant give_up_at{};  ///< no further attempt begins after this time
  };
  enum class Outcome : std::uint8_t {
    done,
    no_source,
    target_exists,
    failed,        ///< see `error`; nothing is changed unless that is Errc::outcome_unknown
    not_restored,  ///< the source was not moved, but the target may have its value
  };

  explicit CrossSlotCopy(Request request) : request_(std::move(request)) {}

  /// The step refers to this object.
  dht::TransactionStep step(dht::Instant now);
  std::optional<Outcome> take(std::error_code error, dht::StepResult result, dht::Instant now);
  std::error_code error() const noexcept { return error_; }

 private:
  enum class Phase : std::uint8_t { read_target, read_source, write_target, erase_source, restore_target };
  struct ReadEntry {
    dht::StepResult read{};
    dht::Instant ttl_origin{};

    dht::TransactionStep storing_step(std::string_view key, dht::Version replaced, dht::Instant now) const;
  };

  ReadEntry entry_of(dht::StepResult read, dht::Instant now) const;
  std::optional<Outcome> go_to(Phase phase) noexcept;
  std::optional<Outcome> start_over(dht::Instant now);
  Outcome give_up(Outcome outcome, std::error_code error = {}) noexcept;

  Request request_;
  Phase phase_ = Phase::read_target;
  dht::Instant sent_at_;
  ReadEntry source_;
  ReadEntry former_;            ///< of the target
  dht::Version written_ = 0;    ///< the target's version after this attempt's write
  bool has_displaced_ = false;  ///< true if a value of the target was replaced, and could not be restored
  std::error_code error_;
};

}  // namespace dhtd::redis
