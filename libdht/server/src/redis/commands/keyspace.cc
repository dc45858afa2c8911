// The commands on the whole table: SCAN, KEYS, DBSIZE, RANDOMKEY, FLUSHDB and FLUSHALL.

#include <algorithm>
#include <optional>
#include <string>

#include "redis/command_table.h"
#include "redis/commands/support/collections.h"
#include "redis/commands/support/key_census.h"
#include "redis/commands/support/scan_options.h"
#include "redis/commands/support/table_walk.h"

namespace dhtd::redis {
namespace {

/// Collects the keys that match a pattern. A reply begins with its number of elements, so it cannot be streamed.
class KeySearch : public TableWalk {
 protected:
  KeySearch(const CommandCall& call, std::string_view pattern, dht::TableCursor from)
      : TableWalk(call, from), pattern_(to_pattern(pattern)) {}

  dht::ListOptions options() const override {
    const std::size_t most = context_.service.limits.max_key_bytes;
    const std::size_t room = most - std::min(most, context_.database.prefix_bytes());
    return {.prefix = std::string_view(pattern_.prefix()).substr(0, room)};
  }
  void collect(const dht::TablePage& page) {
    for (const dht::ListedEntry& listed : page.entries) {
      if (!pattern_.matches(listed.key)) continue;
      ReplyWriter(keys_, RespVersion::two).bulk(listed.key);
      ++count_;
    }
  }
  std::size_t collected_bytes() const noexcept { return keys_.size(); }
  void finish_with_keys() {
    reply().array(count_).raw(std::exchange(keys_, {}));
    finish();
  }

 private:
  const GlobPattern pattern_;
  std::string keys_;
  std::size_t count_ = 0;
};

class KeysWalk final : public KeySearch {
 public:
  explicit KeysWalk(const CommandCall& call) : KeySearch(call, call[1], 0) {}

 private:
  void take(dht::TablePage page) override {
    const std::size_t before = collected_bytes();
    collect(page);
    if (!count_memory(collected_bytes() - before)) return finish(dht::Errc::overloaded);
    if (collected_bytes() <= context_.service.limits.max_batch_bytes)
      return page.next == 0 ? finish_with_keys() : read_page();
    reply().error("ERR too many keys match for one reply (option --max-batch-bytes). Use SCAN.");
    finish();
  }
};

class ScanWalk final : public KeySearch {
 public:
  explicit ScanWalk(const CommandCall& call)
      : ScanWalk(call, parse_scan_options(call.arguments.subspan(1), /*takes_type=*/true)) {}

 private:
  /// Enough to read 1024 nearly empty partitions. So a small table needs one SCAN, as in Redis.
  static constexpr unsigned kMostPages = 12;

  ScanWalk(const CommandCall& call, const ScanOptions& scan)
      : KeySearch(call, scan.pattern, scan.from), missing_(scan.count), type_(scan.type) {}

  dht::ListOptions options() const override {
    dht::ListOptions wanted = KeySearch::options();
    wanted.page_entries = missing_;
    return wanted;
  }
  bool takes_values() const noexcept override { return type_.has_value(); }
  void take(dht::TablePage page) override {
    missing_ -= static_cast<std::uint32_t>(std::min<std::size_t>(missing_, page.entries.size()));
    std::erase_if(page.entries, [this](const dht::ListedEntry& listed) {
      return type_ && type_name_of(dht::base::type_in(listed.entry.version, listed.entry.value.view())) != *type_;
    });
    collect(page);
    if (page.next != 0 && missing_ > 0 && ++pages_ < kMostPages) return read_page();
    reply().array(2).bulk(std::to_string(page.next));
    finish_with_keys();
  }

  std::uint32_t missing_;  ///< the rest of COUNT; each listed key reduces it, even if the pattern rejects the key
  const std::optional<std::string> type_;
  unsigned pages_ = 0;
};

class CountWalk final : public KeyCensus {
 public:
  explicit CountWalk(const CommandCall& call) : KeyCensus(call, call.context()) {}

 private:
  void report(const Counts& counts) override { reply().integer(counts.front().keys); }
};

/// Each RANDOMKEY takes the next key of a listing, whose order is that of a hash.
class RandomKeyWalk final : public TableWalk {
 public:
  explicit RandomKeyWalk(const CommandCall& call) : TableWalk(call, call.service.random_key_cursor) {}

 private:
  /// Most keys may belong to other databases, so reading them one by one could take very long.
  dht::ListOptions options() const override { return {.page_entries = has_skipped_keys() ? 256U : 1U}; }
  void take(dht::TablePage page) override {
    const bool has_seen_all = page.next == 0 && std::exchange(has_wrapped_, true);
    if (page.entries.empty() && !has_seen_all) return read_page();
    context_.service.random_key_cursor = page.next;
    page.entries.empty() ? reply().null() : reply().bulk(any_of(page).key);
    finish();
  }

  /// The choice must not repeat when the cursor returns to this page.
  const dht::ListedEntry& any_of(const dht::TablePage& page) const {
    constexpr std::uint64_t kGoldenRatio = 0x9E3779B97F4A7C15;
    return page.entries[(++context_.service.random_keys * kGoldenRatio >> 32U) % page.entries.size()];
  }

  bool has_wrapped_ = false;
};

class FlushWalk : public TableWalk {
 public:
  explicit FlushWalk(const CommandCall& call)
      : FlushWalk(call, {call.service, call.host, call.account.unaudited_table(call.database), call.database},
                  "FLUSHDB of database " + std::to_string(call.database.number())) {}

 protected:
  FlushWalk(const CommandCall& call, const JobContext& context, std::string what)
      : TableWalk(call, context), audit_(call.account.audit()), who_(call.client_name()), subject_(std::move(what)) {
    const bool has_mode = call.size() == 2 && (is_word(call[1], "sync") || is_word(call[1], "async"));
    if (call.size() > 1 && !has_mode) throw CommandError(kSyntaxError);
    if (const std::string& prefix = call.account.token().prefix; !prefix.empty()) subject_ += " below " + prefix;
  }

  void begin() override {
    subject_ = audit_.log_request(subject_, who_);
    read_page();
  }
  void on_finish(std::error_code error) override {
    audit_.log_result(subject_, error ? error.message() : "",
                      (error ? "deleted keys: at least " : "deleted keys: ") + std::to_string(deleted_));
  }
  void take(dht::TablePage page) override {
    page_ = std::move(page);
    Translation erases{.reply = reply_existed_count};
    for (const dht::ListedEntry& listed : page_.entries)
      erases.steps.push_back(borrowed::erase(listed.key));
    run_key_job(context_, std::move(erases), RespVersion::two,
                [this, self = shared_from_this()](const JobResult& result) {
                  if (result.has_written) note_written();
                  if (!result.error) deleted_ += page_.entries.size();
                  if (!result.error && page_.next != 0) return read_page();
                  reply().ok();
                  finish(result.error);
                });
  }

 private:
  const access::AuditLog& audit_;
  const std::string who_;
  std::string subject_;
  dht::TablePage page_;
  std::uint64_t deleted_ = 0;
};

/// Reads the table once for all databases. So it must apply the token's prefix by itself.
class FlushAllWalk final : public FlushWalk {
 public:
  explicit FlushAllWalk(const CommandCall& call)
      : FlushWalk(call, {call.service, call.host, call.service.unchecked_table}, "FLUSHALL"), account_(call.account) {}

 private:
  bool takes_reserved_keys() const noexcept override { return true; }
  void take(dht::TablePage page) override {
    std::erase_if(page.entries, [this](const dht::ListedEntry& listed) {
      const std::string_view key = listed.key;
      return key == DatabaseMarker::kKey || !account_.may_use(key.substr(access::Database::of(key).prefix_bytes()));
    });
    FlushWalk::take(std::move(page));
  }

  const access::Account& account_;
};

template <typename Walk>
std::shared_ptr<TableWalk> make_walk(const CommandCall& call) {
  return std::make_shared<Walk>(call);
}

constexpr Command kKeyspaceCommands[] = {
    {.name = "dbsize", .arity = 1, .access = Access::reads, .walk = make_walk<CountWalk>},
    {.name = "flushall", .arity = -1, .access = Access::writes, .walk = make_walk<FlushAllWalk>},
    {.name = "flushdb", .arity = -1, .access = Access::writes, .walk = make_walk<FlushWalk>},
    {.name = "keys", .arity = 2, .access = Access::reads, .walk = make_walk<KeysWalk>},
    {.name = "randomkey", .arity = 1, .access = Access::reads, .walk = make_walk<RandomKeyWalk>},
    {.name = "scan", .arity = -2, .access = Access::reads, .walk = make_walk<ScanWalk>},
};

}  // namespace

std::span<const Command> keyspace_commands() { return kKeyspaceCommands; }

}  // namespace dhtd::redis
