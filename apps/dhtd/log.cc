#include "log.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <spdlog/details/null_mutex.h>
#include <spdlog/logger.h>
#include <spdlog/sinks/base_sink.h>
#include <sys/stat.h>
#include <unistd.h>

#include <dht/text.h>

#include "log_writer.h"

namespace dhtd {
namespace {

struct LevelForms {
  dht::LogLevel level;
  spdlog::level::level_enum in_spdlog;
  std::string_view name;
  const char* journal_prefix;  ///< see sd-daemon(3)
};

constexpr LevelForms kLevels[] = {{dht::LogLevel::debug, spdlog::level::debug, "debug", "<7>"},
                                  {dht::LogLevel::info, spdlog::level::info, "info", "<6>"},
                                  {dht::LogLevel::warning, spdlog::level::warn, "warning", "<4>"},
                                  {dht::LogLevel::error, spdlog::level::err, "error", "<3>"}};

const LevelForms& forms_of(dht::LogLevel level) { return *std::ranges::find(kLevels, level, &LevelForms::level); }

std::string timestamp(std::chrono::system_clock::time_point at) {
  const auto seconds = std::chrono::floor<std::chrono::seconds>(at);
  const auto milliseconds = std::chrono::duration_cast<std::chrono::milliseconds>(at - seconds).count();
  return fmt::format("{:%Y-%m-%dT%H:%M:%S}.{:03}Z", fmt::gmtime(std::chrono::system_clock::to_time_t(seconds)),
                     milliseconds);
}

/// `flush` waits at most this long until all lines are written.
constexpr std::chrono::milliseconds kLastLines{1000};

/// Gives log lines to a LogWriter. Has no mutex, because LogWriter has one. With another mutex here, threads that log
/// would wait for a running `flush`.
class LogWriterSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
 public:
  explicit LogWriterSink(LogFormat format)
      : format_(format), writer_(STDERR_FILENO, [format](std::string_view message) {
          return format_log_line(format, dht::LogLevel::warning, std::chrono::system_clock::now(), message);
        }) {}

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    const dht::LogLevel level = std::ranges::find(kLevels, message.level, &LevelForms::in_spdlog)->level;
    writer_.write((is_journal_ ? forms_of(level).journal_prefix : "") +
                  format_log_line(format_, level, message.time, {message.payload.data(), message.payload.size()}));
  }
  void flush_() override { writer_.flush(kLastLines); }

  const LogFormat format_;
  const bool is_journal_ = logs_to_journal();
  LogWriter writer_;
};

}  // namespace

std::string format_log_line(LogFormat format, dht::LogLevel level, std::chrono::system_clock::time_point at,
                            std::string_view message) {
  if (format == LogFormat::text) {
    return fmt::format("{} {:<7} {}\n", timestamp(at), forms_of(level).name, dht::escape_controls(message));
  }
  nlohmann::ordered_json json;
  json["time"] = timestamp(at);
  json["level"] = forms_of(level).name;
  json["message"] = message;
  return dht::escape_controls_as_json(json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace)) +
         "\n";
}

/// The variable alone proves nothing, because a child with another stderr inherits it.
bool logs_to_journal() {
  const char* const journal = std::getenv("JOURNAL_STREAM");
  struct stat stream {};
  return journal != nullptr && ::fstat(STDERR_FILENO, &stream) == 0 &&
         fmt::format("{}:{}", stream.st_dev, stream.st_ino) == journal;
}

Log::Log(LogFormat format, dht::LogLevel least)
    : logger_(std::make_shared<spdlog::logger>("dhtd", std::make_shared<LogWriterSink>(format))), least_(least) {
  logger_->set_level(spdlog::level::debug);
  logger_->set_error_handler([](const std::string&) {});  // the default handler writes to stderr, which may block
}

Log::~Log() { flush(); }

dht::LogSink Log::sink() const {
  return [logger = logger_, least = least_](dht::LogLevel level, std::string_view line) {
    if (level < least && !line.starts_with(dht::kAuditLinePrefix)) return;
    logger->log(forms_of(level).in_spdlog, spdlog::string_view_t(line.data(), line.size()));
  };
}

void Log::flush() const { logger_->flush(); }

}  // namespace dhtd
