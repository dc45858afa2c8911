// Tables work in the destructors of global and thread-local objects, which run after those of the library's statics.
// This is a program of its own, because most of it runs after `main`.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <dht/client.h>
#include <dht/server.h>
#ifdef DHT_HAS_ROCKSDB
#include <dht/rocksdb.h>
#endif

#include "../../temp_directory.h"

namespace {

constexpr std::chrono::seconds kLease{10};

void require(bool holds, std::string_view what) {
  if (holds) return;
  std::cerr << "FAILED: " << what << '\n';
  std::_Exit(EXIT_FAILURE);
}

std::string ask_redis(const dht::Server& server, std::string_view command) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(server.address().port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
  std::array<char, 64> reply{};
  const bool has_reply = ::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 &&
                         ::write(socket, command.data(), command.size()) == std::ssize(command) &&
                         ::read(socket, reply.data(), reply.size() - 1) > 0;
  ::close(socket);
  return has_reply ? reply.data() : "";
}

/// `start` makes its tables in `main`, so they outlive each static that they make. A durable node must be made earlier,
/// because it must not outlive RocksDB's statics.
class Tables {
 public:
  Tables() {
#ifdef DHT_HAS_ROCKSDB
    durable_.emplace(dht::NodeOptions{.listen = "127.0.0.1:0", .partitions = 8, .lease = kLease},
                     dht::NodeParts{.storage = dht::make_rocksdb_storage({.directory = directory_.path() / "data"})});
#endif
  }
  /// No member is left to which the server could hand over.
  ~Tables() { server_->abort(); }
  Tables(const Tables&) = delete;
  Tables& operator=(const Tables&) = delete;

  void start() {
    server_.emplace(dht::ServerOptions{.host = "127.0.0.1", .port = 0, .partitions = 8, .lease = kLease});
    server_->start();
    const std::string address = to_string(server_->address());
    node_.emplace(dht::NodeOptions{.listen = "127.0.0.1:0", .partitions = 8, .lease = kLease});
    node_->join(address);
    client_.emplace(dht::ClientOptions{.servers = address});
  }

  void use() {
    // These strings take the memory that was freed, so a use of it shows without a sanitizer, too.
    std::vector<std::string> own;
    for (std::size_t size = 16; size <= 65536; size += size / 8)
      own.insert(own.end(), 8, std::string(size, '.'));
    for (int i = 0; i < 16; ++i) {
      const std::string key = std::to_string(i);
      node_->put(key, "value");
      require(node_->get(key).has_value() && client_->erase(key).existed, "an entry is absent");
      if (durable_)
        require(!durable_->get(key) && !durable_->put(key, "").existed && durable_->erase(key).existed, "on disk");
    }
    require(ask_redis(*server_, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n") == "+OK\r\n",
            "a Redis command has failed");
    const auto is_intact = [](const std::string& text) { return text.find_first_not_of('.') == std::string::npos; };
    require(std::ranges::all_of(own, is_intact), "the library has overwritten the program's memory");
  }

 private:
  dht::testing::TempDirectory directory_;
  std::optional<dht::Server> server_;
  std::optional<dht::Node> node_;
  std::optional<dht::Node> durable_;
  std::optional<dht::Client> client_;
};

class LastUser {
 public:
  explicit LastUser(Tables& tables) noexcept : tables_(&tables) {}
  ~LastUser() { tables_->use(); }
  LastUser(const LastUser&) = delete;
  LastUser& operator=(const LastUser&) = delete;

 private:
  Tables* tables_;
};

Tables tables;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)
const LastUser kAtExit(tables);

}  // namespace

int main() {
  tables.start();
  std::thread([] {
    thread_local const LastUser kAtThreadExit(tables);
    tables.use();
  }).join();
  tables.use();
}
