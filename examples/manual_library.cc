// The code of libdht/doc/library.md and server.md that no other example has: one function for each section.
#include <chrono>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <iostream>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include <dht/gnutls.h>
#include <dht/node.h>
#include <dht/rocksdb.h>
#include <dht/server.h>
#include <dht/waitable_event.h>

namespace {

using namespace std::chrono_literals;

void check(bool holds, const char* expectation) {
  if (!holds) throw std::runtime_error(std::string("expected: ") + expectation);
}

bool has_value(dht::Table& table, std::string_view key, std::string_view value) {
  const std::optional<dht::Entry> entry = table.get(key);
  return entry && entry->value == value;
}

void put_get_erase(dht::Table& table) {
  table.put("fruit", "apple");
  if (const std::optional<dht::Entry> entry = table.get("fruit")) {
    std::cout << entry->value << " has version " << entry->version << '\n';
  }
  const auto entries = table.multi_get({"fruit", "nut"});  // one optional entry for each key
  const bool existed = table.erase("fruit").existed;

  check(entries[0] && !entries[1], "multi_get finds only the key that was put");
  check(existed && !table.get("fruit"), "erase removes the entry");
}

void handle_errors(dht::Table& table) {
  std::error_code error;
  table.put("order:7", "paid", {.deadline = 2s}, error);
  if (error == dht::Errc::outcome_unknown) {
    std::cerr << "perhaps written\n";
  } else if (error) {
    std::cerr << "not written: " << error.message() << '\n';
  }

  check(!error, "the put succeeds");
}

void append(dht::Table& table, std::string_view key, std::string_view text) {
  while (true) {
    const std::optional<dht::Entry> old = table.get(key);
    std::string value = old ? std::string(old->value) : "";
    value += text;
    if (table.compare_and_set(key, dht::version_of(old), value) != 0) return;
  }
}

void compare_and_set(dht::Table& table) {
  append(table, "word", "a");
  append(table, "word", "b");
  check(has_value(table, "word", "ab"), "both appends are applied");

  std::error_code error;
  table.erase("word", {.precondition = dht::Precondition::equals("abc")}, error);
  check(error == dht::Errc::precondition_failed, "an erase with a false precondition fails");
}

void expire(dht::Table& table) {
  table.put("session:7", "anna", {.ttl = 30min});
  table.put("session:7", "berta", {.ttl = dht::Ttl::keep()});  // new value, same expiry
  table.expire("session:7", 1h);                               // same value, new expiry

  const std::optional<dht::Entry> renewed = table.get("session:7");
  check(renewed && renewed->value == "berta" && renewed->ttl > 30min, "the entry has the new value and expiry");
  table.put("session:7", "carl");
  const std::optional<dht::Entry> replaced = table.get("session:7");
  check(replaced && !replaced->ttl, "a put without a TTL removes the expiry");
}

void count(dht::Table& table) {
  const std::int64_t visits = table.increment("visits");
  const bool is_allowed = table.increment("requests:anna", 1, {.ttl = 1min}) <= 100;

  check(visits == 1 && is_allowed, "an absent counter counts as 0");
}

void write_report(dht::Version token) { check(token != 0, "the holder has the lock"); }

void lock(dht::Table& table) {
  const dht::Version token = table.compare_and_set("lock:report", 0, "anna", 10s);
  if (token == 0) return;  // another client holds the lock
  write_report(token);
  std::error_code error;  // precondition_failed: the lock has expired meanwhile
  table.erase("lock:report", {.precondition = dht::Precondition::matches(token)}, error);

  check(!error && !table.get("lock:report"), "the lock is released");
}

void transact(dht::Table& table) {
  using Step = dht::TransactionStep;
  const std::optional<dht::TransactionResult> result = table.try_transact({
      Step::put("{anna}order:7", "book", dht::Precondition::absent()),
      Step::add("{anna}balance", -20),
  });
  if (!result) std::cout << "the order exists, so the balance is unchanged\n";

  check(result && has_value(table, "{anna}balance", "-20"), "both steps are applied");
}

void list(dht::Table& table) {
  table.put("user:1", "anna");
  table.put("user:2", "berta");

  for (const auto& [key, entry] : table.entries("user:"))
    std::cout << key << " = " << entry.value << '\n';

  std::uint64_t users = 0;
  dht::TableCursor cursor = 0;
  do {
    const dht::TablePage page = table.list(cursor, {.prefix = "user:", .only_counts = true});
    users += page.count;
    cursor = page.next;
  } while (cursor != 0);

  check(users == 2, "the listing has both users");
}

void wait_for_change(dht::Table& table) {
  const std::jthread writer{[&table] {
    std::error_code ignored;  // the check below reports a failure
    table.put("theme", "dark", ignored);
  }};

  dht::Version known = 0;  // zero: the key does not exist
  if (const dht::ChangeResult change = table.wait_for_change("theme", known, 30s)) {
    known = dht::version_of(change.entry);
    if (change.entry) std::cout << "the theme is " << change.entry->value << '\n';
  }

  check(known != 0, "the wait ends with the new entry");
}

dht::Status leave_before_exit(dht::Node& node) {
  dht::Status result;
  for (int attempt = 0; attempt < 50; ++attempt) {
    dht::WaitableEvent done;
    node.leave_for_good([&](dht::Status status) {
      result = std::move(status);
      done.signal();
    });
    done.wait();
    if (!result) break;  // a Status is true if it holds an error
    std::this_thread::sleep_for(200ms);
  }
  return result;
}

void join_and_leave() {
  dht::Node seed{{.listen = "localhost:0", .partitions = 16}};
  const std::string seeds = to_string(seed.address());

  dht::Node node{{.listen = "localhost:0", .join = seeds}};
  while (!node.is_ready())
    std::this_thread::sleep_for(50ms);

  node.put("key", "value");
  check(!leave_before_exit(node), "the node leaves");
  check(has_value(seed, "key", "value"), "the entry stays in the cluster");
}

void secure() {
  const std::string secret = "at least sixteen bytes";
  const auto [certificate, key, authority] = dht::make_development_certificate({"localhost"});

  const dht::PeerSecurity security{.secret = std::make_shared<dht::HmacSecret>(secret),
                                   .tls = dht::make_tls_context({certificate, key, authority})};
  dht::Node node{{.listen = "localhost:0", .security = security}};

  dht::Node other{{.listen = "localhost:0", .security = security}};
  other.join(to_string(node.address()));
  check(other.peers().size() == 2, "nodes with the same secret form a cluster");
}

void log_and_measure() {
  const dht::LogSink log = [](dht::LogLevel level, std::string_view line) {
    if (level >= dht::LogLevel::info) std::cerr << std::string(line) + '\n';
  };
  dht::Node node{{.listen = "localhost:0", .log = log}};

  const dht::NodeStatus status = node.status();
  std::cout << status.members.size() << " members, " << status.unserved << " unserved partitions, "
            << node.metrics().forwarded << " forwarded requests\n";

  check(status.members.size() == 1, "a new node is a cluster of one");
}

void serve_from_disk() {
  const std::string directory = "manual_library.data";
  std::filesystem::remove_all(directory);  // left from an interrupted run
  for (int run = 1; run <= 2; ++run) {
    dht::Server server{{.port = 0, .data_dir = directory}, {.open_data_dir = dht::make_rocksdb_storage}};
    server.start();
    check(server.table().increment("starts") == run, "a restarted server has its entries");
  }
  std::filesystem::remove_all(directory);
}

}  // namespace

int main() try {
  dht::Node node{{.listen = "localhost:0"}};
  for (const auto section :
       {put_get_erase, handle_errors, compare_and_set, expire, count, lock, transact, list, wait_for_change}) {
    section(node);
  }
  join_and_leave();
  secure();
  log_and_measure();
  serve_from_disk();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
