// ReplyQueue: the commands of one connection that are under way. They may end in any order, and the queue puts their
// replies into the output in the order of the commands. A Replier gives one of these replies.
//
// Thread rule: used from the connection's thread. Any thread may call `Replier::send`, `send_raw` and `send_owned`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <system_error>
#include <utility>

#include <dht/function.h>
#include <dht/transport.h>

#include "admin/cluster_admin.h"
#include "base/ring_queue.h"
#include "listener/answer_size.h"
#include "listener/connection_limits.h"
#include "listener/output_buffer.h"
#include "listener/protocol.h"
#include "redis/protocol/reply_writer.h"
#include "redis/slot_use.h"
#include "redis/unsupported.h"

namespace dhtd::redis {

struct BegunCommand {
  std::size_t operation = 0;  ///< an index into `command_labels()`
  SlotUse slots{};
  bool only_reads = false;  ///< TRYAGAIN may replace a large reply for which there is no memory
  std::size_t keys = 0;     ///< the limits count each key as one command, because each value may be large
  std::size_t bytes = 0;
  bool is_grouped = false;  ///< it joins the CommandBatch of an earlier command, and has a small reply
};

class ReplyQueue {
 public:
  /// The number of a command in its connection.
  using CommandNumber = std::uint64_t;

  ReplyQueue(listener::SessionHost& host, const ClusterAdmin& admin, const listener::ConnectionLimits& limits,
             metrics::RequestMeter& meter, UnsupportedLog& unsupported) noexcept
      : host_(host),
        admin_(admin),
        memory_(host.memory()),
        meter_(meter),
        unsupported_(unsupported),
        limits_(limits),
        expected_reply_(limits.max_value_bytes) {}

  listener::SessionHost& host() const noexcept { return host_; }
  const ClusterAdmin& admin() const noexcept { return admin_; }
  listener::OutputBuffer& output() noexcept { return output_; }
  const listener::OutputBuffer& output() const noexcept { return output_; }
  /// Inserts bytes at the present end of the output without a copy, because many subscribers may get them. Call this
  /// only if `has_room_for_message`.
  void attach(dht::SharedBytes bytes);
  /// The next bytes for the client. Unlike `output()`, these three know of attached bytes.
  std::string_view unsent() const noexcept {
    if (attached_.bytes.empty()) return output_.unsent();
    const std::size_t before = attached_at_ - output_.total_sent();
    return before == 0 ? attached_.bytes : std::string_view(output_.unsent().data(), before);
  }
  void drop_sent(std::size_t bytes);
  std::uint64_t total_sent() const noexcept { return output_.total_sent() + attached_sent_; }
  /// True if the output may get bytes that are no reply.
  bool has_room_for_message() const noexcept;
  bool empty() const noexcept { return pending_.empty(); }
  /// True if too many bytes wait for the client.
  bool is_output_full() const noexcept { return output_.unsent().size() >= limits_.max_output_bytes; }
  std::size_t expected_reply_bytes() const noexcept { return expected_reply_.bytes(); }
  /// True if the limits allow one more command.
  bool has_room() const noexcept;
  /// True if a command on `slots` must wait for a command in flight whose number is below `end`.
  bool has_conflict(SlotUse slots, CommandNumber end = UINT64_MAX) const noexcept;

  /// The number that the next command gets.
  CommandNumber next_number() const noexcept { return oldest_ + pending_.size(); }
  /// True if all commands with lower numbers are complete.
  bool is_complete_before(CommandNumber number) const noexcept { return number <= oldest_; }
  bool is_last_complete() const noexcept { return pending_.empty() || pending_[pending_.size() - 1].is_complete; }

  CommandNumber add(const BegunCommand& command);
  /// Sets the slots of the last command, which must be in flight.
  void set_slots(SlotUse slots) noexcept { pending_.back().slots = slots; }
  bool is_oldest(CommandNumber number) const noexcept { return number == oldest_; }
  /// No later command begins while this one is in flight.
  void hold_later_commands(CommandNumber number) noexcept {
    if (!is_broken_) pending_[number - oldest_].slots = SlotUse::several();
  }
  /// Call this after the last command was added and run. `rest`: see `activity::Client::add_slow`.
  void watch_time(access::Database database, std::string_view key, dht::base::DelayCause rest);
  /// The size of the commands under way and of the replies that wait.
  std::size_t held_bytes() const noexcept { return command_bytes_ + pending_bytes_ + output_.unsent().size(); }
  /// Ends a command. `write` appends the reply, or its last part, to a std::string.
  template <typename Write>
  void complete(CommandNumber number, Write write) {
    if (is_broken_) return;
    std::string& bytes = bytes_for(number);
    const std::size_t before = bytes.size();
    write(bytes);
    note_complete(number, bytes, before);
  }
  /// Adds a part of a long reply. `continue_long_reply` calls `next_part` when all earlier replies are complete and the
  /// output is not full.
  void add_part(CommandNumber number, std::string_view bytes, dht::Function<void()> next_part);
  void continue_long_reply();
  bool has_long_reply() const noexcept { return !pending_.empty() && pending_.front().next_part; }

  /// Drops all commands and all later replies. The connection must end, because the client would miss replies.
  void break_off();
  bool is_broken() const noexcept { return is_broken_; }

 private:
  struct PendingReply {
    SlotUse slots{};
    bool is_refusable = false;
    bool is_complete = false;
    bool has_parts = false;
    bool is_grouped = false;
    dht::base::DelayCause rest{};
    access::Database database{};
    activity::KeptText key{};  ///< set if the command may turn out to be slow
    std::size_t weight = 1;
    std::size_t command_bytes = 0;
    metrics::RequestMeter::Ticket ticket{};
    std::unique_ptr<dht::Function<void()>> next_part{};
  };

  std::string& bytes_for(CommandNumber number) noexcept {
    return number == oldest_ ? output_.text() : later_bytes_[number - oldest_ - 1];
  }
  void note_complete(CommandNumber number, std::string& text, std::size_t begin);

  listener::SessionHost& host_;
  const ClusterAdmin& admin_;
  listener::MemoryShare& memory_;
  metrics::RequestMeter& meter_;
  UnsupportedLog& unsupported_;
  const listener::ConnectionLimits& limits_;
  listener::OutputBuffer output_;
  dht::SharedBytes attached_;
  std::uint64_t attached_at_ = 0;  ///< a value of `output_.total_sent()`
  std::uint64_t attached_sent_ = 0;
  dht::base::RingQueue<PendingReply> pending_;  ///< pending_[i] has the number oldest_ + i
  /// The replies of all commands but the oldest, which writes directly into the output.
  dht::base::RingQueue<std::string> later_bytes_;
  CommandNumber oldest_ = 0;
  std::size_t pending_weight_ = 0;
  std::size_t grouped_weight_ = 0;  ///< a part of `pending_weight_`
  std::size_t pending_bytes_ = 0;
  std::size_t command_bytes_ = 0;
  listener::AnswerSizeEstimate expected_reply_;
  bool is_broken_ = false;
};

/// Gives the reply to one command, exactly once. Keeps the connection's objects alive until then.
class Replier {
 public:
  Replier(ReplyQueue& queue, ReplyQueue::CommandNumber number, RespVersion version)
      : queue_(queue.host().shared_from_this(), &queue), number_(number), version_(version) {}
  Replier(Replier&&) noexcept = default;

  RespVersion version() const noexcept { return version_; }
  listener::SessionHost& host() const noexcept { return queue_->host(); }
  const ClusterAdmin& admin() const noexcept { return queue_->admin(); }

  std::size_t expected_reply_bytes() const noexcept { return queue_->expected_reply_bytes(); }
  /// True if all earlier commands have ended.
  bool is_oldest() const noexcept { return queue_->is_oldest(number_); }
  void hold_later_commands() noexcept { queue_->hold_later_commands(number_); }
  /// Calls `write` with a ReplyWriter, before this function returns.
  template <typename Write>
  void send(Write write) {
    const auto append = [&](std::string& bytes) {
      ReplyWriter writer(bytes, version_);
      write(writer);
    };
    if (host().runs_here()) return queue_->complete(number_, append);
    std::string reply;
    append(reply);
    post(std::move(reply));
  }
  void send_raw(std::string_view reply);
  /// Like `send_raw`, but avoids a copy of a large reply.
  void send_owned(std::string reply);
  /// Replies with the text for an error of the table.
  void send_error(std::error_code error);
  /// See ReplyQueue::add_part.
  void send_part(std::string_view bytes, dht::Function<void()> next_part) {
    queue_->add_part(number_, bytes, std::move(next_part));
  }
  /// Ends the connection. Call this if a long reply cannot be completed.
  void break_off() { queue_->break_off(); }

 private:
  void post(std::string reply);

  std::shared_ptr<ReplyQueue> queue_;
  ReplyQueue::CommandNumber number_;
  RespVersion version_;
};

}  // namespace dhtd::redis
