// The code of the C++ pages in libdht/doc that no other example has: one function for each section.
#include <atomic>
#include <chrono>
#include <cstdint>
#include <exception>
#include <filesystem>
#include <future>
#include <iostream>
#include <map>
#include <memory>
#include <optional>
#include <ranges>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include <asio/co_spawn.hpp>
#include <asio/io_context.hpp>
#include <asio/use_future.hpp>

#include <dht/async.h>
#include <dht/client.h>
#include <dht/collections.h>
#include <dht/gnutls.h>
#include <dht/lock.h>
#include <dht/mirror.h>
#include <dht/node.h>
#include <dht/prefixed_table.h>
#include <dht/rocksdb.h>
#include <dht/server.h>
#include <dht/subscription.h>
#include <dht/transact.h>
#include <dht/typed_mirror.h>
#include <dht/typed_table.h>
#include <dht/watch.h>

struct Point {
  int x = 0;
  int y = 0;
};

template <>
struct dht::Codec<Point> {
  static std::string encode(const Point& point) { return std::to_string(point.x) + " " + std::to_string(point.y); }
  static std::optional<Point> decode(std::string_view bytes) {
    Point point;
    std::istringstream text{std::string(bytes)};
    return text >> point.x >> point.y && text.eof() ? std::optional(point) : std::nullopt;
  }
};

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
  table.put("order:7", "paid", {.deadline = 3s}, error);
  if (error == dht::Errc::outcome_unknown) {
    std::cerr << "perhaps written\n";
  } else if (error) {
    std::cerr << "not written: " << error.message() << '\n';
  }

  check(!error, "the put succeeds");
}

void update(dht::Table& table) {
  table.put("word", "a");

  table.update("word", [](const std::optional<dht::Entry>& old) { return (old ? std::string(old->value) : "") + "b"; });
  check(has_value(table, "word", "ab"), "the update is applied");

  std::error_code error;
  table.erase("word", {.precondition = dht::Precondition::equals("abc")}, error);
  check(error == dht::Errc::precondition_failed, "an erase with a false precondition fails");
}

void typed_values(dht::Table& table) {
  const dht::TypedTable<int> retries{table, "retries:"};
  retries.put("job7", 0);  // the key is "retries:job7"
  retries.update("job7", [](std::optional<int> old) { return old.value_or(0) + 1; });
  const std::optional<int> count = retries.get("job7");

  const dht::TypedTable<Point> points{table, "point:"};
  points.put("home", {.x = 3, .y = -4});
  check(count == 1 && points.get("home").value_or(Point{}).y == -4, "both views give their values back");
}

void share_by_prefix(dht::Table& table) {
  dht::PrefixedTable anna{table, "anna/"};
  anna.put("cart", "bread");  // the key in `table` is "anna/cart"

  check(has_value(table, "anna/cart", "bread"), "the table has the whole key");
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
  std::error_code error;
  table.increment("seats", -1, {.min = 0}, error);
  check(error == dht::Errc::precondition_failed && !table.get("seats"), "a sum below its bound changes nothing");
}

void write_report(dht::Version token) { check(token != 0, "the holder has the lock"); }

void lock(dht::Table& table) {
  {
    const dht::Lock lock{table, "lock:report"};  // waits for the lock
    write_report(lock.token());
  }  // releases it

  std::atomic<bool> must_stop = false;
  const auto lock = dht::Lock::try_acquire(table, "lock:import", {.ttl = 30s, .on_lost = [&] { must_stop = true; }});
  if (!lock) std::cout << "another program imports\n";

  check(!table.get("lock:report") && lock && lock->is_held(), "the first lock is released, and the second is held");
}

void transact_by_function(dht::Table& table) {
  table.put("stock:tea", "2");

  const dht::TypedTable<int> stock{table, "stock:"};
  const bool is_sold = dht::transact(table, [&](dht::Transaction& t) {
    const int left = stock.get(t, "tea").value_or(0);
    if (left == 0) return false;
    stock.put(t, "tea", left - 1);
    t.put("order:41", "tea", 24h);  // with a TTL
    t.add("sales", 1);
    return true;
  });

  check(is_sold && stock.get("tea") == 1 && has_value(table, "sales", "1"), "all writes are applied");
}

void transact_with_views(dht::Table& table) {
  const dht::Lock lock{table, "lock:report"};
  const dht::Set unreported{table, "unreported"};
  const dht::PrefixedTable anna{table, "anna/"};
  unreported.add("anna");
  dht::transact(table, [&](dht::Transaction& t) {
    t.apply(lock.guard());
    if (unreported.in(t).erase("anna")) anna.in(t).put("report", "done");
  });

  check(has_value(table, "anna/report", "done") && !unreported.contains("anna"), "the holder has written");
}

asio::awaitable<bool> take_one(dht::Table& table, std::string item) {
  const dht::TypedTable<int> stock{table, "stock:"};
  co_return co_await dht::async_transact(table, [&](dht::Transaction& t) -> asio::awaitable<bool> {
    const int left = (co_await dht::async_get(stock.in(t), item, asio::use_awaitable)).value_or(0);
    if (left > 0) stock.put(t, item, left - 1);
    co_return left > 0;
  });
}

void transact_in_coroutine(dht::Table& table) {
  table.put("stock:milk", "1");
  asio::io_context loop;
  std::future<bool> first = asio::co_spawn(loop, take_one(table, "milk"), asio::use_future);
  std::future<bool> second = asio::co_spawn(loop, take_one(table, "milk"), asio::use_future);
  loop.run();
  check(first.get() != second.get(), "one of two coroutines gets the last item");
}

void transact_by_steps(dht::Table& table) {
  table.put("stock:book", "1");

  using Step = dht::TransactionStep;
  const std::optional<dht::TransactionResult> result = table.try_transact({
      Step::check("shop:closed", dht::Precondition::absent()),
      Step::add("stock:book", -1, {.min = 0}),
      Step::put("reserved:42", "book", 1h),
  });
  if (!result) std::cout << "closed or sold out, so nothing has changed\n";

  check(result && has_value(table, "stock:book", "0"), "all steps are applied");

  std::vector<Step> steps;
  for (int item = 1; item <= 3; ++item)
    steps.push_back(Step::put("stock:" + std::to_string(item), "10"));
  table.transact(steps);

  check(has_value(table, "stock:1", "10") && has_value(table, "stock:3", "10"), "the steps have kept their keys");
}

void list(dht::Table& table) {
  table.put("user:1", "anna");
  table.put("user:2", "berta");

  for (const auto& [key, entry] : table.entries("user:"))
    std::cout << key << " = " << entry.value << '\n';

  std::vector<std::string> keys;
  for (const std::string& key : table.entries("user:") | std::views::keys)
    keys.push_back(key);
  check(keys.size() == 2, "a view has the keys");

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

void mirror(dht::Table& table) {
  dht::Mirror config{table, "config/"};  // blocks until it has all entries
  config.on_change([](const dht::WatchEvent& event) { std::cout << event.key + " has changed\n"; });

  table.put("config/workers", "8");
  config.sync();  // waits for all writes that were acknowledged so far
  const std::optional<dht::Entry> workers = config.get("config/workers");

  check(workers && workers->value.view() == "8", "after sync the mirror has the write");

  const dht::TypedMirror<int> numbers{table, "config/"};
  const int threads = numbers.get("workers").value_or(1);  // the key is "config/workers"
  check(threads == 8, "a typed mirror decodes the value");
}

void catch_up(dht::Table& table, std::map<std::string, std::string>& jobs, std::string& token) {
  using Kind = dht::WatchEvent::Kind;
  dht::Watch watch{table, {.prefix = "jobs/", .from = token}};  // without a token it lists the entries
  for (bool is_synced = false; !is_synced;) {
    const dht::WatchEvent event = watch.next();
    if (event.kind == Kind::reset) jobs.clear();
    if (event.kind == Kind::put) jobs[event.key] = event.entry.value;
    if (event.kind == Kind::erase) jobs.erase(event.key);
    if (event.key.empty()) token = event.token;  // a reset has no token, and so drops the old one
    is_synced = event.kind == Kind::synced;      // a server would go on
  }
}

void watch(dht::Table& table) {
  std::map<std::string, std::string> jobs;
  std::string token;
  table.put("jobs/1", "print");
  catch_up(table, jobs, token);
  table.erase("jobs/1");
  table.put("jobs/2", "mail");
  catch_up(table, jobs, token);
  check(jobs == std::map<std::string, std::string>{{"jobs/2", "mail"}}, "a resumed watch gets what it has missed");
}

void join_and_leave() {
  dht::Node seed{{.listen = "localhost:0", .partitions = 16}};
  const std::string seeds = to_string(seed.address());
  {
    dht::Node node{{.listen = "localhost:0", .join = seeds}};
    node.wait_until_ready();

    node.put("key", "value");
  }
  check(seed.peers().size() == 1 && has_value(seed, "key", "value"), "the node has left, and its entry stays");
}

void discover_seeds() {
  dht::Node seed{{.listen = "localhost:0"}};
  const std::map<std::string, std::vector<dht::Address>> registry{{"workers", {seed.address()}}};

  const auto look_up = [&](const dht::Address& name) { return registry.at(name.host); };
  dht::Node node{{.listen = "localhost:0", .join = "workers:1", .expect = 3, .discover_seeds = look_up}};

  node.wait_until_ready();
  check(node.peers().size() == 2, "a node joins the discovered seed");
}

void use_fixed_list() {
  const dht::Address first{"localhost", 1};
  const dht::Address second{"localhost", 2};

  const std::vector<dht::NodeRecord> nodes{{dht::NodeId{1}, "a", first}, {dht::NodeId{2}, "b", second}};
  const auto membership = dht::make_static_membership(dht::ClusterId{7}, {.partitions = 64}, nodes);
  dht::Node node{{.id = dht::NodeId{1}, .listen = "localhost:0"}, {.membership = membership.get()}};

  node.wait_until_ready();
  check(node.status().serving.size() == 32, "a static node serves its share without its peer");

  const auto raised = dht::make_static_membership_with_protocol(dht::ClusterId{7}, {.partitions = 64}, nodes,
                                                                dht::kTransactionsProtocol);
  check(raised->map()->least_protocol == dht::kTransactionsProtocol, "a static list has the version that it is given");
}

void ask_placement(dht::Node& node) {
  dht::Placement& placement = node.placement();
  if (const std::optional<dht::Ownership> owned = placement.owns_key("tenant:7")) {
    std::cout << "mine, in term " << owned->term << '\n';
  } else if (const std::optional<dht::NodeRecord> primary = placement.primary_of("tenant:7")) {
    std::cout << "ask " << primary->name << '\n';
  }

  const dht::Observation observation = placement.observe([](const dht::PlacementChange& change) {
    for (const dht::NodeRecord& member : change.members_down)
      std::cout << member.name << " is down\n";
    for (const dht::NodeRecord& member : change.members_up)
      std::cout << member.name << " is up\n";
    std::cout << change.lost.size() << " partitions lost, " << change.gained.size() << " gained\n";
  });

  check(placement.primary_of("tenant:7").value_or(dht::NodeRecord{}).id == node.id(), "a lone node has every key");
}

/// Only compiled, because it needs a running cluster. `use_a_cluster` runs the same calls.
[[maybe_unused]] void use_the_quickstart() {
  dht::Client client{{.servers = "localhost:9876"}};  // from <dht/client.h>
  client.put("key", "value");
  std::cout << client.get("key")->value << '\n';
}

void use_a_cluster() {
  dht::Server server{{.port = 0}};
  server.start();
  const std::string servers = to_string(server.address());
  const std::string token;
  const std::string authority = dht::make_development_certificate({"localhost"}).authorities;
  {
    dht::Client client{{.servers = servers, .token = token}};
    client.put("key", "value");
    std::cout << client.get("key")->value << '\n';
  }
  {
    dht::Client client{{.servers = servers, .token = token, .tls = dht::make_client_tls_context(authority)}};

    std::error_code error;
    client.get("key", error);
    if (error) std::cerr << error.message() << ": " << client.explain(error) << '\n';

    check(error == dht::Errc::access_denied, "a server without a certificate is refused");
  }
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

void hashes_and_sets(dht::Table& table) {
  const dht::Hash user{table, "user:7"};
  user.put("name", "Anna");
  const std::int64_t visits = user.increment("visits");
  const std::optional<std::string> name = user.get("name");

  const dht::Set tags{table, "tags:7"};
  tags.add("new");

  const dht::Edit rename{dht::Edit::Kind::put_fields, {"first", "Anna", "last", "Berg"}};
  table.transact({rename.on("user:8"), dht::TransactionStep::add("changes", 1)});

  check(visits == 1 && name == "Anna" && tags.contains("new"), "a hash and a set have their elements");
  check(dht::Hash(table, "user:8").fields().size() == 2, "an edit puts several fields");

  const dht::SortedSet ranking{table, "ranking"};
  ranking.add("anna", 12);
  const double points = ranking.increment("bert", 20.5);
  const std::vector<dht::ScoredMember> best = ranking.highest(10);
  const std::optional<std::size_t> place = ranking.reverse_rank("anna");  // 0 is the best
  ranking.erase_between(0, 15);

  check(best.at(0) == dht::ScoredMember{"bert", points} && place == 1 && ranking.size() == 1, "scores give an order");

  const dht::SortedSet names{table, "names"};
  for (const char* const each : {"anna", "anton", "bert"})
    names.add(each, 0);
  const auto suggestions = names.range_by_name(dht::NameBounds::with_prefix("an"), {.limit = 10});
  check(suggestions.size() == 2, "a range of names has those with the prefix");

  for (const auto& [field, value] : user.scan())
    std::cout << field << " = " << value << '\n';
}

void publish_and_subscribe(dht::Table& table) {
  dht::Subscription news{table, {.channels = {"news"}, .patterns = {"log.*"}}};
  const std::uint64_t receivers = table.publish("news", "hello");
  const dht::ChannelMessage message = news.next();
  std::cout << message.channel << ": " << message.payload << '\n';

  check(receivers == 1 && message.payload == "hello", "a subscriber gets the message");
  check(!news.next(1ms), "no other message comes");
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
  for (const auto section : {put_get_erase, handle_errors, update, typed_values, share_by_prefix, expire, count, lock,
                             transact_by_function, transact_with_views, transact_in_coroutine, transact_by_steps, list,
                             wait_for_change, mirror, watch, hashes_and_sets, publish_and_subscribe}) {
    section(node);
  }
  ask_placement(node);
  discover_seeds();
  use_fixed_list();
  use_a_cluster();
  join_and_leave();
  secure();
  log_and_measure();
  serve_from_disk();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
