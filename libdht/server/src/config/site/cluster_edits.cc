#include "config/site/cluster_edits.h"

#include <algorithm>
#include <functional>
#include <stdexcept>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <dht/gnutls.h>
#include <dht/text.h>

#include "access/authority_expiry.h"
#include "base/shell_word.h"
#include "base/split.h"
#include "config/config_file.h"

namespace dhtd::site {
namespace {

using Folder = ClusterRecipe::Folder;
using Hosts = std::vector<ClusterHost>;
using ValueChange = std::function<std::string(const std::string&)>;

constexpr const char* kConfigName = "dhtd.conf";
constexpr const char* kRemovedConfigName = "dhtd.conf.removed";

std::string option_in(const Folder& folder, std::string_view name) {
  std::string value;
  for (const ConfigLine& line : parse_config_file(folder.at(kConfigName))) {
    if (line.name == name) value = name == "name" ? line.as_name() : line.value;
  }
  return value;
}

/// Keeps the quotes and the comment of each line, but leaves LF as the line end. An empty new value makes the line a
/// comment.
void change_option(Folder& folder, std::string_view name, const ValueChange& change) {
  std::string& config = folder.at(kConfigName);
  config = dht::decode_text(config);
  for (const ConfigLine& line : parse_config_file(config)) {
    if (line.name != name || line.value.empty()) continue;
    std::size_t begin = 0;
    for (int number = 1; number < line.number; ++number)
      begin = config.find('\n', begin) + 1;
    const std::string& old = name == "name" ? line.as_name() : line.value;
    const std::string value = change(old);
    value.empty() ? config.insert(begin, "# ")
                  : config.replace(config.find(old, config.find('=', begin)), old.size(), value);
  }
}

void set_option(Folder& folder, std::string_view name, const std::string& value) {
  change_option(folder, name, [&value](const std::string& /*before*/) { return value; });
}

/// Refuses a folder in which an edit would have no effect.
void check_editable(const Folder& folder) {
  if (!folder.contains(kConfigName)) throw std::invalid_argument("it is missing. Restore it, or delete the folder");
  for (const char* option : {"name", "port"}) {
    if (option_in(folder, option).empty()) throw std::invalid_argument(fmt::format("add a line for '{}'", option));
  }
  if (!dht::parse_address(option_in(folder, "advertise"))) throw std::invalid_argument("'advertise' must be HOST:PORT");
}

/// The hosts have the names of their folders. `added` comes last.
Hosts hosts_in(const ClusterRecipe& recipe, const std::string& added = {}) {
  std::vector<std::string> names;
  std::vector<std::string> addresses;
  for (const auto& [name, folder] : recipe.folders) {
    if (!folder.contains(kConfigName) && (folder.contains(kRemovedConfigName) || !folder.contains("install.sh")))
      continue;
    try {
      check_editable(folder);
      addresses.push_back(option_in(folder, "advertise"));
      if (std::ranges::count(addresses, addresses.back()) > 1)
        throw std::invalid_argument("another folder has the same 'advertise'. Move a copy out of the directory");
    } catch (const std::invalid_argument& error) {
      throw std::invalid_argument(fmt::format("{}/{}: {}", name, kConfigName, error.what()));
    }
    names.push_back(name);
  }
  if (names.size() < kLeastClusterHosts)
    throw std::invalid_argument("the directory has fewer than three folders with a dhtd.conf");
  if (!added.empty()) addresses.push_back(added);
  return parse_cluster_hosts(addresses, names);
}

void certify(ClusterRecipe& recipe, const ClusterHost& host, std::set<std::string> names) {
  const std::string& authority = recipe.folders.at(std::string(kOperatorFolder))["authority-key.pem"];
  if (!authority.contains("PRIVATE KEY"))
    throw std::invalid_argument("operator/authority-key.pem is missing or has no key, and only it can sign");
  const std::set<std::string> usual{host.address.host, "localhost", "127.0.0.1", "::1"};
  for (const std::string& name : names) {
    if (!usual.contains(name))
      recipe.next_steps += fmt::format("The certificate of {} also has the name {}.\n", host.name, name);
  }
  names.insert(usual.begin(), usual.end());
  const dht::TlsCredentials made = dht::issue_certificate(dht::decode_text(authority), {names.begin(), names.end()});
  Folder& folder = recipe.folders.at(host.name);
  if (!access::find_authority_expiry(made.certificate,
                                     folder.try_emplace("authority.pem", made.authorities).first->second)) {
    throw std::invalid_argument(
        host.name +
        " would not trust operator/authority-key.pem. First append that authority's "
        "certificate, operator/authority.pem, to the authority.pem of each host, and install it");
  }
  for (const std::string file : {"certificate", "key"}) {
    if (!names_file_of_folder(option_in(folder, "tls-" + file), file + ".pem"))
      throw std::invalid_argument(fmt::format("{0}/{1} must have 'tls-{2} = ./{2}.pem'", host.name, kConfigName, file));
  }
  folder["certificate.pem"] = made.certificate;
  folder["key.pem"] = made.key;
}

/// Adds `address` to all lists of seeds if it is one of `hosts`, and otherwise removes it.
void update_seeds(ClusterRecipe& recipe, const Hosts& hosts, const dht::Address& address) {
  const bool is_host = std::ranges::contains(hosts, address, &ClusterHost::address);
  // A list may have several lines, and only the first one gets the address. Each list needs a copy of this function.
  auto change = [&address, adds = is_host](const std::string& list) mutable {
    std::vector<std::string> seeds = dht::base::split_at_commas(list);
    std::erase_if(seeds, [&](const std::string& seed) {
      const auto parsed = dht::parse_peer_list(seed);
      return parsed && (parsed->empty() || parsed->front().address == address);
    });
    if (std::exchange(adds, false)) seeds.push_back(to_string(address));
    return fmt::format("{}", fmt::join(seeds, ","));
  };
  for (const ClusterHost& host : hosts) {
    change_option(recipe.folders.at(host.name), "join", change);
    set_option(recipe.folders.at(host.name), "expect", std::to_string(hosts.size()));
  }
  constexpr std::string_view kServers = "\nexport DHT_SERVER=";
  Folder& of_operator = recipe.folders.at(std::string(kOperatorFolder));
  if (!of_operator.contains("env")) return;
  std::string& environment = of_operator.at("env");
  if (!environment.contains(kServers)) return;
  const std::size_t begin = environment.find(kServers) + kServers.size();
  std::string list = environment.substr(begin, environment.find_first_of(" \r\n", begin) - begin);
  const std::size_t quotes = std::erase(list, '\'') + std::erase(list, '"');
  // Anything else is the operator's choice, such as a load balancer.
  if (dht::parse_peer_list(list).value_or(std::vector<dht::NamedAddress>()).size() > 1)
    environment.replace(begin, list.size() + quotes, dht::base::shell_word(change(list)));
}

void finish_edit(ClusterRecipe& recipe, const Hosts& hosts, const std::string& directory) {
  for (const ClusterHost& host : hosts) {
    if (!update_install_script(recipe.folders.at(host.name)["install.sh"]))
      recipe.next_steps += fmt::format("  # Kept your edited {}/install.sh, which may lack newer checks.\n", host.name);
    if (!host.shares_machine) recipe.next_steps += install_command(host, directory);
  }
  if (std::ranges::any_of(hosts, &ClusterHost::shares_machine))
    recipe.next_steps += "Nodes that run in their folders need no install.sh. Run it for each of the others.\n";
  recipe.next_steps += check_commands(hosts.size(), directory);
}

/// A name in the certificates of two machines is that of a load balancer.
std::set<std::string> common_names(ClusterRecipe& recipe, std::span<const ClusterHost> hosts) {
  const auto names_of = [&](const ClusterHost& host) {
    return access::certified_hosts(recipe.folders.at(host.name)["certificate.pem"]);
  };
  const std::string& machine = hosts.front().address.host;
  const auto other = std::ranges::find_if(hosts, [&](const ClusterHost& host) { return host.address.host != machine; });
  const std::set<std::string> of_other = names_of(other != hosts.end() ? *other : hosts.back());
  std::set<std::string> names = names_of(hosts.front());
  std::erase_if(names, [&](const std::string& name) { return name == machine || !of_other.contains(name); });
  return names;
}

constexpr const char* kUpdateOthers =
    "\nAlso update Prometheus, the clients, and DHT_SERVER and --members of the backup job.\n";

}  // namespace

void add_host(ClusterRecipe& recipe, const std::string& directory, const std::string& host) {
  const Hosts hosts = hosts_in(recipe, host);
  const ClusterHost& added = hosts.back();
  const ClusterHost& model = hosts.front();
  Folder& folder = recipe.folders[added.name];
  for (const ClusterHost& other : std::span(hosts).first(hosts.size() - 1)) {
    const std::string name = option_in(recipe.folders.at(other.name), "name");
    if (name == added.name || name + '.' == added.name || name == added.name + '.')
      throw std::invalid_argument(fmt::format("the node in the folder {} already has the name {}", other.name, name));
  }
  recipe.next_steps =
      fmt::format("Wrote the folder {}, with the options of {}.\nIf you have added files or ports there, adapt them.\n",
                  added.name, model.name);
  if (folder.contains(kRemovedConfigName)) recipe.next_steps += "Its earlier options are in dhtd.conf.removed.\n";
  folder = recipe.folders.at(model.name);
  folder.erase(kRemovedConfigName);
  for (const char* option : {"tokens", "cluster-secret-file"}) {
    const std::filesystem::path file = std::filesystem::path(option_in(folder, option)).lexically_normal();
    if (!file.empty() && file.is_relative() && !folder.contains(file))
      recipe.next_steps += fmt::format("First copy the file {} into it.\n", file.string());
  }
  for (const char* own : {"zone", "weight", "advertise-redis", "advertise-redis-cluster", "advertise-sentinel"}) {
    if (!option_in(folder, own).empty()) recipe.next_steps += fmt::format("First set '{}' in its dhtd.conf.\n", own);
    set_option(folder, own, "");
  }
  set_option(folder, "name", added.name);
  set_option(folder, "advertise", to_string(added.address));
  set_option(folder, "port", std::to_string(added.address.port));
  const std::string listen_host = option_in(folder, "host");
  if (listen_host != "::") set_option(folder, "host", added.listen_host);
  if (listen_host != "::" && listen_host != model.listen_host)
    recipe.next_steps += fmt::format("First check 'host' in its dhtd.conf, which is {}.\n", added.listen_host);
  certify(recipe, added, common_names(recipe, std::span(hosts).first(hosts.size() - 1)));
  update_seeds(recipe, hosts, added.address);
  recipe.next_steps += added.shares_machine ? "\nStart the node:\n" + start_command(added, directory)
                                            : "\nInstall the package dhtd on the new host. Then copy the files:\n";
  if (added.shares_machine && !std::ranges::all_of(hosts, &ClusterHost::shares_machine))
    recipe.next_steps += "\nThen copy the files:\n";
  finish_edit(recipe, hosts, directory);
  recipe.next_steps += kUpdateOthers;
}

void remove_host(ClusterRecipe& recipe, const std::string& directory, const std::string& host) {
  Hosts hosts = hosts_in(recipe);
  auto found = std::ranges::find(hosts, host, &ClusterHost::name);
  if (found == hosts.end()) found = std::ranges::find(hosts, parse_host_word(host), &ClusterHost::address);
  if (found == hosts.end())
    throw std::invalid_argument(fmt::format("no host has the folder or address '{}'", dht::escape_controls(host)));
  if (hosts.size() <= kLeastClusterHosts)
    throw std::invalid_argument(
        "two hosts would not survive the loss of one. First add the successor with 'dhtd add-host'");
  const ClusterHost removed = std::move(*found);
  hosts.erase(found);
  update_seeds(recipe, hosts, removed.address);
  Folder& folder = recipe.folders.at(removed.name);
  recipe.next_steps = fmt::format(
      "Removed {0} from the lists of hosts. Delete its folder when the node has stopped.\n\n"
      "Let the node leave, and stop it. If it is lost for good, run 'dht forget {1}' instead.\n  dht leave {1}\n",
      removed.name, dht::base::shell_word(option_in(folder, "name")));
  if (!removed.shares_machine)
    recipe.next_steps +=
        fmt::format("  ssh root@{} systemctl disable --now dhtd\n\nThen copy the files:\n", removed.address.host);
  folder[kRemovedConfigName] = folder.extract(kConfigName).mapped();
  finish_edit(recipe, hosts, directory);
  recipe.next_steps += kUpdateOthers;
}

void renew_certificates(ClusterRecipe& recipe, const std::string& directory) {
  const Hosts hosts = hosts_in(recipe);
  for (const ClusterHost& host : hosts)
    certify(recipe, host, access::certified_hosts(recipe.folders.at(host.name)["certificate.pem"]));
  recipe.next_steps +=
      fmt::format("Renewed {} certificates. No node needs a restart, and no client needs a change.\n", hosts.size());
  finish_edit(recipe, hosts, directory);
}

}  // namespace dhtd::site
