// The log when nobody reads it: the node serves and stops as always.
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

#include <doctest/doctest.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "../temp_directory.h"
#include "support/http_client.h"
#include "support/print.h"
#include "support/process.h"

namespace dht::integration {
namespace {

/// More lines than a pipe of 64 KiB holds.
constexpr int kPipeLines = 900;
/// More lines than wait in a node.
constexpr int kQueuedLines = 4200;

/// A pipe that is read only when a test says so.
class Pipe {
 public:
  Pipe() {
    if (mkfifo(path().c_str(), 0600) != 0) throw std::system_error(errno, std::generic_category(), path());
    file_ = open(path().c_str(), O_RDWR | O_NONBLOCK | O_CLOEXEC);
  }
  ~Pipe() { close(file_); }
  Pipe(const Pipe&) = delete;
  Pipe& operator=(const Pipe&) = delete;

  std::string path() const { return folder_.path() / "log"; }
  /// True if the text comes out of the pipe.
  bool brings(const std::string& text) {
    return eventually([&] {
      char bytes[4096];
      for (ssize_t count = 0; (count = read(file_, bytes, sizeof bytes)) > 0;)
        read_.append(bytes, static_cast<std::size_t>(count));
      return read_.find(text) != std::string::npos;
    });
  }

 private:
  const testing::TempDirectory folder_;
  int file_ = -1;
  std::string read_;
};

/// A dhtd that is started by a shell with this redirection of its stderr.
struct Node {
  explicit Node(const std::string& redirection)
      : process({"/bin/sh", "-c", "exec \"$@\" 2>" + redirection, "sh", std::getenv("DHTD"), "--host", "127.0.0.1",
                 "--port", std::to_string(endpoint.port)},
                "/dev/null"),
        http(endpoint) {}

  bool is_ready() {
    try {
      return http.get("/readyz").status == 200;
    } catch (const std::system_error&) {
      return false;  // the node does not listen yet
    }
  }
  /// A node that is alone can leave again and again. It logs each request and each result.
  void log_lines(int count) {
    for (int i = 0; i < count; i += 2)
      REQUIRE(http.get("/dht/leave").status == 200);
  }
  void check_serves_and_stops() {
    CHECK(http.get("/healthz").status == 200);
    CHECK(http.put("/db/key", "value").status == 200);
    CHECK(http.get("/db/key").body == "value");
    process.signal(SIGTERM);
    CHECK(process.wait(10s) == 0);
  }

  Endpoint endpoint{"127.0.0.1", free_port()};
  Process process;
  HttpClient http;
};

TEST_CASE("a node whose log nobody reads serves and stops, and the log says how many lines are missing") {
  Pipe pipe;
  Node node(pipe.path());
  REQUIRE(eventually([&] { return node.is_ready(); }));
  node.log_lines(kPipeLines + kQueuedLines);
  CHECK(node.http.get("/healthz").status == 200);
  CHECK(node.http.put("/db/key", "value").status == 200);
  CHECK(pipe.brings(" log lines: nobody read them"));

  node.log_lines(kPipeLines);
  node.check_serves_and_stops();
}

TEST_CASE("a log that is read has the last line") {
  Pipe pipe;
  Node node(pipe.path());
  REQUIRE(eventually([&] { return node.is_ready(); }));
  node.check_serves_and_stops();
  CHECK(pipe.brings("stopped"));
}

TEST_CASE("a node with a closed or full stderr serves and stops") {
  for (const char* redirection : {"&-", "/dev/full"}) {
    CAPTURE(redirection);
    Node node(redirection);
    REQUIRE(eventually([&] { return node.is_ready(); }));
    const auto log = std::filesystem::read_symlink(fmt::format("/proc/{}/fd/2", node.process.pid()));
    CHECK((log == "/dev/null" || log == "/dev/full"));  // no file of the node
    node.log_lines(1);
    node.check_serves_and_stops();
  }
}

}  // namespace
}  // namespace dht::integration
