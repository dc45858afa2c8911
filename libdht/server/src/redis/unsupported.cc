#include "redis/unsupported.h"

#include <algorithm>
#include <cstddef>

#include <fmt/format.h>

#include "access/shown_text.h"
#include "listener/protocol.h"
#include "redis/protocol/arguments.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {
namespace {

/// Limits the memory and the log for a client that invents names.
constexpr std::size_t kMostLoggedNames = 256;
constexpr std::size_t kLongestLoggedName = 24;

struct CommandFamily {
  std::string_view feature;
  std::string_view commands;  ///< each between blanks
};

constexpr CommandFamily kMissingFamilies[] = {
    {"SORT", " sort sort_ro "},
    {"TTLs of fields",
     " hexpire hexpireat hexpiretime hgetex hpersist hpexpire hpexpireat hpexpiretime hpttl hsetex httl "},
    {"HyperLogLogs", " pfadd pfcount pfmerge "},
    {"geospatial indexes",
     " geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro geosearch "
     "geosearchstore "},
    {"functions", " fcall fcall_ro function "},
    {"commands on several bitmaps", " bitop "},
    {"comparison of strings", " lcs "},
    {"conditional deletions", " delex delifeq "},
    {"HGETDEL or MSETEX", " hgetdel msetex "},
    {"dumps of single keys", " dump migrate restore "},
    {"moves between databases", " move swapdb "},
    {"client-side caching", " client|caching client|getredir client|tracking client|trackinginfo "},
    {"way to pause, mute or exempt a connection",
     " client|no-evict client|no-touch client|pause client|reply client|unblock client|unpause "},
    {"debugger for scripts", " script|debug "},
};

struct MissingOption {
  std::string_view name;
  std::string_view advice;
};

constexpr std::string_view kConditionAdvice = "Use WATCH and MULTI, or a script.";
constexpr std::string_view kScanAdvice = "Omit it, and ignore every second element of the reply.";

constexpr MissingOption kMissingOptions[] = {
    {"filterby", "Omit it, and filter the reply."},
    {"ifdeq", kConditionAdvice},
    {"ifdne", kConditionAdvice},
    {"ifeq", kConditionAdvice},
    {"ifne", kConditionAdvice},
    {"maxage", "Use ID, ADDR, USER or TYPE."},
    {"noscores", kScanAdvice},
    {"novalues", kScanAdvice},
    {"withscore", "Omit it, and use ZSCORE."},
};

/// Anything else may be a value or a password that a confused client has sent in place of a command.
bool looks_like_name(std::string_view word) noexcept {
  const std::string_view subcommand = word.starts_with("client|") ? word.substr(word.find('|') + 1) : word;
  return subcommand.size() <= kLongestLoggedName && std::ranges::all_of(word, [](char c) {
           return (c >= 'a' && c <= 'z') || std::string_view("._-|").contains(c);
         });
}

/// Libraries and monitoring tools try these commands regularly, and work without them. The same holds for subcommands,
/// such as those of CLIENT and CONFIG.
bool is_probe(const std::string& name) {
  constexpr std::string_view kProbes =
      " acl cluster commandlog debug ft._list function latency memory module readonly role sentinel ";
  return name.contains('|') || kProbes.contains(' ' + name + ' ');
}

/// Empty if the command is in no family.
std::string_view missing_feature_of(std::string_view command) {
  const std::string name = to_lower(excerpt_of(command));
  if (!looks_like_name(name)) return {};
  for (const CommandFamily& family : kMissingFamilies) {
    if (family.commands.contains(' ' + name + ' ')) return family.feature;
  }
  return {};
}

}  // namespace

std::string advice_without(std::string_view command) {
  const std::string_view feature = missing_feature_of(command);
  if (feature.empty()) return {};
  return fmt::format(
      "dhtd has no {}, so nothing was changed. Turn off the library feature that sends this command, "
      "or point it at a Redis. See redis.md of dhtd.",
      feature);
}

void refuse_missing_option(std::string_view word) {
  for (const MissingOption& option : kMissingOptions) {
    if (!is_word(word, option.name)) continue;
    throw CommandError(fmt::format("{}: dhtd has no option {}, so this command has changed nothing. {}", kSyntaxError,
                                   word, option.advice));
  }
}

void refuse_surplus_option(std::string_view command, std::string_view last_word) {
  if (is_word(command, "zrank") || is_word(command, "zrevrank")) refuse_missing_option(last_word);
}

/// Does not say that nothing was changed, because the script's earlier writes stay.
std::string unknown_script_command_text(std::string_view command) {
  const std::string_view feature = missing_feature_of(command);
  return fmt::format("ERR Unknown Redis command called from script: '{}'. dhtd has no {}; see its redis.md.",
                     excerpt_of(command), feature.empty() ? "such command" : feature);
}

void UnsupportedLog::note_command(std::string_view name) {
  const std::string lower = to_lower(excerpt_of(name));
  // Libraries try this on each connection, and need nothing but the refusal.
  if (lower == "client|maint_notifications") return;
  ++commands_;
  const std::string advice = advice_without(name);
  if (!is_probe(lower)) {
    if (advice.empty()) {
      recent_.note_other_command();
    } else {
      recent_.note_command(lower);
    }
  }
  log_once(advice.empty() ? logged_others_ : logged_commands_,
           looks_like_name(lower) ? "the unknown command '" + lower + "'" : "an unreadable command",
           advice.empty() ? "redis.md lists the commands of dhtd." : advice);
}

void UnsupportedLog::note_script(std::string_view sha1) {
  ++scripts_;
  recent_.note_script();
  log_once(logged_scripts_, "the unknown script " + std::string(sha1),
           "Lua is off. Start all nodes with --lua; see scripts.md.");
}

void UnsupportedLog::note_subscription(std::string_view topic) {
  if (topic != "+replica-reconf-done" && topic != "+slave-reconf-done") return;
  log_once(
      logged_commands_, fmt::format("a subscription to {}", topic),
      "it uses a data port as its Sentinel, where each node names itself. go-redis then applies commands twice when "
      "any node restarts. Start all nodes with --sentinel-port, and give the client that port: see sentinel.md.");
}

void UnsupportedLog::note_error(std::string_view reply, const activity::Client& client) {
  if (!reply.starts_with("-CROSSSLOT ")) return;
  const auto [account, host, name] = client.facts().identity;
  const std::string who = name.empty() ? account->client_name(host)
                                       : account->client_name({}) + " with the name " + access::quoted_for_log(name);
  log_once(logged_clients_, fmt::format("keys of several hash slots (CROSSSLOT for {})", who),
           fmt::format("The command has failed, and some libraries hide this. {} {}", kHashTagAdvice, kDatabaseAdvice));
}

void UnsupportedLog::note_split_write() {
  log_once(logged_commands_, "a deletion that is too large for one transaction",
           "it runs slot by slot, so it is not atomic. limits.md has the limits of a transaction.");
}

void UnsupportedLog::log_once(std::set<std::string>& logged, const std::string& subject, std::string_view advice) {
  {
    const std::lock_guard lock(mutex_);
    if (logged.size() == kMostLoggedNames || !logged.insert(subject).second) return;
  }
  if (log_)
    log_(dht::LogLevel::warning,
         fmt::format("a Redis client has sent {}, which is logged only once: {}", subject, advice));
}

}  // namespace dhtd::redis
