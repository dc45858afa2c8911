// Runs a command on a dht::Client for each line of the input, and prints a line with the outcome and the result.
// It is linked with the present library and with that of the previous release, so it must compile with both.
//
//   line_client SERVERS
#include <algorithm>
#include <chrono>
#include <exception>
#include <iostream>
#include <optional>
#include <sstream>
#include <stdexcept>
#include <string>
#include <string_view>
#include <system_error>

#include <dht/client.h>
#include <dht/collections.h>
#include <dht/mirror.h>
#include <dht/subscription.h>
#include <dht/watch.h>

namespace {

constexpr std::chrono::seconds kMessageTimeout{20};

/// A hash is shown as its fields, ordered by name.
std::string text_of(std::string_view value) {
  const auto fields = dht::fields_of(value);
  if (!fields) return std::string(value);
  std::string text;
  for (const auto& [name, field] : *fields)
    text.append(name).append("=").append(field).append(",");
  return text;
}

std::string describe(const dht::WatchEvent& event) {
  using Kind = dht::WatchEvent::Kind;
  if (event.kind == Kind::put) return "put " + event.key + " " + text_of(event.entry.value.view());
  if (event.kind == Kind::erase) return "erase " + event.key;
  if (event.kind == Kind::reset) return "reset";
  return event.kind == Kind::synced ? "synced" : "progress";
}

std::string_view outcome_of(std::error_code error) {
  using dht::Errc;
  if (error == Errc::outcome_unknown) return "unknown";
  for (const Errc refusal :
       {Errc::not_applied, Errc::unreachable, Errc::no_cluster, Errc::stopped, Errc::message_gap}) {
    if (error == refusal) return "refused";
  }
  return "error";
}

class Commands {
 public:
  explicit Commands(dht::Table& table) : table_(&table) {}

  std::string run(const std::string& line) {
    std::string command;
    std::string key;
    std::string word;
    std::istringstream{line} >> command >> key >> word;
    if (command == "get") return std::string(table_->get(key).value_or(dht::Entry{}).value);
    if (command == "put") return std::to_string(table_->put(key, word).version);
    if (command == "increment") return std::to_string(table_->increment(key));
    if (command == "list") return list(key);
    if (command == "get_field") return dht::Hash{*table_, key}.get(word).value_or("");
    if (command == "increment_field") return std::to_string(dht::Hash{*table_, key}.increment(word));
    if (command == "add_member") return dht::Set{*table_, key}.add(word) ? "1" : "0";
    if (command == "members") return members(key);
    if (command == "publish") return std::to_string(table_->publish(key, word));
    if (command == "subscribe") return subscribe(key);
    if (command == "next_message") return subscription_.next(kMessageTimeout).value_or(dht::ChannelMessage{}).payload;
    if (command == "next_event") return next_event(key);
    if (command == "mirrored") return mirrored(key);
    throw std::invalid_argument("unknown command: " + line);
  }

 private:
  std::string list(const std::string& prefix) {
    std::string words;
    for (const dht::ListedEntry& listed : table_->entries(prefix))
      words += listed.key + "=" + std::string(listed.entry.value) + " ";
    return words;
  }

  std::string members(const std::string& key) {
    std::string words;
    for (const std::string& member : dht::Set{*table_, key}.members())
      words += member + " ";
    return words;
  }

  std::string subscribe(const std::string& channel) {
    subscription_ = dht::Subscription{*table_, {.channels = {channel}}};
    return {};
  }

  /// The first call begins the watch, and so chooses the prefix.
  std::string next_event(const std::string& prefix) {
    if (!watch_) watch_.emplace(*table_, dht::WatchOptions{.prefix = prefix});
    return describe(watch_->next());
  }

  /// The first call makes the mirror, of this key.
  std::string mirrored(const std::string& key) {
    if (!mirror_) mirror_.emplace(*table_, key);
    mirror_->sync();
    const dht::Entry entry = mirror_->get(key).value_or(dht::Entry{});
    return text_of(entry.value.view());
  }

  dht::Table* table_;
  dht::Subscription subscription_;
  std::optional<dht::Watch> watch_;
  std::optional<dht::Mirror> mirror_;
};

}  // namespace

int main(int argc, char** argv) try {
  if (argc != 2) throw std::invalid_argument("usage: line_client SERVERS");
  dht::Client client{{.servers = argv[1]}};
  Commands commands{client};
  for (std::string line; std::getline(std::cin, line);) {
    std::string reply;
    try {
      reply = "ok " + commands.run(line);
    } catch (const std::system_error& error) {
      reply = std::string(outcome_of(error.code())) + " " + error.what();
    }
    std::ranges::replace(reply, '\n', ' ');
    std::cout << reply << '\n' << std::flush;
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
