#include "log_writer.h"

#include <cerrno>
#include <condition_variable>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

namespace dhtd {
namespace {

/// Writes lines to the file, and counts the lines that were dropped.
class LineWriter {
 public:
  LineWriter(int file, const LogWriter::ToLine& to_line) : file_(file), to_line_(to_line) {}

  void write(const std::string& line) {
    tell_dropped();
    if (dropped_ > 0 || !put(line)) ++dropped_;
  }
  void note_unread(std::size_t lines) {
    if (lines == 0) return;
    dropped_ += lines;
    reason_ = "nobody read them";
    tell_dropped();
  }

 private:
  void tell_dropped() {
    if (dropped_ > 0 && put(to_line_(fmt::format("dropped {} log lines: {}", dropped_, reason_)))) dropped_ = 0;
  }
  bool put(const std::string& line) {
    const std::string text = is_torn_ ? "\n" + line : line;
    std::size_t written = 0;
    while (written < text.size()) {
      const ssize_t count = ::write(file_, text.data() + written, text.size() - written);
      if (count >= 0) {
        written += static_cast<std::size_t>(count);
      } else if (errno == EAGAIN) {  // another process has made the shared file non-blocking
        pollfd writable{.fd = file_, .events = POLLOUT, .revents = 0};
        poll(&writable, 1, -1);
      } else if (errno != EINTR) {
        reason_ = std::generic_category().message(errno);
        is_torn_ = is_torn_ || written > 0;
        return false;
      }
    }
    is_torn_ = false;
    return true;
  }

  const int file_;
  const LogWriter::ToLine& to_line_;
  std::size_t dropped_ = 0;
  std::string reason_;
  bool is_torn_ = false;  ///< true if the file ends with an incomplete line, because a write failed
};

}  // namespace

struct LogWriter::Queue {
  std::mutex mutex;
  std::condition_variable changed;
  std::vector<std::string> lines;
  std::size_t dropped = 0;  ///< how many lines came after `lines` was full, and were dropped
  bool is_writing = false;
  bool is_closed = false;
};

LogWriter::LogWriter(int file, ToLine to_line) : queue_(std::make_shared<Queue>()) {
  // Detach the thread: if it is blocked in a write, a `join` could wait for ever.
  std::thread([queue = queue_, file, to_line = std::move(to_line)] {
    pthread_setname_np(pthread_self(), "dhtd-log");
    run(*queue, file, to_line);
  }).detach();
}

LogWriter::~LogWriter() {
  const std::lock_guard lock(queue_->mutex);
  queue_->is_closed = true;
  queue_->changed.notify_all();
}

void LogWriter::write(std::string line) {
  const std::lock_guard lock(queue_->mutex);
  if (queue_->lines.size() == kMostLines) {
    ++queue_->dropped;
    return;
  }
  queue_->lines.push_back(std::move(line));
  queue_->changed.notify_all();
}

void LogWriter::flush(std::chrono::milliseconds patience) {
  std::unique_lock lock(queue_->mutex);
  queue_->changed.wait_for(lock, patience, [this] { return queue_->lines.empty() && !queue_->is_writing; });
}

void LogWriter::run(Queue& queue, int file, const ToLine& to_line) {
  LineWriter output(file, to_line);
  std::unique_lock lock(queue.mutex);
  while (true) {
    queue.changed.wait(lock, [&queue] { return !queue.lines.empty() || queue.is_closed; });
    if (queue.lines.empty()) return;
    const std::vector<std::string> lines = std::exchange(queue.lines, {});
    const std::size_t dropped = std::exchange(queue.dropped, 0);
    queue.is_writing = true;
    lock.unlock();
    for (const std::string& line : lines)
      output.write(line);
    output.note_unread(dropped);
    lock.lock();
    queue.is_writing = false;
    queue.changed.notify_all();
  }
}

}  // namespace dhtd
