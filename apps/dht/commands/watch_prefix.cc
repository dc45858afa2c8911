// The command `watch --prefix`. After a failure it resumes with its last token, so it survives a restart of its node,
// and can go on at another one.
#include <cstdint>
#include <exception>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include <dht/redis_database.h>
#include <dht/text.h>

#include "cluster_status.h"
#include "commands/commands.h"
#include "file.h"
#include "http_client.h"
#include "json_line.h"
#include "large_collection.h"
#include "line_splitter.h"
#include "listing.h"
#include "output.h"
#include "stopwatch.h"
#include "value_text.h"

namespace dht_tool {
namespace {

class PrefixWatch {
 public:
  explicit PrefixWatch(const Invocation& call) : call_(call), client_(call.server.impatient()), from_(call.from) {}

  void run() {
    for (;;) {
      try {
        follow();
      } catch (const CountReached&) {
        return;
      } catch (const CommandError& error) {
        if (since_event_ && !is_resuming_ && !call_.server.nodes.empty()) since_event_.emplace();
        // A first request that fails has probably gone to the wrong address.
        const double timeout_s = call_.server.timeout_s.value_or(kDefaultTimeoutS);
        if (error.http_status() == 401 && revocation_) throw CommandError(*revocation_);
        if (error.http_status() == 401 && since_event_ && !call_.server.token_file.empty()) {
          revocation_ = error;
          continue;
        }
        if (!since_event_ || !error.is_temporary() || since_event_->seconds() >= timeout_s) throw;
        if (!std::exchange(is_resuming_, true) && !call_.quiet)
          print_notice("The watch was interrupted. It resumes, and may repeat the changes of the last seconds.");
      }
      std::this_thread::sleep_for(kPollInterval);
    }
  }

 private:
  struct CountReached : std::exception {};

  void follow() {
    LineSplitter lines;
    const auto take_body = [&](std::string_view piece) {
      std::string text;
      try {
        lines.feed(piece, [&](std::string_view line) { take(line, text); });
      } catch (...) {
        write_standard_output(text);
        throw;
      }
      write_standard_output(text);
    };
    std::string target =
        fmt::format("/watch?prefix={}&values&from={}", percent_encode(*call_.watched_prefix), percent_encode(from_));
    add_database(target, call_);
    const NodeRequest request{.target = std::move(target), .wait_s = kSecondsBetweenEvents, .take_body = take_body};
    if (call_.json) {
      client_.send(request);
    } else {
      send_with_flag(request, "summaries", [this](const NodeRequest& asked) { return client_.send(asked); });
    }
    throw to_command_error(200, "");
  }

  void take(std::string_view line, std::string& text) {
    const JsonLine event = parser_.parse(line).value_or(JsonLine{});
    if (event.event.empty()) throw to_command_error(200, "");
    if (event.event == "error") {
      const std::string code = parse_json(line).value("error", "");
      if (code == "overloaded") since_event_.reset();  // another attempt would fall behind again
      throw code == "unauthorized" ? to_command_error(401, line) : error_in_line(line);
    }
    since_event_.emplace();
    is_resuming_ = false;
    revocation_.reset();
    // With this word in place of a token, the node sends a reset before it lists the entries again.
    if (event.event == "reset" || from_.empty()) from_ = "listing";
    if (!event.token.empty()) from_ = event.token;
    if (!call_.json && !call_.database && dht::RedisDatabase::is_reserved(event.key)) return;
    const bool is_progress = event.event == "progress";
    if (call_.json) {
      text += dht::escape_controls_as_json(line);
    } else if (!is_progress) {
      text += to_text(event, line);
    }
    if (!is_progress && ++lines_ == call_.count) throw CountReached();
  }

  static std::string to_text(const JsonLine& event, std::string_view line) {
    if (event.key.empty())
      return printable(event.event) + (event.token.empty() ? "" : "\t" + printable(event.token)) + "\n";
    return fmt::format("{}\t{}\t{}\n", printable(event.event), bytes_as_line(event.key),
                       event.event == "put" ? content_as_line(event, line) : bytes_as_line(event.cause));
  }

  static constexpr double kSecondsBetweenEvents = 5;

  const Invocation& call_;
  HttpClient client_;
  JsonLineParser parser_;
  std::string from_;
  std::optional<Stopwatch> since_event_;
  std::optional<CommandError> revocation_;  ///< set while the watch tries the new contents of --token-file
  bool is_resuming_ = false;
  std::uint64_t lines_ = 0;
};

}  // namespace

void run_watch_prefix(const Invocation& call) { PrefixWatch(call).run(); }

}  // namespace dht_tool
