#include "config/site/cluster_recipe.h"

#include <algorithm>
#include <array>
#include <string_view>

#include <fmt/format.h>

#include <dht/gnutls.h>
#include <dht/text.h>

#include "access/token.h"
#include "base/shell_word.h"

namespace dhtd::site {
namespace {

// The paths are relative, so that a node can run in its folder on any machine. make_service_config replaces them.
constexpr std::string_view kNodeConfig =
    R"(# Written by "dhtd make-cluster". "dhtd --help" lists all options. A change needs a restart of the node.

# This node. Its certificate must be valid for the host in "advertise".
name = {name}
advertise = {address}
port = {port}

# The address to listen on. 0.0.0.0 means all IPv4 addresses, and :: means all IPv4 and IPv6 addresses.
host = {listen_host}

# All nodes, and their number. The first start waits for all of them, so that they cannot form two clusters.
join = {seeds}
expect = {count}

# Each entry has three copies. A write is acknowledged only when it is on at least two disks, and one node may be down.
data-dir = ./data
min-copies = 2

# A node with a damaged file gets new copies from the others by itself.
replace-damaged = true

# A member writes this file, which must not be on the data disk. Hosts that boot without their data disks then wait,
# and do not bootstrap an empty cluster.
member-file = ./member

# The node reads these files again when they change, without a restart.
tokens = ./tokens
cluster-secret-file = ./secret
tls-certificate = ./certificate.pem
tls-key = ./key.pem
tls-authority = ./authority.pem
)";

constexpr std::string_view kInstallScript = R"script(#!/bin/sh
# Installs the files of this folder for the systemd service dhtd, and starts the service unless it runs.
#
#   sh install.sh [--force] root@HOST    on another machine, over ssh
#   sh install.sh [--force]              on this machine, as root
#
# Run it again after you have changed a file here. --force also installs on a machine that has another node's data.
# The next line ends with a comment, so that it also works with the line end CR LF.
if head -n 1 "$0" | grep -q '[[:cntrl:]]'; then echo "Nothing was changed: save $0 with LF line ends." >&2; exit 1; fi #
set -eu
CDPATH='' cd -- "$(dirname -- "$0")"
credentials='tokens secret authority.pem certificate.pem key.pem'

refuse() {
  echo "Nothing was changed on $(uname -n): $*" >&2
  exit 1
}

force=
if [ "${1:-}" = --force ]; then force=$1 && shift; fi
case $#:${1:-} in 0: | 1:[!-]*) ;; *) refuse 'the usage is: sh install.sh [--force] [root@HOST]' ;; esac
for file in dhtd.conf $credentials; do [ -r "$file" ] || refuse "$PWD/$file cannot be read."; done
if [ -e ../operator/tokens ] && ! cmp -s ../operator/tokens tokens; then
  refuse "$PWD/tokens differs from operator/tokens, so a revoked token might go on working." \
    "Make your changes in operator/tokens, and run for each host: cp '${PWD%/*}/operator/tokens' '$PWD/'"
fi

if [ $# -eq 1 ]; then
  tar -chf - install.sh dhtd.conf $credentials |
    ssh "$1" 'd=$(mktemp -d) && trap "rm -r $d" EXIT && tar -xmof - -C "$d" && sh "$d/install.sh"' $force
  exit
fi

[ "$(id -u)" -eq 0 ] || refuse 'only root can install the files. Copy the folder there, and use sudo.'
getent group dhtd >/dev/null || refuse 'there is no group dhtd. Install the package dhtd first.'
names=$(echo "$credentials" | tr ' ' '|')
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

# Prints a file of options with the service's paths. Only dhtd knows all the ways to write a line.
for_service() {
  dhtd make-service-config "$1" /var/lib/dhtd /var/lib/dhtd-member/member /etc/dhtd $credentials
}
# The name defaults to the advertised address.
name_in() { sed -n 's/^advertise *= */0/p; s/^name *= */1/p' | sort -s -k 1.1,1.1 | tail -n 1 | cut -c 2-; }
secrets_in() { LC_ALL=C tr -cd '!-~\n' <"$1" | grep '^[^#]'; }
has_data() { ls /var/lib/dhtd 2>/dev/null | grep -qvx lost+found; }
is_same_node() {
  installed_name=$({ for_service /etc/dhtd.conf || tr -d '\r' </etc/dhtd.conf; } 2>/dev/null | name_in)
  [ -n "$name" ] && [ "$name" = "$installed_name" ] && [ -e /etc/dhtd/secret ] &&
    secrets_in secret >"$work/secrets" && secrets_in /etc/dhtd/secret | grep -qxFf "$work/secrets"
}

for_service dhtd.conf >"$work/installed" || refuse 'dhtd.conf cannot be installed.'
name=$(name_in <"$work/installed")
[ -n "$name$force" ] || refuse "dhtd.conf has neither 'name' nor 'advertise', so it may be empty or cut off. Restore it."
if [ -z "$force" ] && has_data && ! is_same_node; then
  refuse '/var/lib/dhtd has the data of a node with another name or cluster secret. Check the host.' \
    'If that node has run alone, see "Grow a single node into a cluster" in the manual (clustering.md).'
fi
# The check gets the file that will be installed, but with the new credentials, which are still in this folder.
sed -E "s,= /etc/dhtd/($names)\$,= ./\\1," "$work/installed" >"$work/dhtd.conf"
dhtd --config "$work/dhtd.conf" --data-dir /var/lib/dhtd --check >/dev/null ||
  refuse 'dhtd cannot run with the files of this folder.'

install -d -m 750 -g dhtd /etc/dhtd
for file in $credentials; do
  # A running node must never find a file missing or unreadable.
  install -m 640 -g dhtd "$file" "/etc/dhtd/$file.new"
  mv "/etc/dhtd/$file.new" "/etc/dhtd/$file"
done
install -m 644 "$work/installed" /etc/dhtd.conf.new
if [ -e /etc/dhtd.conf ] && ! cmp -s /etc/dhtd.conf.new /etc/dhtd.conf; then
  cp -p /etc/dhtd.conf /etc/dhtd.conf.old
  if has_data; then echo 'The options have changed, and apply at the next start. /etc/dhtd.conf.old has the old ones.'; fi
fi
mv /etc/dhtd.conf.new /etc/dhtd.conf
# The node becomes ready only with the other nodes, so this script must not wait for that.
if systemctl is-active --quiet dhtd; then seconds=0; else seconds=3; fi
systemctl enable --quiet --now dhtd
sleep $seconds
if ! systemctl is-active --quiet dhtd; then
  echo "The files are installed on $(uname -n), but the service has ended. Read there: journalctl -u dhtd -p warning" >&2
  exit 1
fi
echo "Installed node $name."
)script";

constexpr std::string_view kOperatorEnvironment =
    R"script(# Points the command dht at the cluster, with the role operate. Read this file into a shell with the command "."
# If you move this folder, change the next line.
dht_operator={folder}
export DHT_SERVER={seeds}
export DHT_TLS_AUTHORITY="$dht_operator/authority.pem"
export DHT_TOKEN="$(cat "$dht_operator/admin.token")"
)script";

struct RecipeToken {
  std::string_view name;
  std::string_view role;
  std::string_view prefix;
};

// Monitoring needs no entry, so its prefix is one that no key is meant to have.
constexpr std::array<RecipeToken, 4> kRecipeTokens{
    {{"admin", "operate", "*"}, {"app", "write", "*"}, {"monitor", "read", "no-key/"}, {"backup", "observe", "*"}}};

std::string next_steps_for(std::span<const ClusterHost> hosts, const std::filesystem::path& directory) {
  std::string text = fmt::format(
      "Wrote a folder for each of the {} nodes, and {} with the access tokens.\n"
      "All folders contain secrets. The certificates are valid for a year.\n\n",
      hosts.size(), (directory / kOperatorFolder).string());
  if (std::ranges::any_of(hosts, &ClusterHost::shares_machine)) {
    text +=
        "Warning: several nodes share a machine, so the cluster may not survive its loss.\n"
        "Start each node in its folder, on its machine:\n";
    for (const ClusterHost& host : hosts)
      text += start_command(host, directory);
  } else {
    text += "Install the package dhtd on each host. Then copy the files and start the nodes:\n";
    for (const ClusterHost& host : hosts)
      text += install_command(host, directory);
    text += "Without the package, copy each folder to its host, and run in it: dhtd --config dhtd.conf\n";
  }
  return text + check_commands(hosts.size(), directory);
}

}  // namespace

std::string start_command(const ClusterHost& host, const std::filesystem::path& directory) {
  return fmt::format("  (cd {} && exec dhtd --config dhtd.conf) &\n", dht::base::shell_word(directory / host.name));
}

std::string install_command(const ClusterHost& host, const std::filesystem::path& directory) {
  return fmt::format("  sh {} root@{}\n", dht::base::shell_word(directory / host.name / "install.sh"),
                     host.address.host);
}

std::string check_commands(std::size_t members, const std::filesystem::path& directory) {
  return fmt::format("\nThen check the cluster:\n  . {}\n  dht status --wait healthy --members {}\n  dht doctor\n",
                     dht::base::shell_word(directory / kOperatorFolder / "env"), members);
}

bool update_install_script(std::string& script) {
  // The SHA-256 of each script that a release has written into a cluster's folder.
  constexpr std::string_view kReleasedScripts[] = {
      "eff2bb616c0230f0737d3224d5e236d626ee6c6e0e2821521b7b93c0f7de1d1a",  // 0.5.0
      "b61a34468cf6fb6a106cae1171d159282bb00944508df6096d93c1c28857391e",  // 0.6.0
      "d5e5a8a2d5b3ba7152c33663fd9c6abe81965daf67eb5a76d70fd1d0de2c4661",  // 0.7.0
  };
  const std::string text = dht::decode_text(script);  // other line ends are no edit
  const bool is_released = std::ranges::contains(kReleasedScripts, access::sha256_of(text));
  if (text.empty() || text == kInstallScript || is_released) script = kInstallScript;
  return script == kInstallScript;
}

bool names_file_of_folder(const std::string& path, const std::string& file) {
  const std::filesystem::path plain = std::filesystem::path(path).lexically_normal();
  return plain == file || plain == "/etc/dhtd/" + file;
}

ClusterRecipe make_cluster_recipe(std::span<const ClusterHost> hosts, const std::string& directory,
                                  const std::string& absolute_directory) {
  std::string seeds;
  for (const ClusterHost& host : hosts)
    seeds.append(seeds.empty() ? "" : ",").append(to_string(host.address));
  const std::string authority = dht::make_authority();
  const std::string secret = access::random_secret() + '\n';

  ClusterRecipe recipe{.next_steps = next_steps_for(hosts, directory)};
  ClusterRecipe::Folder& of_operator = recipe.folders[std::string(kOperatorFolder)];
  of_operator["authority-key.pem"] = authority;
  of_operator["env"] = fmt::format(
      fmt::runtime(kOperatorEnvironment), fmt::arg("seeds", dht::base::shell_word(seeds)),
      fmt::arg("folder", dht::base::shell_word(std::filesystem::path(absolute_directory) / kOperatorFolder)));
  for (const auto& [name, role, prefix] : kRecipeTokens) {
    const std::string token = "dht_" + access::random_secret();
    of_operator[fmt::format("{}.token", name)] = token + '\n';
    of_operator["tokens"] += fmt::format("{} {} {} {}\n", name, role, prefix, access::sha256_of(token));
  }
  for (const ClusterHost& host : hosts) {
    const dht::TlsCredentials tls =
        dht::issue_certificate(authority, {host.address.host, "localhost", "127.0.0.1", "::1"});
    const std::string config = fmt::format(
        fmt::runtime(kNodeConfig), fmt::arg("name", host.name), fmt::arg("address", to_string(host.address)),
        fmt::arg("port", host.address.port), fmt::arg("listen_host", host.listen_host), fmt::arg("seeds", seeds),
        fmt::arg("count", hosts.size()));
    of_operator["authority.pem"] = tls.authorities;
    recipe.folders[host.name] = {{"dhtd.conf", config},
                                 {"install.sh", std::string(kInstallScript)},
                                 {"tokens", of_operator["tokens"]},
                                 {"secret", secret},
                                 {"certificate.pem", tls.certificate},
                                 {"key.pem", tls.key},
                                 {"authority.pem", tls.authorities}};
  }
  return recipe;
}

}  // namespace dhtd::site
