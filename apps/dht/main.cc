// dht: the command for operators and scripts. It speaks to one node over HTTP.
#include <exception>

#include <curl/curl.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <unistd.h>

#include "command_error.h"
#include "command_line.h"
#include "output.h"

namespace {

/// Occupies the descriptor of each closed standard stream, so that no socket gets it. Reads and writes still fail.
void occupy_closed_streams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(stream, F_GETFD) < 0) ::open("/dev/null", stream == STDIN_FILENO ? O_WRONLY : O_RDONLY);
  }
}

}  // namespace

int main(int argc, char** argv) {
  occupy_closed_streams();
  using dht_tool::ExitCode;
  const auto fail = [](ExitCode code, const std::string& sentence) {
    if (!sentence.empty()) dht_tool::print_notice("dht: " + sentence);
    return static_cast<int>(code);
  };
  dht_tool::Invocation call;
  try {
    const dht_tool::CommandFunction command = dht_tool::parse_command_line(argc, argv, call);
    curl_global_init(CURL_GLOBAL_DEFAULT);
    if (command != nullptr) command(call);
    return static_cast<int>(ExitCode::done);
  } catch (const dht_tool::CommandError& error) {
    return fail(error.code(), error.what());
  } catch (const nlohmann::json::exception&) {
    return fail(ExitCode::refused,
                fmt::format("The answer of {} is not that of a dhtd. Check --server.", call.server.address));
  } catch (const std::exception& error) {
    return fail(ExitCode::outcome_unknown, fmt::format("The command has failed: {}.", error.what()));
  }
}
