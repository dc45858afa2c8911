#include "failure.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include <fmt/format.h>

#include <dht/error.h>

#include "base/threads.h"
#include "open_error.h"

namespace dht::rocks {

std::error_code code_of(const rocksdb::Status& status) noexcept {
  if (status.IsCorruption()) return Errc::corrupt;
  return std::make_error_code(status.IsNoSpace() ? std::errc::no_space_on_device : std::errc::io_error);
}

bool has_errno(const rocksdb::Status& status, int error) {
  return status.IsIOError() && status.ToString().ends_with(system_code(error).message());
}

bool lacks_descriptors(const rocksdb::Status& status) { return has_errno(status, EMFILE) || has_errno(status, ENFILE); }

bool is_lasting_read_error(const rocksdb::Status& status) {
  return std::ranges::any_of(std::array{EIO, EBADMSG, EUCLEAN, ENODATA, EILSEQ},
                             [&status](int error) { return has_errno(status, error); });
}

StorageFailure::~StorageFailure() {
  std::thread teller;
  {
    const std::lock_guard lock(mutex_);
    teller = std::move(teller_);
  }
  if (teller.joinable()) teller.join();
}

std::string StorageFailure::sentence_for(const rocksdb::Status& status, std::string_view what) const {
  constexpr std::string_view kKept = "Every write that was confirmed as durable is kept.";
  const std::string cause = fmt::format("{} ({})", what, status.ToString());
  if (status.IsCorruption()) {
    return fmt::format("Damaged data was found in {}: {}. It was not sent to clients or other nodes. {}", directory_,
                       cause, kDamageAdvice);
  }
  if (status.IsNoSpace()) {
    return fmt::format("The disk of {} is full: {}. {} Make space on the disk and start the node again.", directory_,
                       cause, kKept);
  }
  if (lacks_descriptors(status)) {
    return fmt::format(
        "No more files can be opened for {}: {}. {} Start the node again with a higher limit of open files "
        "(ulimit -n).",
        directory_, cause, kKept);
  }
  return fmt::format("The disk of {} fails: {}. {} Check the disk and start the node again.", directory_, cause, kKept);
}

void StorageFailure::fail(const rocksdb::Status& status, std::string_view what) {
  const std::lock_guard lock(mutex_);
  if (failed_.load(std::memory_order_relaxed)) return;
  code_ = code_of(status);
  sentence_ = sentence_for(status, what);
  failed_.store(true, std::memory_order_release);
  if (handler_) teller_ = base::start_thread("dht-failure", [this] { tell(); });
}

std::error_code StorageFailure::code() const noexcept {
  const std::lock_guard lock(mutex_);
  return code_;
}

void StorageFailure::set_handler(Function<void(std::string)> handler) {
  std::unique_lock lock(mutex_);
  // Wait until the former handler has returned, unless this call comes from inside that handler.
  told_.wait(lock, [this] { return telling_ == std::thread::id() || telling_ == std::this_thread::get_id(); });
  handler_ = std::move(handler);
  const bool call_now = failed_.load(std::memory_order_relaxed) && handler_;
  lock.unlock();
  if (call_now) tell();
}

void StorageFailure::tell() {
  std::unique_lock lock(mutex_);
  Function<void(std::string)> handler = std::exchange(handler_, nullptr);
  if (!handler) return;
  telling_ = std::this_thread::get_id();
  const std::string sentence = sentence_;
  lock.unlock();
  handler(sentence);
  handler = nullptr;
  lock.lock();
  telling_ = {};
  told_.notify_all();
}

}  // namespace dht::rocks
