#!/bin/sh
# Uses the Debian package as an operator does, on three machines with systemd and without the source tree.
#
#   sh tests/package/cluster.sh PACKAGE SYSTEM     as root; SYSTEM is a directory with Debian and the dependencies
# shellcheck disable=SC2016  # the machines expand the variables
set -eu
[ $# -eq 2 ] || { echo 'usage: sh tests/package/cluster.sh PACKAGE SYSTEM' >&2; exit 2; }
[ $$ -eq 1 ] || exec unshare --mount --net --cgroup --pid --mount-proc --kill-child sh "$0" "$@"
package=$1
system=$(realpath "$2")
work=/run/dhtd-test
. "$(dirname "$0")/machines.sh"

wait_for_cluster() {
  for member in $machines; do
    eventually on "$member" 'dht status --wait healthy --members 3 --timeout 20'
  done
}

expect_entries() {
  expect "$1" 'dht get first' '^alone$'
  on "$1" 'for i in $(seq 20); do [ "$(dht get key$i)" = value$i ]; done' || fail "$1 misses entries"
}

installation_makes_user_and_directory() {
  cp "$package" "$work/shared/dhtd.deb"
  for machine in $machines; do expect "$machine" 'apt-get install -y /mnt/dhtd.deb' 'not started yet'; done
  expect a 'stat -c "%U %a" /var/lib/dhtd' '^dhtd 700$'
  expect a 'systemctl show -P ActiveState dhtd' '^inactive$'
  on a 'cd /usr/share; ls man/man1/dht.1.gz man/man1/dhtd.1.gz bash-completion/completions/dht.bash' >/dev/null
}

# The unit stands for systemd-time-wait-sync.service, which does not run in a container. Its wait takes a minute.
node_starts_without_a_time_server() {
  on a "printf '[Unit]\\nBefore=time-sync.target\\n[Service]\\nType=oneshot\\nExecStart=/bin/sleep infinity\\n' \
    >/run/systemd/system/no-clock.service"
  on a 'systemctl stop time-sync.target; systemctl start --no-block no-clock; timeout 100 systemctl start dhtd'
  expect a 'journalctl -u dhtd-time-sync' 'dhtd starts anyway'
  on a 'systemctl stop no-clock'
}

one_node_needs_no_options() {
  on a 'systemctl enable --quiet --now dhtd'
  eventually on a 'dht put first alone'
  expect a 'stat -c %U /proc/$(systemctl show -P MainPID dhtd)' '^dhtd$'
}

# Follows "Grow a single node into a cluster" of clustering.md, because a has already run alone.
make_cluster_makes_a_protected_cluster() {
  on a 'dhtd make-cluster /mnt/cluster a b c' >/dev/null
  expect a '! sh /mnt/cluster/a/install.sh' 'Nothing was changed'
  on a "sed -i -E 's/^(replicas|min-copies) =/#later &/' /mnt/cluster/*/dhtd.conf"
  expect a 'sh /mnt/cluster/a/install.sh --force; systemctl restart dhtd' '^Installed node a'
  for machine in b c; do expect "$machine" "sh /mnt/cluster/$machine/install.sh" "^Installed node $machine"; done
  echo '. /mnt/cluster/operator/env; unset DHT_SERVER' >"$work/shared/environment"  # each machine asks its own node
  wait_for_cluster
  expect a 'dht set-copies --replicas 3 --min 2' 'at least 2'
  on a "sed -i 's/^#later //' /mnt/cluster/*/dhtd.conf"
  for machine in $machines; do expect "$machine" "sh /mnt/cluster/$machine/install.sh" 'options have changed'; done
  on b 'for i in $(seq 20); do dht put key$i value$i; done' >/dev/null
  expect_entries c
}

# upgrade MACHINE CLIENT: meanwhile the machine CLIENT writes, and no write may fail.
upgrade() {
  old_run=$(on "$1" 'systemctl show -P InvocationID dhtd')
  on "$2" "i=0; until [ -e /mnt/upgraded-$1 ]; do i=\$((i + 1)); dht put busy\$i value; done" >/dev/null &
  writer=$!
  expect "$1" 'apt-get install -y /mnt/next.deb' 'Setting up dhtd'
  touch "$work/shared/upgraded-$1"
  wait "$writer" || fail "a write failed during the upgrade of $1"
  log="journalctl _SYSTEMD_INVOCATION_ID=$old_run"
  eventually on "$1" "$log | grep ' stopped$'"
  expect "$1" "$log" 'handing partitions over'
  on "$1" "! $log | grep -E '(nothing is|not everything was) handed over'" || fail "$1 did not hand over"
  expect "$1" 'readlink /proc/$(systemctl show -P MainPID dhtd)/exe' '^/usr/bin/dhtd$'
}

upgrade_hands_over_first() {
  dpkg-deb --raw-extract "$package" "$work/next"
  sed -i 's/^Version: .*/&+next/' "$work/next/DEBIAN/control"
  dpkg-deb -Znone --build "$work/next" "$work/shared/next.deb" >/dev/null
  sleep 1  # the next line rounds down, and all nodes must have started before its time
  begin=$(date +%s)
  while name=$(on a "dht stop-next --timeout 120 --started-before $begin"); do
    if [ "$name" = a ]; then upgrade a b; else upgrade "$name" a; fi
  done
  for machine in $machines; do expect "$machine" 'dpkg-query --show dhtd' '+next$'; done
  expect_entries a
}

# All machines are purged, so the entries can come back only from the kept directories.
remove_and_purge_keep_entries() {
  for machine in $machines; do
    expect "$machine" 'apt-get remove -y dhtd' 'Kept the entries in /var/lib/dhtd'
    expect "$machine" 'systemctl show -P ActiveState dhtd' '^inactive$'
    expect "$machine" 'cp /etc/dhtd.conf /root/; apt-get purge -y dhtd' 'Kept /var/lib/dhtd'
  done
  for machine in $machines; do
    expect "$machine" 'apt-get install -y /mnt/next.deb' 'not started yet'
    on "$machine" 'cp /root/dhtd.conf /etc/; systemctl enable --quiet --now dhtd'
  done
  wait_for_cluster
  expect_entries b
}

boot_machines
for check in installation_makes_user_and_directory node_starts_without_a_time_server one_node_needs_no_options \
  make_cluster_makes_a_protected_cluster upgrade_hands_over_first remove_and_purge_keep_entries; do
  "$check"
  echo "$check: OK"
done
