// A program that was not written for libdht. It has its own Asio, fmt and llhttp, a locale, signals and child
// processes. run.sh builds it. Each argument names a check.
#include <clocale>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <locale>
#include <map>
#include <optional>
#include <string>

#include <asio/co_spawn.hpp>
#include <asio/detached.hpp>
#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/read_until.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#include <asio/write.hpp>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <dht/async.h>
#include <dht/client.h>
#include <dht/rocksdb.h>
#include <dht/server.h>

extern "C" void llhttp_init() { std::abort(); }

#define EXPECT(condition) expect(static_cast<bool>(condition), #condition, __LINE__)

namespace {

using namespace std::chrono_literals;

void expect(bool holds, const char* condition, int line) {
  if (holds) return;
  fmt::print(stderr, "host.cc:{}: not true: {}\n", line, condition);
  std::abort();
}

struct RunningServer : dht::Server {
  explicit RunningServer(std::uint16_t port = 0, std::string data_dir = {})
      : Server(options_with(port, std::move(data_dir)), {.open_data_dir = dht::make_rocksdb_storage}) {
    start();
    wait_until_ready();
  }
  static dht::ServerOptions options_with(std::uint16_t port, std::string data_dir) {
    dht::ServerOptions options{.host = "127.0.0.1", .port = port, .partitions = 4, .lease = 5s};
    options.data_dir = std::move(data_dir);
    return options;
  }
};

std::string first_line_of_answer(const dht::Server& server, const std::string& request) {
  asio::io_context loop;
  asio::ip::tcp::socket socket{loop};
  socket.connect({asio::ip::make_address("127.0.0.1"), server.address().port});
  asio::write(socket, asio::buffer(request));
  std::string answer;
  answer.resize(asio::read_until(socket, asio::dynamic_buffer(answer), "\r\n") - 2);
  return answer;
}

template <typename Call>
bool names_the_fork(Call call) {
  try {
    call();
  } catch (const std::system_error& error) {
    return error.code() == dht::Errc::stopped && std::string_view(error.what()).find("fork") != std::string_view::npos;
  }
  return false;
}

asio::awaitable<void> count(dht::Client& client) {
  asio::steady_timer timer{co_await asio::this_coro::executor, 1ms};
  co_await timer.async_wait(asio::use_awaitable);
  co_await dht::async_wait_until_ready(client, asio::use_awaitable);
  dht::Lock lock = co_await dht::async_lock(client, "lock", asio::use_awaitable);
  const dht::TypedTable<int> numbers{client};
  const auto add_one = [](std::optional<int> old) { return old.value_or(0) + 1; };
  co_await dht::async_update(numbers, "count", add_one, asio::use_awaitable);
  co_await dht::async_release(lock, asio::use_awaitable);
  co_await dht::async_wait_for_change(client, "never", 0, 1h, asio::use_awaitable);
}

void check_libraries() {
  const RunningServer server;
  EXPECT(first_line_of_answer(server, "GET /dht/status HTTP/1.1\r\nHost: localhost\r\n\r\n").ends_with("200 OK"));
  dht::Client client{{.servers = to_string(server.address())}};
  asio::io_context loop;  // ends before the client, while the coroutine waits
  asio::co_spawn(loop, count(client), asio::detached);
  while (!client.get("count"))
    loop.run_for(5ms);
}

void check_locale() {
  std::locale::global(std::locale("tr_TR.UTF-8"));  // has a decimal comma, and 'i' is not the lower case of 'I'
  EXPECT(std::to_string(0.5) == "0,500000");
  RunningServer server{0, "locale"};
  const std::string increment = "*4\r\n$12\r\nhincrbyfloat\r\n$4\r\nhash\r\n$5\r\nfield\r\n$3\r\n";
  EXPECT(first_line_of_answer(server, increment + "1.5\r\n") == "$3");
  EXPECT(first_line_of_answer(server, increment + "1,5\r\n").starts_with("-ERR"));
  EXPECT(dht::Hash(server.table(), "hash").get("field") == "1.5");
  std::locale::global(std::locale::classic());
}

void check_descriptors() {
  const auto inheritable = [] {
    int count = 0;
    for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd"))
      count += ::fcntl(std::stoi(entry.path().filename()), F_GETFD) == 0 ? 1 : 0;
    return count;
  };
  const int before = inheritable();
  const RunningServer server{0, "descriptors"};
  dht::Client client{{.servers = to_string(server.address())}};
  client.put("key", "value");
  dht::Node first{{.listen = "127.0.0.1:0", .partitions = 4}};
  dht::Node second{{.listen = "127.0.0.1:0", .partitions = 4}};
  second.join(to_string(first.address()));
  EXPECT(inheritable() == before);
}

/// The child lives on while the parent restarts its server. Then it destroys all that it has inherited, and exits.
void check_fork() {
  std::optional<RunningServer> server{std::in_place, 0, "fork"};
  const std::uint16_t port = server->address().port;
  auto storage = dht::make_rocksdb_storage({.directory = "fork-node"});
  std::optional<dht::Node> node;
  node.emplace(dht::NodeOptions{.listen = "127.0.0.1:0", .partitions = 4}, dht::NodeParts{.storage = storage.get()});
  std::optional<dht::Client> client{std::in_place, dht::ClientOptions{.servers = to_string(server->address())}};
  std::optional<dht::Lock> lock = dht::Lock::try_acquire(*client, "lock");
  std::optional<dht::Mirror> mirror{std::in_place, *client, "a/"};
  EXPECT(dht::async_get(*client, "lock", asio::use_future).get());
  const auto exit_of = [](pid_t child) {
    int status = -1;
    return ::waitpid(child, &status, 0) == child ? status : -1;
  };
  const pid_t child = ::fork();
  if (child == 0) {
    ::alarm(60);
    EXPECT(names_the_fork([&] { client->get("key"); }));
    EXPECT(names_the_fork([&] { node->put("key", "child"); }));
    EXPECT(names_the_fork([&] { server->table().get("key"); }));
    EXPECT(names_the_fork([&] { mirror->sync(); }));
    EXPECT(lock && !lock->is_held());
    mirror.reset(), lock.reset(), client.reset(), node.reset(), storage.reset(), server.reset();
    {
      dht::Client own{{.servers = fmt::format("127.0.0.1:{}", port)}};
      dht::async_put(own, "a/child", "was here", asio::use_future).get();
    }
    std::exit(0);
  }
  EXPECT(exit_of(child) == 0);
  mirror->sync();
  EXPECT(mirror->get("a/child") && lock && client->try_transact({lock->guard()}));
  node->put("key", "parent");

  const pid_t sleeper = ::fork();
  if (sleeper == 0) {
    ::alarm(60);
    ::pause();
  }
  mirror.reset(), lock.reset(), server.reset();
  server.emplace(port, "fork");
  EXPECT(client->get("a/child"));
  ::kill(sleeper, SIGKILL);
  exit_of(sleeper);
}

/// The signal is blocked only after the library's threads have started. It would end the process if one took it.
void check_signals() {
  RunningServer server{0, "signals"};
  dht::Client client{{.servers = fmt::format("localhost:{}", server.address().port)}};
  client.put("key", "value");
  sigset_t term;
  sigemptyset(&term);
  sigaddset(&term, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &term, nullptr);
  ::kill(::getpid(), SIGTERM);
  int number = 0;
  EXPECT(sigwait(&term, &number) == 0);
}

/// Ends after `main`, and after all static objects of the library.
std::optional<dht::Client> global_client;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)

void check_exit() {
  global_client.emplace(dht::ClientOptions{.servers = "127.0.0.1:1"});
  global_client->get("", [](std::error_code, const std::optional<dht::Entry>&) {});
  global_client->get("key", {.deadline = 1h}, [](std::error_code error, const std::optional<dht::Entry>&) {
    EXPECT(error.message().find("stopped") != std::string::npos);
  });
}

}  // namespace

int main(int argc, char** argv) {
  const std::map<std::string, std::function<void()>> checks{
      {"libraries", check_libraries}, {"locale", check_locale},   {"descriptors", check_descriptors},
      {"fork", check_fork},           {"signals", check_signals}, {"exit", check_exit}};
  for (int i = 1; i < argc; ++i)
    checks.at(argv[i])();
}
