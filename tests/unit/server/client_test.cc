// dht::Client over TCP, against servers in this process.
#include <algorithm>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include <asio/co_spawn.hpp>
#include <asio/read_until.hpp>
#include <asio/use_awaitable.hpp>
#include <asio/use_future.hpp>
#include <doctest/doctest.h>
#include <gnutls/gnutls.h>

#include <dht/asio.h>
#include <dht/client.h>
#include <dht/gnutls.h>
#include <dht/lock.h>
#include <dht/node.h>
#include <dht/table_decorator.h>
#include <dht/typed_table.h>

#include "../../temp_directory.h"
#include "../client/sorted_set_checks.h"
#include "access/token.h"
#include "client/client_connection.h"
#include "support/embedded.h"
#include "support/shared_parts.h"

namespace dhtd::testing::tcp_clients {
namespace {

using namespace std::chrono_literals;
using dht::Errc;

struct RunningServer : dht::Server {
  explicit RunningServer(dht::ServerOptions options = small_server()) : Server(std::move(options)) {
    start();
    wait_until_ready();
  }
  std::string where() const { return to_string(address()); }
};

dht::ServerOptions joining(const RunningServer& member) {
  dht::ServerOptions options = small_server();
  options.join = member.where();
  return options;
}

/// Returns the code and the text of the exception that a get throws.
dht::Status failure_of(dht::ClientOptions options, std::chrono::milliseconds deadline = 1min) {
  dht::Client client{std::move(options)};
  try {
    client.get("key", {.deadline = deadline});
  } catch (const std::system_error& error) {
    return {error.code(), error.what()};
  }
  return {};
}

void check_failure(const dht::Status& failure, Errc code, const char* cause) {
  CHECK(failure.code == code);
  CHECK_MESSAGE(failure.message.find(cause) != std::string::npos, failure.message);
}

TEST_CASE("threads that share a client and a node lose no transfer") {
  RunningServer server;
  dht::Client client{{.servers = server.where()}};
  const auto transfer_often = [](dht::Table& table) {
    const dht::TypedTable<int> money{table};
    const auto transfer = [&money](dht::Transaction& t) {
      money.put(t, "a", money.get(t, "a").value_or(0) - 1);
      money.put(t, "b", money.get(t, "b").value_or(0) + 1);
    };
    for (int i = 0; i < 50; ++i)
      dht::transact(table, transfer, {.deadline = 1min});
  };
  std::vector<std::future<void>> threads;
  for (dht::Table* const table : std::initializer_list<dht::Table*>{&client, &client, &server.table(), &server.table()})
    threads.push_back(std::async(std::launch::async, transfer_often, std::ref(*table)));
  for (std::future<void>& thread : threads)
    thread.get();
  CHECK(dht::TypedTable<int>(client).multi_get({"a", "b"}) == std::vector<std::optional<int>>{-200, 200});
}

std::string saved(const std::filesystem::path& path, const std::string& text) {
  std::ofstream(path) << text;
  std::filesystem::permissions(path, std::filesystem::perms::owner_read | std::filesystem::perms::owner_write);
  return path;
}

asio::awaitable<std::int64_t> count_twice(dht::Table& table) {
  co_await dht::async_increment(table, "counter", 1, asio::use_awaitable);
  co_return co_await dht::async_increment(table, "counter", 1, asio::use_awaitable);
}

TEST_CASE("a client has blocking calls, handlers and futures, and keeps the server's limits") {
  RunningServer server;
  dht::Client client{{.servers = server.where()}};
  const std::string largest(dht::kDefaultMaxValueBytes, 'v');
  std::error_code error;
  for (const std::size_t size : {largest.size() + 1, 12 * largest.size()}) {
    auto beside = dht::async_put(client, "small", "1", asio::use_future);
    client.put("large", std::string(size, 'v'), error);
    CHECK(error == Errc::too_large);
    CHECK(beside.get().version != 0);
  }
  client.put("large", largest, {.ttl = 1h});
  CHECK(client.put("large", largest, {.precondition = dht::Precondition::equals(largest)}).existed);
  CHECK(server.table().get("large").value_or(dht::Entry{}).value == largest);

  std::promise<std::error_code> in_handler;
  client.get("small", [&](std::error_code nested, const std::optional<dht::Entry>&) {
    client.get("small", nested);
    in_handler.set_value(nested);
  });
  CHECK(in_handler.get_future().get() == Errc::would_deadlock);
  CHECK(fetch(server, "GET /metrics").find(R"(protocol="client",operation="put",result="ok"} 3)") != std::string::npos);
  CHECK(fetch(server, "GET /dht/client").starts_with("HTTP/1.1 426"));
}

TEST_CASE("a client's transaction takes any keys, and with protocol 7 more than 1024 of one partition") {
  dht::ServerOptions options = small_server();
  std::string prefix = "key";
  SUBCASE("several partitions, protocol 6") { options.keep_protocol = true; }
  SUBCASE("one partition, protocol 7") { prefix = "{key}"; }
  SUBCASE("one partition, protocol 6") {
    prefix = "{key}";
    options.keep_protocol = true;
  }
  const bool is_spread = prefix == "key";
  const bool fits = is_spread || !options.keep_protocol;
  const RunningServer server(options);
  dht::Client client{{.servers = server.where()}};

  const std::string value(is_spread ? 6000 : 10, 'v');
  std::vector<std::string> keys(2 * dht::kMaxTransactionSteps);
  std::vector<dht::TransactionStep> steps;
  for (std::string& key : keys) {
    key = prefix + std::to_string(steps.size());
    steps.push_back(dht::TransactionStep::put(key, value));
  }
  std::error_code error;
  client.transact(steps, {.deadline = 1min}, error);
  CHECK(error == (fits ? std::error_code() : Errc::too_large));
  client.put(keys.front(), value);
  const auto entries = client.multi_get(keys, {.deadline = 1min});
  const auto has_value = [&](const std::optional<dht::Entry>& entry) { return entry && entry->value == value; };
  CHECK(std::ranges::count_if(entries, has_value) == (fits ? std::ssize(keys) : 1));
}

TEST_CASE("a client runs on the program's loop with co_await") {
  const RunningServer server;
  asio::io_context loop;
  const dht::ClientOptions options{.servers = server.where()};
  dht::AsioScheduler scheduler{loop};
  const auto transport = dht::make_client_transport(loop, options);
  dht::Client client{options, {.scheduler = &scheduler, .transport = transport.get()}};
  std::int64_t sum = 0;
  asio::co_spawn(loop, count_twice(client), [&](const std::exception_ptr&, std::int64_t result) {
    sum = result;
    loop.stop();
  });
  loop.run();
  CHECK(sum == 2);
}

TEST_CASE("more waiting reads than a connection may have requests block nothing, and end with the client") {
  constexpr std::size_t kValueBytes = 30'000;  // together more than a server sends at one moment
  const RunningServer server;
  std::atomic<int> changed = 0;
  std::atomic<int> stopped = 0;
  {
    dht::Client client{{.servers = server.where()}};
    for (int i = 0; i < 1200; ++i) {
      client.wait_for_change(i % 2 == 0 ? "even" : "odd", 0, 1h, [&](std::error_code end, const auto& entry) {
        if (entry && entry->value.size() == kValueBytes) ++changed;
        if (end == Errc::stopped) ++stopped;
      });
    }
    CHECK_FALSE(client.wait_for_change("polled", 0, 10ms));
    client.put("even", std::string(kValueBytes, 'v'), {.deadline = 1min});
    CHECK(comes_true([&] { return changed == 600; }));
  }
  CHECK(stopped == 600);
}

TEST_CASE("no write of many threads is refused, lost or repeated while servers join and stop") {
  auto first = std::make_unique<RunningServer>();
  dht::Client client{{.servers = first->where()}};
  client.wait_until_ready();
  std::atomic<bool> is_done = false;
  std::atomic<std::int64_t> acknowledged = 0;
  std::atomic<int> failed = 0;
  std::atomic<int> unknown = 0;  // a write may begin at the very moment of the leave
  std::vector<std::thread> threads;
  threads.reserve(4);
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&] {
      for (int i = 0; !is_done; ++i) {
        std::error_code error;
        client.increment("counter" + std::to_string(i % 20), 1, {.deadline = 1min}, error);
        if (!error) ++acknowledged;
        if (error) ++(error == Errc::outcome_unknown ? unknown : failed);
      }
    });
  }
  const RunningServer second{joining(*first)};
  CHECK(comes_true([&] { return second.status().healthy == 16 && !second.status().serving.empty(); }));
  first.reset();
  CHECK(comes_true([&, before = acknowledged.load()] { return acknowledged > before + 100; }));
  is_done = true;
  for (std::thread& thread : threads)
    thread.join();
  std::int64_t sum = 0;
  for (const auto& [key, entry] : client.entries())
    sum += std::stoll(entry.value);
  CHECK(failed == 0);
  CHECK(unknown <= 4);
  CHECK(sum >= acknowledged);
  CHECK(sum <= acknowledged + unknown);
}

TEST_CASE("a server that closes an idle connection for a new client says goodbye first") {
  dht::ServerOptions options = small_server();
  options.threads = 1;
  options.max_connections = 1;
  const RunningServer server{options};
  std::promise<std::string> last_words;
  std::once_flag first_line;
  dht::Client idle{{.servers = server.where(), .log = [&](dht::LogLevel, std::string_view line) {
                      std::call_once(first_line, [&] { last_words.set_value(std::string(line)); });
                    }}};
  idle.wait_until_ready();
  dht::Client{{.servers = server.where()}}.wait_until_ready();
  CHECK(last_words.get_future().get().ends_with("is stopping, or needs the connection for another client"));
  CHECK(idle.increment("counter", 1, {.deadline = 1min}) == 1);
}

TEST_CASE("a server whose connections are all busy is overloaded, and not unreachable") {
  dht::ServerOptions options = small_server();
  options.threads = 1;
  options.max_connections = 1;
  const RunningServer server{options};
  dht::Client busy{{.servers = server.where()}};
  const dht::Subscription keeps_busy{busy, {.channels = {"channel"}}};
  busy.get("key", {.deadline = 1min});  // the subscription's waiting read has arrived before this one
  dht::Status failure;
  comes_true([&] {
    failure = failure_of({.servers = server.where()}, 200ms);
    return failure.message.find("too many connections") != std::string::npos;
  });
  check_failure(failure, Errc::overloaded, "--max-connections");
}

TEST_CASE("a client uses the last known address while the name server is silent") {
  const RunningServer server;
  std::promise<void> test_end;
  const auto look_up = [calls = std::make_shared<std::atomic<int>>(),
                        ended = test_end.get_future().share()](const std::string& /*host*/) {
    if (++*calls > 1) ended.wait();
    return dht::net::NameResolver::Answer{.addresses = {asio::ip::make_address("127.0.0.1")}};
  };
  asio::io_context loop;
  const std::shared_ptr<dht::client::ConnectionContext> context(
      new dht::client::ConnectionContext{{}, {}, 1024, {}, dht::net::NameResolver(look_up)});
  const dht::Peer peer{{"localhost", server.address().port}};
  for (const dht::ConnectionId id : {1U, 2U}) {
    std::make_shared<dht::client::ClientConnection>(context, loop, peer, id, 0)->start();
    const std::string connected = R"(dhtd_connections{protocol="client"} )" + std::to_string(id);
    CHECK(comes_true([&] {
      loop.poll();
      return fetch(server, "GET /metrics").find(connected) != std::string::npos;
    }));
  }
  context->resolver.stop();
  test_end.set_value();
}

TEST_CASE("a client may outlive its io_context") {
  const RunningServer server;
  const dht::ClientOptions options{.servers = server.where()};
  auto loop = std::make_unique<asio::io_context>();
  dht::AsioScheduler scheduler{*loop};
  const auto transport = dht::make_client_transport(*loop, options);
  dht::Client client{options, {.scheduler = &scheduler, .transport = transport.get()}};
  bool is_ready = false;
  client.when_ready(1min, {}, [&](std::error_code error) { is_ready = !error; });
  while (!is_ready)
    loop->run_one();
  bool has_ended = false;
  asio::co_spawn(*loop, count_twice(client), [&](const std::exception_ptr&, std::int64_t) { has_ended = true; });
  loop->poll_one();
  loop.reset();
  CHECK_THROWS_AS(client.get("key", {.deadline = 0ms}), std::system_error);
  CHECK_FALSE(has_ended);
}

TEST_CASE("a client names its server in TLS, and accepts TLS 1.2") {
  const dht::TlsCredentials credentials = dht::make_development_certificate({"db.example"});
  const auto tls = dht::make_client_tls_context(credentials.authorities);
  CHECK(tls->connect({"127.0.0.1"})->output().find("127.0.0.1") == std::string::npos);
  const auto client = tls->connect({"db.example."});
  CHECK(client->output().find("db.example") != std::string::npos);

  const auto datum = [](std::string& text) {
    return gnutls_datum_t{reinterpret_cast<unsigned char*>(text.data()), static_cast<unsigned>(text.size())};
  };
  dht::TlsCredentials texts = credentials;
  const gnutls_datum_t certificate = datum(texts.certificate);
  const gnutls_datum_t key = datum(texts.key);
  gnutls_certificate_credentials_t own = nullptr;
  gnutls_session_t proxy = nullptr;
  gnutls_certificate_allocate_credentials(&own);
  gnutls_certificate_set_x509_key_mem(own, &certificate, &key, GNUTLS_X509_FMT_PEM);
  gnutls_init(&proxy, GNUTLS_SERVER | GNUTLS_NONBLOCK);
  gnutls_priority_set_direct(proxy, "NORMAL:-VERS-ALL:+VERS-TLS1.2", nullptr);
  gnutls_credentials_set(proxy, GNUTLS_CRD_CERTIFICATE, own);
  gnutls_handshake_set_timeout(proxy, 0);
  gnutls_transport_set_ptr(proxy, client.get());
  gnutls_transport_set_push_function(proxy, [](void* to, const void* bytes, std::size_t size) {
    std::string plaintext;
    static_cast<dht::TlsSession*>(to)->decrypt({static_cast<const char*>(bytes), size}, plaintext);
    return static_cast<ssize_t>(size);
  });
  gnutls_transport_set_pull_function(proxy, [](void* from, void* bytes, std::size_t most) {
    std::string& output = static_cast<dht::TlsSession*>(from)->output();
    const std::size_t size = output.copy(static_cast<char*>(bytes), most);
    output.erase(0, size);
    return static_cast<ssize_t>(size);
  });
  CHECK(gnutls_handshake(proxy) == 0);
  CHECK(client->state() == dht::TlsSession::State::open);
  gnutls_deinit(proxy);
  gnutls_certificate_free_credentials(own);
}

TEST_CASE("tokens and certificates apply to a client, and each refusal names its cause") {
  const dht::testing::TempDirectory directory;
  const std::filesystem::path& folder = directory.path();
  const dht::TlsCredentials credentials = dht::make_development_certificate({"127.0.0.1"});
  dht::ServerOptions options = small_server();
  options.tokens_file = saved(folder / "tokens", "shop write shop/ " + access::sha256_of("secret") +
                                                     "\nreader read * " + access::sha256_of("reader") +
                                                     "\nobserver observe * " + access::sha256_of("observer") + "\n");
  options.tls_certificate_file = saved(folder / "cert", credentials.certificate);
  options.tls_key_file = saved(folder / "key", credentials.key);
  options.tls_authority_file = saved(folder / "ca", credentials.authorities);
  options.tls = dht::TlsMode::required;
  const RunningServer server{options};
  const auto tls = dht::make_client_tls_context(credentials.authorities);
  const std::string where = server.where();

  dht::Client client{{.servers = where, .token = "secret\n", .tls = tls}};
  const std::string value(300'000, 'v');
  client.put("shop/cart", value);
  CHECK(client.get("shop/cart").value_or(dht::Entry{}).value == value);
  CHECK_THROWS_WITH(client.get("bank/gold"), doctest::Contains("role or prefix"));
  for (const char* token : {"reader", "observer"}) {
    dht::Client reader{{.servers = where, .token = token, .tls = tls}};
    CHECK(reader.get("shop/cart"));
    CHECK_THROWS_WITH(reader.erase("shop/cart"), doctest::Contains("role or prefix"));
  }

  const auto stranger = dht::make_client_tls_context(dht::make_development_certificate({"127.0.0.1"}).authorities);
  check_failure(failure_of({.servers = where, .token = "wrong", .tls = tls}), Errc::access_denied,
                "not know the token");
  check_failure(failure_of({.servers = where, .tls = tls}), Errc::access_denied, "requires a token");
  check_failure(failure_of({.servers = where, .token = "secret"}), Errc::access_denied, "requires TLS");
  check_failure(failure_of({.servers = where, .token = "secret", .tls = stranger}), Errc::access_denied, "certificate");
  check_failure(failure_of({.servers = RunningServer().where(), .tls = tls}), Errc::access_denied, "not speak TLS");
}

TEST_CASE("another program, a silent port, no server and a wrong list each name their cause") {
  asio::io_context loop;
  asio::ip::tcp::acceptor acceptor(loop, {asio::ip::make_address("127.0.0.1"), 0});
  const std::string where = "127.0.0.1:" + std::to_string(acceptor.local_endpoint().port());
  SUBCASE("another program") {
    std::vector<asio::ip::tcp::socket> sockets;
    std::function<void()> greet_next = [&] {
      acceptor.async_accept([&](std::error_code, asio::ip::tcp::socket socket) {
        asio::write(sockets.emplace_back(std::move(socket)), asio::buffer(std::string("SSH-2.0-OpenSSH\r\n")));
        greet_next();
      });
    };
    greet_next();
    std::thread other_program([&] { loop.run(); });
    check_failure(failure_of({.servers = where}), Errc::incompatible,
                  "is no dht server: it answered \"SSH-2.0-OpenSSH\"");
    loop.stop();
    other_program.join();
  }
  SUBCASE("silence") { check_failure(failure_of({.servers = where}, 100ms), Errc::unreachable, " answer"); }
  SUBCASE("no server") {
    // A socket that is bound, but does not listen, keeps other tests off the port.
    const asio::ip::tcp::socket bound(loop, {asio::ip::make_address("127.0.0.1"), 0});
    dht::Client client{{.servers = "127.0.0.1:" + std::to_string(bound.local_endpoint().port())}};
    CHECK(comes_true([&] {
      std::error_code error;
      client.get("key", {.deadline = 50ms}, error);
      return error == Errc::unreachable && client.explain(error).ends_with("Connection refused");
    }));
    CHECK_THROWS_AS(client.wait_until_ready(10ms), std::system_error);
  }
  SUBCASE("wrong list") {
    CHECK_THROWS_WITH(dht::Client({.servers = "db1"}), doctest::Contains("\"db1\" in ClientOptions::servers"));
    CHECK_THROWS_AS(dht::Client({.servers = ""}), std::invalid_argument);
  }
}

TEST_CASE("a client without TLS refuses a server with https://") {
  asio::io_context loop;
  const auto plaintext = dht::make_client_transport(loop, {});
  for (const char* servers : {"https://127.0.0.1:1", "HTTPS://127.0.0.1:1/", "127.0.0.1:2, https://a:127.0.0.1:1"}) {
    CAPTURE(servers);
    const dht::ClientOptions options{.servers = servers, .token = "token"};
    const doctest::Contains advice("nothing was sent. Set ClientOptions::tls");
    CHECK_THROWS_WITH_AS(dht::Client{options}, advice, std::invalid_argument);
    CHECK_THROWS_WITH_AS(dht::make_client_transport(loop, options), advice, std::invalid_argument);
    CHECK_THROWS_WITH_AS(dht::Client(options, {.transport = plaintext.get()}), advice, std::invalid_argument);
  }
  for (const char* servers : {"rediss://127.0.0.1:1", "a:https://127.0.0.1:1"})
    CHECK_THROWS_AS(dht::Client({.servers = servers}), std::invalid_argument);
  CHECK_NOTHROW(dht::Client({.servers = "http://127.0.0.1:1"}));

  const auto tls = dht::make_client_tls_context(dht::make_development_certificate({"127.0.0.1"}).authorities);
  CHECK_NOTHROW(dht::Client({.servers = "https://127.0.0.1:1", .tls = tls}));
  const auto encrypted = dht::make_client_transport(loop, {.tls = tls});
  CHECK_NOTHROW(dht::Client({.servers = "https://127.0.0.1:1"}, {.transport = encrypted.get()}));
}

TEST_CASE("a node without TLS refuses an address with https://") {
  const doctest::Contains advice("Set NodeOptions::security.tls");
  for (const dht::NodeOptions& options : {dht::NodeOptions{.listen = "HTTPS://127.0.0.1:0"},
                                          {.listen = "127.0.0.1:0", .advertise = "https://127.0.0.1:1"},
                                          {.listen = "127.0.0.1:0", .join = "https://127.0.0.1:1"}})
    CHECK_THROWS_WITH_AS(dht::Node{options}, advice, std::invalid_argument);

  const dht::Node member{{.listen = "127.0.0.1:0", .partitions = 16}};
  dht::Node node{{.listen = "127.0.0.1:0", .partitions = 16}};
  CHECK_THROWS_WITH_AS(node.join("https://" + to_string(member.address())), advice, std::system_error);
  CHECK(member.peers().size() == 1);
}

TEST_CASE("a server without TLS joins no address with https://, and warns if it advertises one") {
  std::atomic<int> warnings = 0;
  dht::ServerOptions options = small_server();
  options.log = [&](dht::LogLevel level, std::string_view line) {
    if (level == dht::LogLevel::warning && line.find("--tls decides") != std::string_view::npos) ++warnings;
  };
  SUBCASE("in a request to join") {
    const RunningServer member;
    const RunningServer server{options};
    CHECK(fetch(server, "POST /dht/join", "https://" + member.where()).starts_with("HTTP/1.1 400"));
  }
  SUBCASE("in its options") {
    options.advertise = "https://127.0.0.1:1";
    const RunningServer server{options};
    CHECK(warnings == 1);
  }
}

TEST_CASE("a lock is renewed in real time on a server's table, on a client, and on a table without timers") {
  RunningServer server;
  dht::Client client{{.servers = server.where()}};
  struct WithoutTimers final : dht::TableDecorator {
    using TableDecorator::TableDecorator;
    dht::Scheduler* do_time_source() override { return nullptr; }
  } wrapper(client);
  for (dht::Table* const table :
       {&server.table(), static_cast<dht::Table*>(&client), static_cast<dht::Table*>(&wrapper)}) {
    std::promise<void> lost;
    const dht::Lock lock{*table, "lock", {.ttl = 5s, .on_lost = [&] { lost.set_value(); }}};
    CHECK(table->wait_for_change("lock", lock.token(), 1min).entry);
    table->erase("lock");
    CHECK((lost.get_future().wait_for(1min) == std::future_status::ready));
  }
}

TEST_CASE("the table of a limited token has the inner table's clock, but hides the causes of errors") {
  dht::Server server{small_server()};
  SharedParts shared(server.table());
  access::Account account(server.table(), shared.audit, test_token("shop", access::Role::write, "shop/"));
  CHECK(account.table().time_source() == server.table().time_source());
  REQUIRE_FALSE(server.table().explain(dht::Errc::stopped).empty());
  CHECK(account.table().explain(dht::Errc::stopped).empty());
}

TEST_CASE("waiting for a server that finds no cluster tells what it waits for") {
  dht::ServerOptions options = small_server();
  options.join = "nobody.invalid:9876";
  dht::Server server{options};
  CHECK_THROWS_WITH(server.wait_until_ready(), doctest::Contains("is not started"));
  server.start();
  CHECK_THROWS_WITH(server.wait_until_ready(50ms), doctest::Contains("is not ready after 50 ms"));
  CHECK_THROWS_WITH(server.table().get("key"), doctest::Contains("wait_until_ready"));
  dht::Status failure;
  comes_true([&] {
    failure = failure_of({.servers = to_string(server.address())}, 200ms);
    return failure.code != Errc::unreachable;
  });
  check_failure(failure, Errc::no_cluster, "looking for its cluster");
}

TEST_CASE("a Client, the program and Redis clients share a sorted set") {
  RunningServer server;
  dht::Client client{{.servers = server.where()}};
  dht::testing::check_sorted_set({client, "of a client"});
  dht::testing::check_sorted_set({server.table(), "of the program"});
  const dht::SortedSet ranks{client, "ranks"};
  ranks.add("a", 1.5);
  CHECK(talk_to(server.address(), "*1\r\n$4\r\nPING\r\nZINCRBY ranks 1 a\r\nQUIT\r\n") ==
        "+PONG\r\n$3\r\n2.5\r\n+OK\r\n");
  CHECK(ranks.score("a") == 2.5);
}

}  // namespace
}  // namespace dhtd::testing::tcp_clients
