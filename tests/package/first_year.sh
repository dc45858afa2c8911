#!/bin/sh
# Lives through the first year of production.md on hosts with systemd and ssh. Each slip must be refused or reported.
#
#   sh tests/package/first_year.sh PACKAGE SYSTEM     as for cluster.sh; SYSTEM also needs openssh-server
# shellcheck disable=SC2016,SC2034  # the machines expand the variables, and machines.sh reads the unused ones
set -eu
[ $# -eq 2 ] || { echo 'usage: sh tests/package/first_year.sh PACKAGE SYSTEM' >&2; exit 2; }
[ $$ -eq 1 ] || exec unshare --mount --net --cgroup --pid --mount-proc --kill-child sh "$0" "$@"
package=$1
system=$(realpath "$2")
work=/run/dhtd-test
machines='a b c d desk'
manual=$(dirname "$0")/../../libdht/doc
# shellcheck source=/dev/null
. "$(dirname "$0")/machines.sh"

at_desk='cd; [ ! -e cluster ] || . cluster/operator/env'
# desk SCRIPT [PATTERN]: the operator types the script.
desk() { expect desk "$at_desk; $1" "${2:-}"; }
soon() { eventually on desk "$at_desk; { $1; } 2>&1 | tee /dev/stderr | tr -s '[:space:]' ' ' | grep -q -- '$2'"; }
install_on() { for host in "$@"; do desk "sh cluster/$host/install.sh root@$host" "^Installed node $host"; done; }
healthy() {
  desk "dht status --wait healthy --members $1 --timeout 120"
  soon 'dht doctor' "Checked $1 members, and found nothing unsafe"
}
# Runs a command of dhtd, and then the commands that it prints, except for the checks.
follow() { desk "dhtd $1 >printed; grep -E '^  (sh|ssh|dht leave) ' printed >next; sh -e next"; }

set_up() {
  cp "$package" "$work/shared/dhtd.deb"
  desk 'ssh-keygen -q -t ed25519 -N "" -f ~/.ssh/id_ed25519; cp .ssh/*.pub /mnt/key
        echo StrictHostKeyChecking accept-new >.ssh/config'
  for host in $machines; do
    expect "$host" 'install -D /mnt/key ~/.ssh/authorized_keys; apt-get install -y /mnt/dhtd.deb' 'not started yet'
    on "$host" 'mkdir /disk; mount --bind /disk /var/lib/dhtd'
  done
  desk 'dhtd make-cluster cluster a b c; for file in cluster/*/dhtd.conf; do echo lease = 3000 >>$file; done'
  desk 'cp -a cluster slip; echo host = 192.0.2.99 >>slip/a/dhtd.conf; ! sh slip/a/install.sh root@a' 'has ended'
  on a 'systemctl stop dhtd'
  install_on a b c
  healthy 3
  desk 'dht put lock first --if-absent'
}

reboot_without_the_disks() {
  reboot_machines a b c
  for host in a b c; do soon "ssh $host journalctl -u dhtd -p warning" 'has been a member'; done
  desk '! dht put lock second --if-absent'
  for host in a b c d; do on $host 'echo "/disk /var/lib/dhtd none bind" >/etc/fstab'; done
  reboot_machines a b c
  healthy 3
  desk 'dht get lock' '^first$'
}

revoke_and_mistype() {
  desk 'sed -i "/^app /d" cluster/operator/tokens; ! sh cluster/a/install.sh root@a' 'differs from operator/tokens'
  desk 'for host in a b c; do cp cluster/operator/tokens cluster/$host/; done'
  install_on a b c
  for host in a b c; do soon "dht -s $host:9876 --token-file cluster/operator/app.token get lock" 'takes the token'; done
  desk 'echo flush-role = operator >>slip/b/dhtd.conf; ! sh slip/b/install.sh root@b' 'Nothing was changed'
}

renew_wrongly_and_rightly() {
  desk 'rm cluster/b/*.pem; dhtd make-certificate cluster/b table --authority cluster/operator/authority-key.pem'
  desk '! sh cluster/b/install.sh root@b' 'not for b'
  desk 'rm cluster/b/*.pem; dhtd make-certificate cluster/b b'
  install_on b
  soon 'dht status' 'certificate of "b" is refused by "a" and "c"'
  desk '! dht stop-next --timeout 1' 'is refused'
  desk '! dhtd renew-certificates cluster' 'b would not trust'
  desk 'cp cluster/operator/authority.pem cluster/b/'
  follow 'renew-certificates cluster'
  healthy 3
}

change_the_authority() {
  begin=$(date +%s)
  desk 'dhtd make-certificate new --keep-authority new-key.pem; mv new-key.pem cluster/operator/authority-key.pem
        for file in cluster/*/authority.pem; do cat new/authority.pem >>$file; done'
  install_on a b c
  sleep 2  # the manual's second, in which a changed file takes effect
  follow 'renew-certificates cluster'
  for host in a b c; do soon "dht -s $host:9876 --tls-authority new/authority.pem get lock" first; done
  healthy 3
  for host in a b c; do desk "! ssh $host journalctl -u dhtd --since @$((begin + 1)) | grep 'is refused by'"; done
}

add_and_remove_a_host() {
  follow 'add-host cluster d'
  healthy 4
  follow 'remove-host cluster c'
  healthy 3
}

replace_a_dead_host() {
  desk 'dht backup backups --members 3'
  on d 'systemctl kill -s KILL dhtd; systemctl disable --quiet --now dhtd'
  soon 'dht status' 'One more failure can stop all requests'
  soon 'dht forget d' 'Removed'
  desk 'dht backup backups --keep 1 --members 3 --allow-fewer || echo exit $? with $(ls backups | wc -l)' 'exit 8 with 2'
  on c 'find /disk -mindepth 1 -delete'
  desk 'dhtd add-host cluster c; dhtd remove-host cluster d'
  install_on a b c
  healthy 3
}

upgrade_twice() {
  dpkg-deb --raw-extract "$package" "$work/next"
  sed -i 's/^Version: .*/&+next/' "$work/next/DEBIAN/control"
  echo '# This line makes dpkg ask.' >>"$work/next/etc/dhtd.conf"
  dpkg-deb -Znone --build "$work/next" "$work/shared/dhtd_NEW.deb" >/dev/null
  sed -n '/^   ($/,/^   )$/p' "$manual/guide/maintenance.md" >"$work/shared/loop"
  desk 'cd /mnt; for run in first again; do sleep 1; timeout 300 sh loop </dev/null; done'
  for host in a b c; do expect $host 'dpkg-query --show dhtd' '+next$'; done
  healthy 3
}

lose_all_and_restore() {
  for host in a b c; do on $host 'systemctl kill -s KILL dhtd; systemctl stop dhtd; find /disk -mindepth 1 -delete'; done
  for host in a b c; do on $host 'systemctl start dhtd'; done
  soon 'dht -s a:9876 status' 'has been a member'
  desk "$(sed -n '/^## Recover from a total loss/,/^## /s/^   dht /timeout 120 dht /p' "$manual/runbooks/recovery.md")"
  healthy 3
  desk 'dht get lock' '^first$'
}

boot_machines
for event in set_up reboot_without_the_disks revoke_and_mistype renew_wrongly_and_rightly change_the_authority \
  add_and_remove_a_host replace_a_dead_host upgrade_twice lose_all_and_restore; do
  "$event"
  echo "$event: OK"
done
